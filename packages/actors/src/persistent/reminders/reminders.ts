// `remind`: a call of one of the actor's own handlers, which is stored with the turn and is due later.
//
// Invariant: a key has one reminder for each handler and id. Its stored name is `handler`, or `handler/id`.
import type { Context } from '../../api/behavior.ts'
import type { ArgumentsBefore, HandlerName, SelfCalls } from '../../api/checked.ts'
import type { ArgumentsOf } from '../../api/ref.ts'
import { checkOptions } from '../../client/check-options.ts'
import { describeValue, InvalidCall } from '../../core/errors.ts'
import type { MessageChange } from '../../store/contract.ts'
import { checkName } from '../../store/names.ts'
import { encode, type RefHooks } from '../../store/values.ts'
import { activationOf } from '../key-data.ts'
import type { CallBody } from '../messages/message-body.ts'
import { firstTime, type When } from './schedule.ts'
import { unlessOver } from './stored-reminder.ts'

/** The last argument of a handler that a reminder calls. */
export interface Reminder {
  /** When the reminder was due, in ms since 1970. It has several times if some were missed, oldest first. */
  readonly times: readonly number[]
}

/** The third argument of `remind`. An `id` tells several reminders of one handler apart. */
export type ReminderOptions =
  | (When & { readonly id?: string | number })
  | { readonly id: string | number; readonly cancel: true }
  | null
type Cancellation = Extract<ReminderOptions, { cancel: true } | null>

/**
 * In a handler of a persistent actor: calls the handler `then` later, with `args` and a `Reminder`, also after a
 * restart. It replaces the reminder of the same handler and `id`; the same `every` or `cron` keeps its time. In
 * `started`, `in` puts off no stored reminder, and a replaced one that is due still runs. `null` ends the one without an id, and `{ id, cancel: true }`
 * one with an id. Throws InvalidCall, or a `not-storable` error. With `checked(behavior, ctx)` in place of `ctx`, the
 * compiler checks `args`.
 */
export function remind<State, Names extends string>(
  ctx: Context<State, Names>,
  then: NoInfer<Names>,
  when: ReminderOptions,
  ...args: unknown[]
): void
export function remind<B, M extends HandlerName<B>, W extends ReminderOptions>(
  ctx: SelfCalls<B>,
  then: M,
  when: W,
  ...args: [W] extends [Cancellation] ? [] : ArgumentsBefore<ArgumentsOf<B, M>, Reminder>
): void
export function remind(context: unknown, then: string, when: ReminderOptions, ...args: unknown[]): void {
  const ctx = context as Context
  const activation = activationOf(ctx, 'remind')
  const changes = activation.data.changesFor('remind', ctx)
  // A reminder may outlive its handler, so any name can be cancelled.
  if (!isCancellation(when)) {
    activation.data.refuseIfForgetting('remind')
    if (activation.handlerNamed(then) === undefined)
      throw new InvalidCall(`${activation.id}: remind: there is no handler '${then}'`, { actor: activation.id })
  }
  const change = reminderChange(then, when, args, ctx.now(), activation.refs)
  changes.changeMessage(activation.startReminders?.adapt(change, when !== null && 'in' in when) ?? unlessOver(change))
}

/** Returns the change that sets or ends a reminder. Throws InvalidCall or NotStorable. */
export function reminderChange(
  method: string,
  when: ReminderOptions,
  args: readonly unknown[],
  now: number,
  refs: RefHooks,
): MessageChange {
  const name = reminderName(method, when?.id)
  if (isCancellation(when)) {
    if (when !== null) checkOptions('remind', when, ['id', 'cancel'])
    return { kind: 'delete', name }
  }
  const { due, rule } = firstTime(when, now)
  const body = encode({ method, args } satisfies CallBody, refs, 'remind: the call')
  return { kind: 'remind', name, body, due, ...(rule !== undefined && { rule, keepTime: true }) }
}

function isCancellation(when: ReminderOptions): when is Cancellation {
  return when === null || (when as { readonly cancel?: unknown } | undefined)?.cancel === true
}

function reminderName(method: string, id: string | number | undefined): string {
  if (id !== undefined && typeof id !== 'string' && !Number.isFinite(id))
    throw new InvalidCall(`remind: id is ${describeValue(id)}; it must be a string or a number`)
  // Escaped, so that no two reminders share a name, and none looks like a stored tell.
  const handler = String(method).replaceAll(/[%/~]/g, char => `%${char.charCodeAt(0).toString(16)}`)
  return checkName("remind: the handler's name with the id", id === undefined ? handler : `${handler}/${id}`)
}
