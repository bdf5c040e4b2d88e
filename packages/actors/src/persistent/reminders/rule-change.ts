// Where a recurring reminder goes on when `started` gives it another rule. Starting again from the present would skip a
// time that has moved to the past, and repeat one that has run and has moved to the future.
//
// Invariants:
// - If both rules have equally many times in the present day, week, month or year, the n-th new time stands for the n-th
//   old one. So that period gets each of its calls once, however often the rule changes back and forth.
// - Each rule's periods are those of its own zone. But a time that is only rewritten for another zone stands for itself,
//   though it may fall on another date there.
import { CALENDAR_UNITS, type CalendarUnit, CronSchedule, HOUR_MS } from './cron.ts'
import { Interval, type Schedule } from './schedule.ts'
import { DAY_MS } from './time-zone.ts'

/** Rules with more times in a period are not paired: a call more or less is no harm there, and a burst would be. */
const MAX_PAIRED_TIMES = 31
const UNIT_MS = { minute: 60_000, hour: HOUR_MS, day: DAY_MS, week: 7 * DAY_MS }
const FIRST_MONDAY = 4 * DAY_MS

type Period = readonly [start: number, end: number]

/** Returns the first time of the new schedule, which may have passed. `pending` is the first old time that will not run. */
export function continuation(old: Schedule, pending: number, next: Schedule, now: number): number {
  if (next instanceof CronSchedule) return pairedTime(old, pending, next, now) ?? next.after(now)
  if (!(next instanceof Interval)) return next.after(now)
  if (old instanceof Interval) return Math.max(now, pending - old.ms + next.ms)
  return Math.min(pending, now + next.ms)
}

function pairedTime(old: Schedule, pending: number, next: CronSchedule, now: number): number | undefined {
  const { zone, cycle } = old instanceof CronSchedule ? old : next
  // After an earlier change, times that are still ahead may have had their calls.
  const present = timesIn(old, [now, pending]).at(-1) ?? now
  const offset = zone.offsetAt(present)
  for (const unit of unitsOf(cycle, next.cycle)) {
    const [start, end] = periodAround(present + offset, unit)
    // An hour is the same one in all zones, whatever their clocks call it.
    const shared: Period | undefined = end - start < DAY_MS ? [start - offset, end - offset] : undefined
    const oldTimes = timesIn(old, shared ?? [zone.momentOf(start), zone.momentOf(end)])
    const newTimes = timesIn(next, shared ?? [next.zone.momentOf(start), next.zone.momentOf(end)])
    if (oldTimes.length === 0 || oldTimes.length !== newTimes.length) continue
    const translated = zone === next.zone ? undefined : timeNear(pending, next, old, oldTimes)
    return translated ?? newTimes[oldTimes.filter(time => time < pending).length] ?? next.after(newTimes.at(-1)!)
  }
  return undefined
}

/** Returns the new time that is far closer to `pending` than the old times are to each other, and within a day of it. */
function timeNear(pending: number, next: Schedule, old: Schedule, oldTimes: readonly number[]): number | undefined {
  const reach = Math.min(DAY_MS, ...oldTimes.map(time => (old.after(time) - time) / 4))
  const time = next.after(pending - reach)
  return time < pending + reach ? time : undefined
}

/** Returns the units in which to compare two patterns, shortest first. */
function unitsOf(...cycles: CalendarUnit[]): CalendarUnit[] {
  return CALENDAR_UNITS.filter(unit => unit === 'day' || cycles.includes(unit))
}

function periodAround(local: number, unit: CalendarUnit): Period {
  const date = new Date(local)
  const [year, month] = [date.getUTCFullYear(), date.getUTCMonth()]
  if (unit === 'year') return [Date.UTC(year), Date.UTC(year + 1)]
  if (unit === 'month') return [Date.UTC(year, month), Date.UTC(year, month + 1)]
  const ms = UNIT_MS[unit]
  const start = FIRST_MONDAY + Math.floor((local - FIRST_MONDAY) / ms) * ms
  return [start, start + ms]
}

/** Returns the times in a period, or none if they are too many to pair. */
function timesIn(schedule: Schedule, [start, end]: Period): number[] {
  const times: number[] = []
  for (let time = schedule.after(start - 1); time < end; time = schedule.after(time))
    if (times.push(time) > MAX_PAIRED_TIMES) return []
  return times
}
