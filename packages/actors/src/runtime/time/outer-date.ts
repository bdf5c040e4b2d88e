// Keeps Troupe's own clock off the `Date` that a workflow's function sees (runtime/threads/replayed-globals.ts).
import { machineTime } from './real-time.ts'

/** Maps each `Date` wrapper, which gives workflows their recorded time, to the constructor that it wraps. */
export const originalDateByWrapper: WeakMap<DateConstructor, DateConstructor> = new WeakMap()

/** Returns the global `Date` without the wrapper that gives workflows their recorded time. It may be a test's fake. */
export function unwrappedDate(): DateConstructor {
  const { Date: date } = globalThis
  return date.now === machineTime ? date : (originalDateByWrapper.get(date) ?? date)
}
