// The value that follows a handler's work across awaits and callbacks (core/actors/running-code.ts).
//
// Invariant: a thread has one storage, which its real and simulated systems share. On Node.js 22, each storage that is
// in use adds to the cost of every promise.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { AsyncContext } from '../../core/platform.ts'

export const asyncContext: AsyncContext = new AsyncLocalStorage<unknown>()
