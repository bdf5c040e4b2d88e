// What an actor takes along when it moves: all that its cell holds, as plain data. restore.ts makes it again.
//
// Invariants: the packed form refers to nothing on the old thread. It is two values, the state and all else, as most
// actors have nothing else but a few numbers, which take no codec. The target has loaded the behavior's modules by
// then, as it has been asked to (departures.ts), so codecs of users' classes are known there. Times are of the clock
// that all threads share. The mailbox is no part of it: it follows in frames once the copy is ready.
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { type BehaviorValue, INNER, OWN, type Source, source, wraps } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import type { MoveRequest } from '../turns/extra.ts'
import { MoveFailed, NotSendable, type TroupeError, words } from '../errors.ts'
import { type OwnCall, type TimerData, UserTimer, type Watch, type WatchData } from '../turns/own-calls.ts'
import { type FarBehavior, farBehavior } from '../behaviors/by-name.ts'
import type { Mailbox, Taken } from '../turns/mailbox.ts'
import type { Snapshot } from '../frames/move-frame.ts'
import { FIRST_FAR, MOST_AT_ONCE, type Packed } from '../platform.ts'
import { dataOf, type PipeData } from '../turns/pipes.ts'
import type { RoutedRef } from '../actors/keyed-ref.ts'
import { Moment } from '../values/local-numbers.ts'
import { METHOD_SHIFT, TIMED } from '../frames/message.ts'
import { threadOf } from './thread.ts'

/** What it is to call of itself, in order: a timer that is due, the end of one that it watches, or what was piped. */
type CallData = [timer: number] | [watched: ActorRef] | [method: string, args: unknown[]]

/**
 * What is to happen to the actor by itself; and what it has had of those that may say it again: the number of the last
 * message.
 */
export interface Things {
  readonly heard: (readonly [from: string, number: number])[]
  readonly timers: TimerData[]
  readonly watching: WatchData[]
  readonly calls: CallData[]
  /** From when on it counts what has elapsed. */
  readonly origin: Moment | undefined
}

/**
 * What an actor has besides its state, without what is undefined at the end. The source only where its protocol, as it
 * is run there, does not say what that is.
 */
export type Rest = [
  source?: Source | FarBehavior | undefined,
  protocol?: number | undefined,
  turns?: number,
  lives?: number,
  timersMade?: number,
  pinned?: boolean | undefined,
  init?: unknown,
  parent?: ActorRef | undefined,
  name?: string | undefined,
  restarts?: readonly Moment[] | undefined,
  watchers?: ActorRef[] | undefined,
  children?: ActorRef[] | undefined,
  things?: Things | undefined,
  as?: RoutedRef | undefined,
  pipes?: PipeData[] | undefined,
]

/** It as it arrives: bytes that are lent, and what decodes the rest for the actor. */
export interface Arrived {
  readonly state: Packed
  rest(to: Cell): readonly unknown[]
}

const ref = (address: Address): ActorRef => new ActorRef(address, undefined)
const refs = (addresses: Iterable<Address>): ActorRef[] | undefined => filled([...addresses].map(ref))
const filled = <T extends readonly unknown[]>(list: T): T | undefined => (list.length === 0 ? undefined : list)

// ── packing ───────────────────────────────────────────────────────────────────────────────────────────────────

/** Throws MoveFailed, which says what cannot travel. Changes nothing. */
export function pack(cell: Cell, { to, isAutomatic }: MoveRequest): Snapshot {
  const { entries } = threadOf(cell).channels
  entries.begin()
  try {
    const snapshot = packed(cell, to)
    if (isAutomatic) refuseLoss(cell)
    return snapshot
  } catch (error) {
    entries.undo() // channel ends in it do not go after all
    throw error
  }
}
/** Throws MoveFailed if the state would arrive changed. */
function refuseLoss({ core, address, loaded, state }: Cell): void {
  const loss = core.platform.codec.findLoss(copiedParts(loaded!.behavior, state))
  if (loss === undefined) return
  const hint = 'keep plain data there, give snapshot and restore, or pin the actor'
  throw stays(address, 'state', `its state holds ${loss}, which a copy would not keep; ${hint}`)
}
/** A behavior with `snapshot` or `restore` has said how its own state travels, but not those of wrappers around it. */
function copiedParts(behavior: BehaviorValue, state: unknown): unknown[] {
  if (behavior.snapshot === undefined && behavior.restore === undefined) return [state]
  const inner = behavior[wraps]?.inner
  if (inner === undefined) return []
  const layers = state as Record<string, unknown>
  return [layers[OWN], ...copiedParts(inner, layers[INNER])]
}
function packed(cell: Cell, to: number): Snapshot {
  const rest = restOf(cell, to)
  // for another node at once as that reads it: what is written twice takes twice as long, and all the while its actor
  // takes no message
  const write = to < FIRST_FAR ? packPlain : packFar
  const sealed = rest.every(isPlain) ? undefined : copied(write(rest, cell))
  const state = packState(cell, stays, write)
  const bytes = state.end - state.start + (sealed?.length ?? 0)
  if (to < FIRST_FAR || bytes <= MOST_AT_ONCE) return { rest, sealed, state }
  throw stays(
    cell.address,
    'too-large',
    `it has ${bytes} bytes; another node takes at most ${MOST_AT_ONCE}, so keep the state in several smaller actors`,
  )
}
function restOf(cell: Cell, to: number): unknown[] {
  const { extra, loaded, turns, pinned, init, parent } = cell
  const from = loaded!.behavior[source]
  // the target has loaded it, as it has been asked; but only what is not composed is known by its protocol alone, and
  // that only in this process
  const near = to < FIRST_FAR
  const composed = 'inner' in from ? from : undefined
  const rest: Rest = [
    near ? composed : farBehavior(from, loaded!.protocol),
    near ? loaded!.protocol.number : undefined,
    turns >>> 0, // other nodes take no negative number here
    extra?.lives ?? 0,
    extra?.timersMade ?? 0,
    pinned,
    init,
  ]
  rest.push(parent && ref(parent))
  if (extra !== undefined) {
    const { name, restarts, watchers } = extra
    const children = [...extra.children().map(child => child.address), ...(extra.away?.values() ?? [])]
    const things = thingsOf(cell)
    const { timers, watching, calls, heard, origin } = things
    const some = timers.length + watching.length + calls.length + heard.length > 0 || origin !== undefined
    rest.push(
      name,
      filled(restarts.map(at => new Moment(at))),
      refs(watchers?.values() ?? []),
      refs(children),
      some ? things : undefined,
      extra.as,
      filled(dataOf(extra.pipes)),
    )
  }
  while (rest.at(-1) === undefined) rest.pop()
  return rest
}
/** Whether it can be written by hand, whatever it is. */
function isPlain(value: unknown): boolean {
  return value === undefined || typeof value === 'number' || typeof value === 'boolean'
}

