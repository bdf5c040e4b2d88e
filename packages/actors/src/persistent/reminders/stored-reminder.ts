// What becomes of a stored reminder when it is handled, discarded, or set again by `started`. Pure.
//
// Invariants:
// - A reminder is one row, so one delete cancels all of it. If `started` replaces one that is due, the row keeps its due
//   time, gets the new rule and call, and notes in its body what is `overdue` of the old one.
// - That note is a stored format. It counts only while the row has the due time that it names, as a node that does not
//   know it moves the row on with its body unchanged.
import { type JsonText, type MessageChange, NEVER, type SetReminder, type StoredMessage } from '../../store/contract.ts'
import { continuation } from './rule-change.ts'
import { scheduleOf, timesUpTo } from './schedule.ts'

/** The times of a replaced reminder that still have to run: those of `rule`, from `due` up to `until`. */
export interface Overdue {
  readonly due: number
  readonly rule: string | null
  readonly until: number
  /** The call for these times, if it is not that of the row. */
  readonly body?: JsonText
  /** The first time of the reminder that has replaced it. */
  readonly next: number
}

const OVERDUE_FIELD = ',"overdue":'

export function withOverdue(body: JsonText, overdue: Overdue): JsonText {
  return `${body.slice(0, -1)}${OVERDUE_FIELD}${JSON.stringify(overdue)}}`
}

/** The inverse of `withOverdue`. */
export function splitBody({ body, due }: Pick<StoredMessage, 'body' | 'due'>): { body: JsonText; overdue?: Overdue } {
  const at = body.lastIndexOf(OVERDUE_FIELD)
  // An argument may have a field of that name, too.
  const overdue = at < 0 ? undefined : (JSON.parse(body) as { overdue?: Overdue }).overdue
  if (overdue === undefined) return { body }
  return { body: `${body.slice(0, at)}}`, ...(overdue.due === due && { overdue }) }
}

/** Returns the call that is due, and a function that gives its times and the change that records them as handled. */
export function dueCall(message: StoredMessage): {
  body: JsonText
  take: (now: number) => { times: number[]; handled: MessageChange }
} {
  const { body, overdue } = splitBody(message)
  const schedule = scheduleOf(overdue ?? message)
  return {
    body: overdue?.body ?? body,
    take(now) {
      const { times, next } = timesUpTo(schedule, message.due, Math.min(now, overdue?.until ?? now))
      const hasMore = overdue !== undefined && next <= overdue.until
      const handled = hasMore
        ? movedTo(next, message, withOverdue(body, { ...overdue, due: next }))
        : movedTo(overdue?.next ?? next, message, body)
      return { times, handled }
    },
  }
}

/** Returns the change that drops all times of a message up to `now`. */
export function skipped(message: StoredMessage, now: number): MessageChange {
  const { body, overdue } = splitBody(message)
  if (message.rule === null) return movedTo(overdue?.next ?? NEVER, message, body)
  const due = overdue?.next ?? message.due
  return movedTo(due > now ? due : scheduleOf({ rule: message.rule, due }).after(now), message, body)
}

/** Returns the change by which `started` sets a reminder that is stored, or undefined if nothing changes. */
export function rearmed(stored: StoredMessage, set: SetReminder, now: number): MessageChange | undefined {
  const { body, overdue } = splitBody(stored)
  const rule = set.rule ?? null
  const keepingDue = (note: Overdue | undefined): MessageChange | undefined => {
    const text = note === undefined ? set.body : withOverdue(set.body, note)
    if (rule !== stored.rule) return movedTo(stored.due, set, text)
    // `keepTime` also keeps the pause of a reminder that fails.
    return text === stored.body ? undefined : { ...set, body: text, due: stored.due, keepTime: true }
  }
  if (rule === stored.rule) {
    if (rule !== null) return keepingDue(overdue)
    const isSameTime = set.due === stored.due && (overdue?.rule ?? null) === null
    const isSameDueCall = overdue === undefined && set.body === body && Math.max(set.due, stored.due) <= now
    if (isSameTime || isSameDueCall) return keepingDue(undefined)
  }

  const bothRecur = rule !== null && stored.rule !== null
  const inPlaceOf = (pending: number): number => {
    if (!bothRecur || pending === NEVER) return set.due
    const old = scheduleOf({ rule: stored.rule, due: pending })
    return continuation(old, pending, scheduleOf({ rule, due: set.due }), Math.min(now, pending - 1))
  }
  const oldCall = bothRecur || body === set.body ? {} : { body }
  if (overdue !== undefined) return keepingDue({ ...oldCall, ...overdue, next: inPlaceOf(overdue.next) })
  if (stored.due > now) return movedTo(inPlaceOf(stored.due), set, set.body)
  const next = inPlaceOf(scheduleOf(stored).after(now))
  return keepingDue({ ...oldCall, due: stored.due, rule: stored.rule, until: now, next })
}

function movedTo(due: number, { name, rule }: StoredMessage | SetReminder, body: JsonText): MessageChange {
  if (due >= NEVER) return { kind: 'delete', name }
  return { kind: 'remind', name, body, due, ...(typeof rule === 'string' && { rule }) }
}

/** Returns a delete in place of a reminder that has no time left. */
export function unlessOver(change: MessageChange): MessageChange {
  return change.kind === 'remind' && change.due === NEVER ? { kind: 'delete', name: change.name } : change
}
