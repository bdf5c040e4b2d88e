// `door(ref, { … })`: declares which handlers and events of an actor can be reached from outside, and by whom.
//
// Invariants:
// - Only what a door names is reachable, and every door needs `allow`.
// - A door that not everybody may use says which keys of a group its callers reach.
// - A door's type has only functions of plain data (client/door-types.ts), so a page's compiler reads no server code.
// - An invalid door is refused when it is created, before any call.
import type { AnyDoor, Door } from '../client/door-types.ts'
import { checkOptions } from '../client/check-options.ts'
import { ActorRef } from '../core/actors/ref.ts'
import { KeyedRefs } from '../core/actors/keyed-ref.ts'
import type { BehaviorValue } from '../core/behaviors/definition.ts'
import type { Protocol } from '../core/behaviors/protocol.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import { checkOption } from '../core/option-checks.ts'
import type { Behavior } from '../api/behavior.ts'
import type { Receiver } from '../api/channel.ts'
import type { EventKind } from '../api/event.ts'
import type { IdentityKind, KeyRule, Rule } from '../api/identity.ts'
import type { AnyRef, Ref, ReplyOf } from '../api/ref.ts'
import { type InputOf, oneOf, type Schema, schemaFromValidator, schemasOf } from '../api/takes.ts'
import type { Keyed } from '../hosting/hosted.ts'

// ── types ─────────────────────────────────────────────────────────────────────────────────────────────────────────

/** The compile-time error shown when a handler is exposed to outside callers without a schema for its arguments. */
export interface SaysNotWhatItTakes<Name> {
  readonly 'write this handler as takes(schema, handler), or make the door unchecked': Name
}
/**
 * The compile-time error that replaces a reply's type for HTTP clients if it is an actor ref, which is never sent out.
 */
export interface StaysInside<T> {
  readonly 'a ref does not leave through a door; reply with a key': T
}
/** The compile-time error shown when a door on a group is not for `anyone`, and does not say which keys callers reach. */
export interface SaysNotWhichKeys {
  readonly 'add key: user.key(u => u.id), or enter: a handler that refuses strangers, or allKeys: true': never
}
/** The type of a keyed group. It excludes a `perNode` ref, whose door leads only to the actor on the gateway's node. */
type Group = Keyed<any> & { readonly id?: undefined }
/** Makes the compiler require one of `key`, `enter` and `allKeys` for a door on a group, unless it allows `anyone`. */
type RequiredKeyOptions<T, Allow, Key, Enter, AllKeys> = T extends Group
  ? [Allow] extends [typeof anyone]
    ? unknown
    : [Key, Enter, AllKeys] extends [undefined, undefined, false]
      ? SaysNotWhichKeys
      : unknown
  : unknown
/** The compile-time error shown when `enter` may return a value or `undefined`, as a lookup does. Both would admit. */
export interface AdmitsOnUndefined<Name> {
  readonly 'undefined admits the caller, so let this handler return true or false': Name
}
type ValidateAccessCheckReturnType<Reply, Name> = unknown extends Reply
  ? unknown
  : undefined extends Reply
    ? [Reply] extends [void | false | null]
      ? unknown
      : AdmitsOnUndefined<Name>
    : unknown
type SignalNamesOf<H> = H extends { readonly signal: { readonly '~signals': infer Names } } ? Names & string : never
/** Makes `signals` a required option of a door that exposes the `signal` of a workflow. */
type RequiredSignalsOption<H, C> = 'signal' extends C
  ? [SignalNamesOf<H>] extends [never]
    ? unknown
    : { signals: unknown }
  : unknown
/** Narrows the arguments A of a workflow's `signal` handler F to the signals S. Other handlers keep all of A. */
type ArgumentsForSignals<F, A, S> = F extends { readonly '~signals': unknown } ? Extract<A, [S, ...unknown[]]> : A
type Named<H, M, Unchecked> = Unchecked extends true
  ? M
  : M extends keyof H
    ? H[M] extends { readonly '~takes': unknown } | ((ctx: any) => unknown)
      ? M
      : SaysNotWhatItTakes<M>
    : never
type TakesNothing<H> = { [M in keyof H]: H[M] extends (ctx: any) => unknown ? M : never }[keyof H]
type BehaviorOf<T> = T extends Keyed<infer B> ? B : T extends Ref<infer B> ? B : never
/**
 * The handlers of a ref or a group. For a ref that is typed by an interface, they are derived from its methods. An
 * interface has no schemas, so its doors must be `unchecked`.
 */
