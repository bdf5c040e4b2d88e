// The value that follows a handler's work across awaits and callbacks (core/actors/running-code.ts).
//
// Invariant: a thread has one storage, which its real and simulated systems share. On Node.js 22, each storage that is
// in use adds to the cost of every promise.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { AsyncContext } from '../../core/platform.ts'
import { nodeFlags } from '../modules/node-flags.ts'

export const asyncContext: AsyncContext = new AsyncLocalStorage<unknown>()

/** False before Node.js 24, where using an AsyncLocalStorage slows down every promise of its thread. */
export const isAsyncContextCheap: boolean =
  !('bun' in process.versions || 'deno' in process.versions) &&
  Number.parseInt(process.versions.node) >= 24 &&
  nodeFlags(/--no-async-context-frame/g).length === 0
