// Helpers that define a control call: its permitted senders, the schema of its arguments, and its handler. The wire
// codec (runtime/codec/wire-schemas.ts) checks calls and move frames from other nodes against these schemas, so a core
// can trust what it decodes.
//
// Invariant: every call that another node may make has a schema. User data is `any`, and its reader checks it.
import type { Address } from '../actors/address.ts'
import type { ActorRef } from '../actors/ref.ts'
import type { WholeThread } from './thread.ts'
import { OVERFLOWS } from '../channels/channel.ts'
import type { Cell } from '../turns/cell.ts'
import type { Ended } from '../turns/self-calls.ts'
import type { SystemCall } from '../messaging/calls.ts'

/**
 * The schema of a value from another node.
 * - `protocol`: a protocol's text. `whole`: an integer from 0 to 2^53 − 1. `none`: undefined.
 * - `ref`, `routed`, `thread`, `moment`: instances of the system's serializable classes (serializers.ts).
 * - `list`: an array of any length. `items`: a tuple, of which only the first `least` items are required.
 * - `fields`: an object. An optional field includes `none` among its alternatives.
 */
export type CallSchema =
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
  | { readonly list: CallSchema }
  | { readonly items: readonly CallSchema[]; readonly least?: number }
  | { readonly fields: Readonly<Record<string, CallSchema>> }
  | { readonly oneOf: readonly string[] }
  | { readonly either: readonly CallSchema[] }
  | (() => CallSchema)

/** The services of the receiving thread that the handlers of internal RPCs between threads may use. */
export interface ControlCallThread extends WholeThread {
  /** This thread's client of the store of persistent actors (store/client.ts), once an actor has needed it. */
  readonly storeClient: { close(ms: number): Promise<number> } | undefined
  /** The indexes of the persistent groups that were spawned on this thread (persistent/indexes/group-index.ts). */
  readonly indexes: ReadonlyMap<string, { answerWorker(question: never, version: number): unknown }> | undefined
  /** On the main thread: whether the program listens to a system event. Undefined before it has added any listener. */
  hasListener: ((event: string) => boolean) | undefined
  readonly calls: WholeThread['calls'] & {
    childLost(parent: Address, child: Address): void
    endedOn(thread: number, watcher: Cell, how: Ended): void
  }
}

/** An internal RPC between threads, with the schema that validates its arguments if other nodes may send it. */
export interface CoreCall<Thread = ControlCallThread> extends SystemCall<Thread> {
  readonly schema: CallSchema | undefined
}
type Run<Args, Thread> = (core: Thread, args: Args, from: number) => unknown

/** Defines a call that any thread of any node may make. Only the first `least` arguments are required. */
export function byAll<Args, Thread = ControlCallThread>(
  items: readonly CallSchema[],
  run: Run<Args, Thread>,
  least = items.length,
): CoreCall<Thread> {
  return { by: 'all', schema: { items, least }, run }
}
/** Marks a call whose reply reports an actor's end, and so must not overtake the messages that the actor has sent. */
export const endingCall = (call: CoreCall): CoreCall => ({ ...call, repliesInOrder: true })
/** Defines a call that only threads of this node may make. */
export function byNode<Args, Thread = ControlCallThread>(run: Run<Args, Thread>): CoreCall<Thread> {
  return { by: 'node', schema: undefined, run }
}
/** Defines an internal RPC that only this process's hub (its networking thread) may send. */
export function byHub<Args, Thread = ControlCallThread>(run: Run<Args, Thread>): CoreCall<Thread> {
  return { by: 'hub', schema: undefined, run }
}

/** Returns the cell of the actor that a call has been routed to, or undefined if the actor has ended. */
export const cellOf = (
  core: Pick<ControlCallThread, 'directory' | 'routes'>,
  { address }: ActorRef,
): Cell | undefined => core.directory.at(core.routes.of(address))

const items = (...schemas: CallSchema[]): CallSchema => ({ items: schemas })
export const list = (schema: CallSchema): CallSchema => ({ list: schema })
const optional = (schema: CallSchema): CallSchema => ({ either: ['none', schema] })