type HandlersIn<T> =
  BehaviorOf<T> extends Behavior<any, any, infer H>
    ? H
    : {
        [M in keyof BehaviorOf<T>]: BehaviorOf<T>[M] extends (...args: infer A) => infer R
          ? (ctx: any, ...args: A) => R
          : never
      }
type ClientArguments<F> = F extends (ctx: any, ...args: infer A) => unknown
  ? F extends { readonly '~takes': infer S }
    ? S extends 'own' // the schemas of a workflow, which its parameters already reflect
      ? A
      : Inputs<S, A>
    : A
  : never
/** The input types of the schemas S, one for each of the parameters A. */
type Inputs<S, A> = Trailing<{ [I in keyof A]: InputOf<S extends readonly unknown[] ? S[I & keyof S] : S> }>
/** Makes trailing parameters optional if their schemas accept undefined. */
type Trailing<A> = A extends [...infer First, infer Last]
  ? undefined extends Last
    ? A extends [...First, ...infer Named]
      ? [...Trailing<First>, ...Partial<Named>]
      : never
    : A
  : A
/** A reply's type as the client receives it: a channel's receiver becomes a stream, and a ref is refused. */
type ReceivedReply<T> = T extends Receiver<infer V> ? AsyncIterable<V> : T extends AnyRef ? StaysInside<T> : T
type ClientReply<F> = F extends { readonly '~gives': Schema<any, infer G> }
  ? G
  : F extends (...args: any[]) => infer R
    ? ReceivedReply<ReplyOf<R>>
    : never

/** A rule for who may call an exposed actor: `anyone`, a kind of identity, or `user.if(…)`. */
export type Allowed = Rule | IdentityKind<any>
/** The options of `door`, which exposes an actor to outside callers: what they may use, and who may. */
export interface DoorOptions<
  H,
  R,
  C,
  E,
  K,
  U,
  A = Allowed | readonly Allowed[],
  N = TakesNothing<H>,
  O = boolean,
  S = SignalNamesOf<H>,
> {
  /**
   * The callers that may use the door: `anyone`, a kind of identity, `user.if(…)`, or a list of these, of which one is
   * enough.
   * @default required
   */
  allow: A
  /** Handlers that are `readonly`. They can be called by GET, too, and followed live. @default none */
  reads?: readonly (R & Named<H, R, U>)[]
  /** Other handlers that can be called. @default none */
  calls?: readonly (C & Named<H, C, U>)[]
  /** Events that can be followed, by the names that callers use for them. @default none */
  events?: E
  /**
   * A handler that is asked before each read, call and feed of this door. If it refuses or returns `false` or `null`, the
   * caller gets nothing. Make it `readonly`.
   * @default `allow` alone decides
   */
  enter?: N
  /** Derives the actor's key from the caller's identity: `user.key(u => u.id)`. @default callers name the key */
  key?: K
  /**
   * Lets each caller whom `allow` admits name any key. A door on a group needs this, `key` or `enter`, unless it allows
   * `anyone`.
   * @default `false`
   */
  allKeys?: O
  /** The signals that callers may send to a workflow. @default required if `calls` has a workflow's `signal` */
  signals?: readonly S[]
  /**
   * Accepts arguments that no schema has checked. Use it only for programs that are compiled together with this one.
   * @default `false`
   */
  unchecked?: U
}

/** The rule that admits every caller, including anonymous ones. */
export const anyone = (() => true) as Rule as Rule & { readonly '~anyone': true }

/**
 * Declares which handlers and events of an actor, or of all keys of a group, can be used from outside, and by whom:
 * `door(shop, { reads: ['list'], calls: ['order'], allow: user })`. One actor can have several doors. Throws
 * InvalidCall if the door can never work.
 */
export function door<
  T extends Ref<any> | Keyed<any>,
  H extends HandlersIn<T>,
  const R extends keyof H & string = never,
  const C extends keyof H & string = never,
  E extends Readonly<Record<string, EventKind<any>>> = {},
  K extends KeyRule | undefined = undefined,
  U extends boolean = false,
  A extends Allowed | readonly Allowed[] = Allowed,
  N extends TakesNothing<H> | undefined = undefined,
  O extends boolean = false,
  const S extends SignalNamesOf<H> = never,
