// How code knows that it runs on a thread of Troupe, one that hosts actors or runs functions: by our own mark in
// workerData. `isMainThread` would not do, since users, and test runners, have workers of their own.
//
// A module that is loaded there may be a whole program: its `await createSystem(…)` must never resolve, and whoever
// loads the module must hear that it has come that far. What hears it is one for all copies of this package on the
// thread: a module may have got another one than the thread (two versions, a bundle), whose createSystem would
// otherwise wait unheard.
import { workerData } from 'node:worker_threads'

const MARK = 'troupe:host'

/** What the workerData of such a thread must hold. */
export const hostMark: Readonly<Record<string, boolean>> = { [MARK]: true }

export function isHostThread(): boolean {
  return typeof workerData === 'object' && workerData !== null && (workerData as Record<string, unknown>)[MARK] === true
}

interface Copies {
  /** Where each copy of this package lies that the thread has loaded. */
  readonly from: string[]
  readonly waiting: Set<(stack: string) => void>
}
const KEY = Symbol.for('troupe:copies')
const copies = ((globalThis as { [KEY]?: Copies })[KEY] ??= { from: [], waiting: new Set() })
if (isHostThread()) copies.from.push(import.meta.url)

/** Where the copies of this package lie that this host thread has loaded; there should be one. */
export const copiesHere: readonly string[] = copies.from

/** A promise that never settles, for createSystem on a host thread. */
export function halt(): Promise<never> {
  const stack = new Error().stack ?? ''
  for (const heard of copies.waiting) heard(stack)
  return new Promise(() => {})
}

/**
 * Calls back whenever a module loaded on this thread has come to its createSystem, with the stack that says which;
 * returns how to end that.
 */
export function onHalt(heard: (stack: string) => void): () => void {
  copies.waiting.add(heard)
  return () => copies.waiting.delete(heard)
}