/** The schema of a NamedSource: a behavior's name, with the names and options of any wrappers around it. */
const named: CallSchema = {
  either: [{ fields: { name: 'text' } }, { fields: { name: 'text', options: list('any'), inner: () => named } }],
}
/**
 * The schema of a behavior as another node describes it: its name and wrappers, then its protocol (version and handler
 * names) as text.
 */
export const behaviorSchema = items(named, 'protocol')
export const spawnSchemas = [
  behaviorSchema,
  'whole',
  'whole',
  'any',
  optional('ref'),
  optional('text'),
  optional('flag'),
] as const
export const goSchemas: readonly CallSchema[] = [...spawnSchemas, optional('ref'), optional('flag')]
export const endedSchema: CallSchema = {
  fields: { actor: 'text', why: { oneOf: ['stopped', 'faulted', 'lost'] }, error: optional('text') },
}

const timer = items('whole', 'text', list('any'), optional('number'), 'moment', 'flag', 'flag')
export const shortRefSchema: CallSchema = { either: ['whole', 'ref'] }
const watching = items(shortRefSchema, 'text', list('any'), optional(endedSchema))
const call: CallSchema = { either: [items('whole'), items('ref'), items('text', list('any'))] }
const runtimeState: CallSchema = {
  fields: {
    ...{ timers: list(timer), watching: list(watching), calls: list(call) },
    ...{ heard: list(items('text', 'whole')), origin: optional('moment') },
  },
}

/** The schema of the data, other than state, that moves to another node with an actor (core/moving/snapshot.ts). */
const fullSnapshot: CallSchema = {
  items: [
    ...[
      { either: ['text' as const, behaviorSchema] },
      optional('whole'),
      'whole' as const,
      'whole' as const,
      'whole' as const,
    ],
    ...[optional('flag'), 'any' as const, optional('ref'), optional('text')],
    ...[
      optional(list('moment')),
      optional(list('ref')),
      optional(list(shortRefSchema)),
      optional(runtimeState),
      optional('routed'),
    ],
    optional(list(items('whole', 'thread', 'text'))),
    optional('flag'),
    optional(items(behaviorSchema, 'routed', 'any', list('text'), list('any'))),
  ],
  least: 5,
}
export const snapshotSchema: CallSchema = { either: [items('text', 'whole', 'whole'), fullSnapshot] }
/** The schema of the list of threads that track a moving actor's location. */
export const subscribersSchema: CallSchema = list('thread')
/** The schema that validates a serialized error from another node (PackedError in core/errors.ts). */
export const errorSchema: CallSchema = {
  fields: {
    ...{ kind: { oneOf: ['troupe', 'refusal', 'not-sendable', 'move-failed'] }, code: 'text', message: 'text' },
    ...{ actor: 'text', method: 'text', ran: { oneOf: ['no', 'yes', 'unknown'] } },
    ...{ data: 'any', cause: 'any', stack: optional('text') },
  },
}

const waiters = list(items('thread', 'whole', 'number', 'number', 'any', { oneOf: ['free', 'asked', 'held'] }))
const channelPeer: CallSchema = {
  fields: {
    ...{ incarnation: 'whole', next: 'number', sent: 'flag', received: 'flag' },
    ...{ credit: 'whole', revoking: 'flag', watchesRoom: 'flag', tries: 'number', isIdle: optional('flag') },
  },
}
const channelState: CallSchema = {
  fields: {
    ...{ capacity: 'whole', overflow: { oneOf: OVERFLOWS }, state: { oneOf: ['open', 'closing', 'closed'] } },
    ...{ epoch: 'whole', moves: 'whole', formers: list('thread'), senders: waiters, receivers: waiters },
    ...{ peers: list(items('thread', items(), channelPeer)), dropped: list(items('thread', 'whole')) },
    departures: {
      fields: { strayEnds: 'whole', departedSides: 'whole', survivingSides: 'whole', doubtedSides: optional('whole') },
    },
    ...{ lostSides: 'whole', isShared: 'flag', stream: 'any', loans: optional(list(items('thread', 'whole'))) },
  },
}
/** The schemas of a channel that a leaving node hands over (core/channels/moves/handover.ts): its key, values and state. */
export const channelSchemas: readonly CallSchema[] = [items('thread', 'whole'), list('any'), channelState]
