import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { createSystem } from '@troupe/actors'

export const system = await createSystem({ threads: 1, node: { name: 'a', cluster: 'tour', within: 60_000 } })

export async function startNode(name: string): Promise<ChildProcess> {
  const child = fork(new URL('node.ts', import.meta.url), [name], { silent: true })
  await once(child, 'message')
  return child
}
