// Loads what a thread needs to talk to other nodes. A system that is no node never reads that code.
import { createRequire } from 'node:module'
import { InvalidCall } from '../../core/errors.ts'
import type { Reach } from '../../core/peers/node-settings.ts'
import type { RemoteCode } from '../../runtime/threads/node-platform.ts'
import type * as Code from './node-code.ts'

export type NodeCode = RemoteCode & typeof Code

/** `reach` is undefined if the node has no direct connections between threads, which then need no sockets. */
export async function loadNodeCode(reach: Reach | undefined): Promise<NodeCode> {
  let code = await import('./node-code.ts')
  if (code.InvalidCall !== InvalidCall) code = createRequire(import.meta.url)('./start-node-code.js')
  return { ...code, openPaths: reach && (await import('../../runtime/threads/open-paths.ts')).openPaths }
}