export function thingsOf(cell: Cell): Things {
  const { extra } = cell
  return {
    heard: [...(extra?.heard ?? [])],
    timers: [...(extra?.timers?.values() ?? [])].map(timer => timer.data()),
    watching: [...(extra?.watching?.values() ?? [])].map(watch => watch.data()),
    calls: [...feedOf(extra), ...callsOf(cell, extra?.side), ...callsOf(cell, extra?.sideAside), ...endNoticesOf(cell)],
    origin: extra?.origin === undefined ? undefined : new Moment(extra.origin),
  }
}

/**
 * What it has said, and whom it follows: as a call that there is none of, since an earlier release takes those, and
 * knows nothing else that could hold it.
 */
function feedOf(extra: Cell['extra']): CallData[] {
  if (extra?.feed === undefined && extra?.hears === undefined) return []
  return [[FEED, [extra.feed?.data(), [...(extra.hears ?? [])]]]]
}
export const FEED = '~feed'

/** Makes an error of the reason why a state cannot be packed. */
export type Refuse = (address: Address, why: 'state' | 'too-large', text: string, cause?: unknown) => TroupeError

/** The state as msgpack, valid until the next value is packed. Throws what `refuse` makes. */
export function packState(cell: Cell, refuse: Refuse, write = packPlain): Packed {
  const { core, address } = cell
  const packed = plainState(cell, refuse, write)
  const bytes = packed.end - packed.start
  const most = core.limits.snapshot
  if (bytes <= most) return packed
  throw refuse(
    address,
    'too-large',
    `its packed state has ${bytes} bytes; the limit is ${most} (createSystem: snapshot)`,
  )
}
const packPlain = (plain: unknown, { core }: Cell): Packed => core.platform.codec.pack(plain)
const packFar = (plain: unknown, { core }: Cell): Packed => core.platform.codec.packWire(plain)

/** What `use` makes of the state as plain data. */
export function plainState<T>(cell: Cell, refuse: Refuse, use: (plain: unknown, cell: Cell) => T): T {
  const { address, state, loaded } = cell
  const { snapshot } = loaded!.behavior
  try {
    return use(snapshot === undefined ? state : snapshot(state), cell)
  } catch (error) {
    if (!(error instanceof NotSendable)) throw refuse(address, 'state', `snapshot threw: ${words(error)}`, error)
    const { path, what } = error
    const hint =
      snapshot === undefined ? 'keep plain data there, or give snapshot and restore' : 'snapshot gives plain data'
    throw refuse(address, 'state', `state${path} is ${what}, which cannot travel; ${hint}`, error)
  }
}

/** Why an actor does not move. */
export function stays(address: Address, why: MoveFailed['why'], text: string, cause?: unknown): MoveFailed {
  const { id, core } = address
  const own = cause === undefined ? undefined : core.failures.portable(cause)
  return new MoveFailed(why, `${id} stays where it is: ${text}`, { actor: id, method: 'move', cause: own })
}

/** What waits in a queue of the actor's own calls; they stay in it. */
function callsOf({ core }: Cell, queue: Mailbox | undefined): CallData[] {
  const calls: CallData[] = []
  const taken: Taken = { head: 0, from: undefined, argument: undefined }
  for (let left = queue?.count ?? 0; left > 0; left--) {
    queue!.take(taken)
    queue!.push(taken.head, undefined, taken.argument, 0)
    const call = (taken.head & TIMED) === 0 ? undefined : (taken.argument as OwnCall)
    if (call === undefined) {
      const method = core.platform.methods.text(taken.head >> METHOD_SHIFT)
      calls.push([method, taken.argument as unknown[]])
    } else if (call.cancelled) continue
    else calls.push(call instanceof UserTimer ? [call.number] : [ref((call as Watch).address)])
  }
  return calls
}

function endNoticesOf({ core, extra }: Cell): CallData[] {
  return (extra?.endNotices?.calls ?? []).flatMap((call): CallData[] => {
    if ('args' in call) return [[core.platform.methods.text(call.method), call.args]]
    return call.cancelled ? [] : [[ref(call.address)]]
  })
}

/** Takes its timers out of the wheel; gives those that were in it. */
export function pauseTimers(cell: Cell): UserTimer[] {
  const set = [...(cell.extra?.timers?.values() ?? [])].filter(timer => timer.slot >= 0)
  for (const timer of set) cell.core.timers.clear(timer)
  return set
}

export function copied({ bytes, start, end }: Packed): Uint8Array {
  return new Uint8Array(bytes.subarray(start, end))
}
