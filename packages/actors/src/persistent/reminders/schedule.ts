// Computes when a reminder is due, and which of its times were missed. Pure: the caller supplies the time.
//
// Invariants:
// - Times are whole ms since 1970. NEVER means that no time is left.
// - A recurring reminder's times follow from its previous due time, so a late call does not shift them.
// - A rule is JSON text, and is a stored format.
import { Cron } from 'croner'
import { checkOptions } from '../../client/check-options.ts'
import { describeValue, InvalidCall, messageOf } from '../../core/errors.ts'
import { NEVER, type StoredMessage } from '../../store/contract.ts'
import { CronSchedule } from './cron.ts'
import { TimeZone } from './time-zone.ts'

/** How a reminder recurs. */
export type Rule = { readonly every: number } | { readonly cron: string; readonly zone: string }
/**
 * When a reminder is due: `at` a moment, `in` so many ms, `every` so many ms, or by a `cron` pattern in a time `zone`,
 * such as `'Europe/Berlin'`. Times that daylight saving time skips become one call after the change, except in hourly
 * patterns. A repeated time runs once, unless the pattern is hourly or its minute starts with `*`.
 */
export type When = { readonly at: number | Date } | { readonly in: number } | Rule

/** The times of a reminder. */
export interface Schedule {
  /** Returns the first time after `time`, or NEVER. */
  after(time: number): number
}

/** The times that are whole periods before or after `origin`. */
export class Interval implements Schedule {
  readonly ms: number
  readonly #origin: number

  constructor(ms: number, origin: number) {
    this.ms = ms
    this.#origin = origin
  }
  after(time: number): number {
    return Math.min(NEVER, this.#origin + (Math.floor((time - this.#origin) / this.ms) + 1) * this.ms)
  }
}

const once = (at: number): Schedule => ({ after: time => (time < at ? at : NEVER) })

/** The maximum number of times that one call of a handler gets. */
const MAX_MISSED_TIMES = 1_000
const MAX_CACHE_ENTRIES = 1_000
const KINDS = ['at', 'in', 'every', 'cron'] as const

/** Parsed patterns by zone and text, as parsing costs more than a turn. */
const patterns = new Map<string, Schedule>()
const zones = new Map<string, TimeZone>()

/** Returns a reminder's first due time after `now`, and its rule if it recurs. Throws InvalidCall. */
export function firstTime(given: When, now: number): { readonly due: number; readonly rule: string | undefined } {
  checkOptions('remind', given, [...KINDS, 'zone', 'id'])
  const when = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as When
  if (KINDS.filter(kind => kind in when).length !== 1 || ('zone' in when && !('cron' in when)))
    throw new InvalidCall('remind: pass one of { at }, { in }, { every } and { cron, zone }')
  if ('at' in when) {
    const at = typeof when.at === 'object' && when.at !== null ? Number(when.at) : when.at
    return { due: wholeTime(checked('at', at, -Infinity, 'a Date, or ms since 1970')), rule: undefined }
  }
  if ('in' in when)
    return { due: wholeTime(now + checked('in', when.in, -Infinity, 'a number of ms')), rule: undefined }
  const rule: Rule =
    'cron' in when
      ? { cron: when.cron, zone: when.zone }
      : { every: Math.ceil(checked('every', when.every, 0, 'a number of ms above 0')) }
  const schedule = scheduleFrom(rule, Math.floor(now))
  const due = schedule.after(now)
  // A pattern whose years are over is no mistake: `started` may go on setting it.
  if (due === NEVER && 'cron' in rule && schedule.after(0) === NEVER)
    throw new InvalidCall(`remind: no date fits the cron pattern '${rule.cron}'`)
  return { due, rule: JSON.stringify(rule) }
}

/** Returns the schedule of a stored message. Throws InvalidCall if this node cannot read its rule. */
export function scheduleOf({ rule, due }: Pick<StoredMessage, 'rule' | 'due'>): Schedule {
  return rule === null ? once(due) : scheduleFrom(JSON.parse(rule) as Rule, due)
}

/** Returns the times from `due` up to `now`, and the next one. If there are too many, the next one is due at once. */
export function timesUpTo(schedule: Schedule, due: number, now: number): { times: number[]; next: number } {
  const times = [due]
  let next = schedule.after(due)
  for (; next <= now && times.length < MAX_MISSED_TIMES; next = schedule.after(next)) times.push(next)
  return { times, next }
}

function scheduleFrom(rule: Rule, origin: number): Schedule {
  if ('every' in rule) return new Interval(rule.every, origin)
  const { cron, zone } = rule
  if (typeof zone !== 'string' || zone === '')
    throw new InvalidCall("remind: cron needs a zone, such as 'UTC' or 'Europe/Berlin', as nodes may differ in theirs")
  if (typeof cron !== 'string') throw new InvalidCall(`remind: cron is ${describeValue(cron)}; it must be a string`)
  try {
    return cached(patterns, `${zone} ${cron}`, () => parseCron(cron, zone))
  } catch (error) {
    throw new InvalidCall(`remind: cron '${cron}' in the zone '${zone}': ${messageOf(error)}`)
  }
}

function parseCron(cron: string, zone: string): Schedule {
  const timeZone = cached(zones, zone, () => new TimeZone(zone))
  // Croner also takes a date with a time in place of a pattern.
  const date = cron.includes(':') ? new Cron(cron, { timezone: zone }).getOnce() : null
  return date === null ? new CronSchedule(cron, timeZone) : once(date.getTime())
}

function cached<T>(cache: Map<string, T>, key: string, create: () => T): T {
  let value = cache.get(key)
  if (value !== undefined) return value
  if (cache.size >= MAX_CACHE_ENTRIES) cache.clear()
  cache.set(key, (value = create()))
  return value
}

function checked(name: string, value: unknown, above: number, expected: string): number {
  if (typeof value === 'number' && Number.isFinite(value) && value > above) return value
  throw new InvalidCall(`remind: ${name} is ${describeValue(value)}; it must be ${expected}`)
}
const wholeTime = (time: number): number => Math.min(NEVER, Math.max(0, Math.ceil(time)))
