// Marks unhandled rejections that are no fault. In a workflow's function, a branch may fail days before it is awaited.
import type { Platform } from '../platform.ts'
import { runningCode } from './running-code.ts'

const harmless = new WeakSet<object>()

/** Returns the error, which from now on neither faults an actor nor ends the process if nothing handles it. */
export function mayGoUnhandled<E extends Error>(error: E): E {
  harmless.add(error)
  return error
}

/** In a listener for unhandled rejections, which runs in the promise's async context: true if this one is dealt with. */
export function takeHarmless(platform: Platform, reason: unknown): boolean {
  if (harmless.has(reason as object)) return true
  const { onRejection } = runningCode(platform)
  onRejection?.(reason)
  return onRejection !== undefined
}
