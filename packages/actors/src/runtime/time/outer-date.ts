// Keeps Troupe's own clock off the `Date` that a workflow's function sees (runtime/threads/replayed-globals.ts).
import { machineTime } from './real-time.ts'

/** For each `Date` that replays its time: the one that it stands in for. */
export const outerDates: WeakMap<DateConstructor, DateConstructor> = new WeakMap()

/** The global `Date` as all other code sees it. It may be a test's fake. */
export function outerDate(): DateConstructor {
  const { Date: date } = globalThis
  return date.now === machineTime ? date : (outerDates.get(date) ?? date)
}
