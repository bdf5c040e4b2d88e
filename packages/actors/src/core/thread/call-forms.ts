// How a call between cores is written down: who may make it, which values its arguments hold, and what it does. The
// gate to other processes checks the values (runtime/codec/wire-forms.ts), and those of frames about moves, so that a
// core can take for granted what it decodes.
//
// Invariant: a call that another node may make has a form. What is of the user's own is `any`, as it is checked by
// whoever reads it.
import type { Address } from '../actors/address.ts'
import type { BalanceThread } from '../balance/thread.ts'
import type { Cell } from '../turns/cell.ts'
import type { Ended } from '../turns/own-calls.ts'
import type { Call } from '../messaging/calls.ts'

/**
 * `protocol`: a text that names one. `whole`: a number from 0 to 2^53 − 1. `ref`, `thread`, `moment`: instances of
 * kinds (travel-kinds.ts). `none`: undefined. A list has any number of items, `items` these, the last of which may be
 * missing where `least` says so; `fields` are an object's, those that may be missing `none` among others.
 */
export type Form =
  | 'any'
  | 'text'
  | 'protocol'
  | 'flag'
  | 'whole'
  | 'number'
  | 'none'
  | 'ref'
  | 'routed'
  | 'thread'
  | 'moment'
  | 'error'
  | { readonly list: Form }
  | { readonly items: readonly Form[]; readonly least?: number }
  | { readonly fields: Readonly<Record<string, Form>> }
  | { readonly oneOf: readonly string[] }
  | { readonly either: readonly Form[] }
  | (() => Form)

/** A thread that gets calls: they do with it what any room may, and close it. */
export interface CalledThread extends BalanceThread {
  readonly calls: BalanceThread['calls'] & {
    childLost(parent: Address, child: Address): void
    endedOn(thread: number, watcher: Cell, how: Ended): void
  }
}

/** A call of another core, with the form of its arguments where other nodes may make it. */
export interface CoreCall extends Call<CalledThread> {
  readonly form: Form | undefined
}
type Run<Args> = (core: CalledThread, args: Args, from: number) => unknown

/** Any thread may make it, also one of another node: with these arguments. Earlier releases give the first `least`. */
export function byAll<Args>(items: readonly Form[], run: Run<Args>, least = items.length): CoreCall {
  return { by: 'all', form: { items, least }, run }
}
/** A call whose reply tells of an actor's end, and so must not overtake the messages that the actor has sent. */
export const endingCall = (call: CoreCall): CoreCall => ({ ...call, repliesInOrder: true })
/** Threads of this node ask it of each other. */
export const byNode = <Args>(run: Run<Args>): CoreCall => ({ by: 'node', form: undefined, run })
/** The hub of this process alone may say it. */
export const byHub = <Args>(run: Run<Args>): CoreCall => ({ by: 'hub', form: undefined, run })

const items = (...forms: Form[]): Form => ({ items: forms })
export const list = (form: Form): Form => ({ list: form })
const optional = (form: Form): Form => ({ either: ['none', form] })

/** As core/behaviors/by-name.ts names a behavior. */
const named: Form = {
  either: [{ fields: { name: 'text' } }, { fields: { name: 'text', options: list('any'), inner: () => named } }],
}
/** With its protocol. */
export const behaviorForm = items(named, 'protocol')
export const spawnForms = [
  behaviorForm,
  'whole',
  'whole',
  'any',
  optional('ref'),
  optional('text'),
  optional('flag'),
] as const
export const endedForm: Form = {
  fields: { actor: 'text', why: { oneOf: ['stopped', 'faulted', 'lost'] }, error: optional('text') },
}

const timer = items('whole', 'text', list('any'), optional('number'), 'moment', 'flag', 'flag')
const watching = items('ref', 'text', list('any'), optional(endedForm))
const call: Form = { either: [items('whole'), items('ref'), items('text', list('any'))] }
const things: Form = {
  fields: {
    ...{ timers: list(timer), watching: list(watching), calls: list(call) },
    ...{ heard: list(items('text', 'whole')), origin: optional('moment') },
  },
}

/** What an actor takes along to another node beside its state (core/moving/snapshot.ts: Rest). */
export const snapshotForm: Form = {
  items: [
    ...[behaviorForm, 'none' as const, 'whole' as const, 'whole' as const, 'whole' as const],
    ...[optional('flag'), 'any' as const, optional('ref'), optional('text')],
    ...[optional(list('moment')), optional(list('ref')), optional(list('ref')), optional(things), optional('routed')],
    optional(list(items('whole', 'thread', 'text'))),
  ],
  least: 5,
}
/** Who has asked the way to an actor that moves. */
export const knowersForm: Form = list('thread')
/** An error, as core/errors.ts packs it. */
export const errorForm: Form = {
  fields: {
    ...{ kind: { oneOf: ['troupe', 'refusal', 'not-sendable', 'move-failed'] }, code: 'text', message: 'text' },
    ...{ actor: 'text', method: 'text', ran: { oneOf: ['no', 'yes', 'unknown'] } },
    ...{ data: 'any', cause: 'any', stack: optional('text') },
  },
}