>(
  to: T,
  options: DoorOptions<H, R, C, E, K, U, A, N, O, S> &
    NoInfer<
      RequiredKeyOptions<T, A, K, N, O> &
        RequiredSignalsOption<H, C> &
        (N extends keyof H ? ValidateAccessCheckReturnType<ClientReply<H[N]>, N> : unknown)
    >,
): Door<
  {
    readonly [M in keyof Pick<H, R | C>]: (
      ...args: ArgumentsForSignals<H[M], ClientArguments<H[M]>, S>
    ) => ClientReply<H[M]>
  },
  R,
  { readonly [N in keyof E]: E[N] extends EventKind<infer D> ? D : never },
  T extends Group ? (K extends KeyRule ? 'one' : 'keyed') : 'one'
> {
  return new OpenDoor(to, options as unknown as Options) as never
}

// ── at run time ───────────────────────────────────────────────────────────────────────────────────────────────────

type Options = DoorOptions<
  Record<string, unknown>,
  string,
  string,
  Record<string, EventKind<unknown>>,
  KeyRule,
  boolean,
  Allowed | readonly Allowed[],
  string,
  boolean,
  string
>

/** A handler that a door exposes to callers. */
export interface ExposedHandler {
  readonly name: string
  readonly isRead: boolean
  /** One schema for each argument. Undefined if the arguments are unchecked. */
  readonly schemas: readonly Schema[] | undefined
  readonly gives: Schema | undefined
  /** The handler's deadline in ms, if its behavior sets one. */
  readonly deadlineMs: number | undefined
  readonly isCancellable: boolean
}

export class OpenDoor {
  readonly #to: ActorRef | KeyedRefs
  readonly #options: Options
  readonly allow: readonly Allowed[]
  readonly events: ReadonlyMap<string, EventKind<unknown>>
  readonly key: KeyRule | undefined
  readonly enter: string | undefined
  #behavior: BehaviorValue | undefined
  #exposed: ReadonlyMap<string, ExposedHandler> = new Map()

  constructor(to: unknown, options: Options) {
    if (!(to instanceof ActorRef || to instanceof KeyedRefs))
      throw new InvalidCall(
        `door: the first argument must be a ref, or what sharded() has given, and not ${describeValue(to)}`,
      )
    checkDoorOptions(nameOfDoor(to), options)
    const { allow, events = {}, key, enter, allKeys = false } = options
    this.#to = to
    this.#options = options
    this.allow = [allow].flat() as readonly Allowed[]
    this.events = new Map(Object.entries(events))
    this.key = key
    this.enter = enter
    if (this.allow.length === 0 || this.allow.some(rule => typeof rule !== 'function'))
      throw invalidDoor(to, 'allow says who may use it: anyone, a kind of identity, user.if(…), or a list of these')
    if ((key !== undefined || allKeys) && to instanceof ActorRef)
      throw invalidDoor(to, `${allKeys ? 'allKeys' : 'key'} is for a group; this is one actor`)
    if (key !== undefined && allKeys) throw invalidDoor(to, 'key gives each caller one key, so remove allKeys')
    if (this.isKeyed && enter === undefined && !allKeys && !this.allow.includes(anyone))
      throw invalidDoor(
        to,
        'each caller could reach every key. Add key: user.key(u => u.id), or enter: a handler that refuses strangers, ' +
          'or allKeys: true',
      )
    const { handlers } = this // the getter throws if a handler is invalid
    const clash = [...this.events.keys()].find(name => handlers.has(name))
    if (clash !== undefined)
      throw invalidDoor(to, `'${clash}' is both an event and a handler: give the event another name`)
  }

  /** True if callers name the actor's key in the path. */
  get isKeyed(): boolean {
    return this.#to instanceof KeyedRefs && this.key === undefined
  }
  /**
   * Returns the actor of a key, or the only actor if this endpoint exposes just one. Throws InvalidCall if no actor can
   * have that key.
   */
  ref(key: string | undefined): ActorRef {
    return this.#to instanceof ActorRef ? this.#to : this.#to.at(key!)
  }
  /** The exposed handlers, from the newest version of the behavior. A hot upgrade can change them. */
  get handlers(): ReadonlyMap<string, ExposedHandler> {
    const to = this.#to
    const protocol = protocolOf(to)
    const { core } = protocol
    const known = core.behaviors.valueOf(protocol)
    if (known === undefined) throw invalidDoor(to, 'its behavior is not known here: import the module that defines it')
    const behavior = core.upgrades.newest(known)
    if (behavior !== this.#behavior) {
      this.#exposed = exposedHandlersOf(to, behavior, this.#options)
      this.#behavior = behavior
    }
    return this.#exposed
  }
}

export const protocolOf = (to: ActorRef | KeyedRefs): Protocol => {
  if (to instanceof KeyedRefs) return to.protocol
  return (to as ActorRef & { readonly protocol?: Protocol }).protocol ?? to.address.protocol
}
const nameOfDoor = (to: ActorRef | KeyedRefs): string => `door of '${protocolOf(to).name}'`
const invalidDoor = (to: ActorRef | KeyedRefs, why: string): InvalidCall => new InvalidCall(`${nameOfDoor(to)}: ${why}`)

function checkDoorOptions(call: string, options: Options): void {
  checkOptions(call, options, {
    allow: 'any',
    reads: 'array',
    calls: 'array',
    events: 'object',
    enter: 'string',
    key: 'any',
    allKeys: 'boolean',
    signals: 'array',
    unchecked: 'boolean',
  })
  const { events = {}, key } = options
  const isKeyRule = key === undefined || typeof key?.['~key'] === 'function'
  checkOption(call, 'key', key, isKeyRule, 'a rule such as user.key(u => u.id)')
  for (const [name, kind] of Object.entries(events))
    checkOption(call, `events.${name}`, kind, typeof kind?.emit === 'function', 'the result of event()')
}

function exposedHandlersOf(
  to: ActorRef | KeyedRefs,
  { handlers, options: rules }: BehaviorValue,
  { reads = [], calls = [], enter, signals, unchecked = false }: Options,
): ReadonlyMap<string, ExposedHandler> {
  const named = enter === undefined ? [] : [enter]
  const missing = [...reads, ...calls, ...named].find(name => !Object.hasOwn(handlers, name))
  if (missing !== undefined) throw invalidDoor(to, `there is no handler '${missing}'`)
  if (signals !== undefined && !(calls.includes('signal') && schemasOf(handlers['signal']!).signals))
    throw invalidDoor(to, "signals is for a door on a workflow that has 'signal' in its calls")
  const all = [...new Set([...reads, ...calls])].map((name): [string, ExposedHandler] => {
    const handler = handlers[name]!
    const { takes, gives, signals: declared } = schemasOf(handler)
    const isRead = reads.includes(name)
    if (isRead && rules?.[name]?.readonly !== true)
      throw invalidDoor(to, `'${name}' is not readonly: say so in the options of its behavior, or list it in calls`)
    // a handler with parameters besides `ctx` needs a schema; a wrapper can hide them, and then gets no arguments
    if (takes === undefined && !unchecked && handler.length > 1)
      throw invalidDoor(
        to,
        `'${name}' does not say what it takes: write takes(schema, handler), or make the door unchecked`,
      )
    const schemas = declared
      ? [signalNameSchemaOf(to, declared, signals), takes?.[1] ?? ANY_VALUE_SCHEMA]
      : (takes ?? (unchecked ? undefined : []))
    const { deadline: deadlineMs, cancellable } = rules?.[name] ?? {}
    return [name, { name, isRead, schemas, gives, deadlineMs, isCancellable: cancellable === true }]
  })
  return new Map(all)
}

const ANY_VALUE_SCHEMA = schemaFromValidator(value => ({ value }))
/** Returns the schema of a signal's name at this door. `declared` is empty if the workflow has no schemas for signals. */
function signalNameSchemaOf(
  to: ActorRef | KeyedRefs,
  declared: readonly string[],
  signals: readonly string[] = [],
): Schema {
  const choice = declared.length === 0 ? '' : `; the workflow has ${declared.join(', ')}`
  if (signals.length === 0)
    throw invalidDoor(to, `name the signals that its callers may send, as in signals: ['name']${choice}`)
  const unknown = signals.find(name => declared.length > 0 && !declared.includes(name))
  if (unknown !== undefined) throw invalidDoor(to, `there is no signal '${unknown}'${choice}`)
  return oneOf(signals)
}

/** Checks that a value from the application was made by `door`, and returns it. Throws InvalidCall otherwise. */
export function openDoor(name: string, value: AnyDoor): OpenDoor {
  if ((value as unknown) instanceof OpenDoor) return value as unknown as OpenDoor
  throw new InvalidCall(`gateway: '${name}' is ${describeValue(value)}, which is not a door; write door(ref, { … })`)
}
