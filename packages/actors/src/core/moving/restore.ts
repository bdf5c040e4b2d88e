// Restores an actor from its snapshot (snapshot.ts), either on the target of a move or in place with newer code.
//
// Invariants:
// - A restored actor is not live before its commit.
// - It has the options of its own wrappers and hosts, whatever those of other actors of its behavior are.
// - An error thrown by the behavior's code refuses the offer, and leaves no state on this thread.
// - A newer version must have every handler that the actor's timers and watches will call.
import type { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import {
  type ReceivedSnapshot,
  AS,
  CARRIED,
  FEED,
  PARENT,
  WATCHERS,
  packState,
  type SnapshotMetadata,
  moveFailure,
  type RuntimeStateWire,
} from './snapshot.ts'
import type { Source } from '../behaviors/definition.ts'
import { Cell } from '../turns/cell.ts'
import { type ActorId, type TroupeError, messageOf } from '../errors.ts'
import { UserTimer, Watch } from '../turns/self-calls.ts'
import { isRemoteBehavior, protocolOf, type RemoteBehavior, withOptionsOf } from '../behaviors/by-name.ts'
import { queueEnd } from '../turns/queues/end-notices.ts'
import { pipesOf } from '../turns/work/pipes.ts'
import { type Packed, SHARES } from '../platform.ts'
import type { LoadedBehavior, Protocol } from '../behaviors/protocol.ts'
import { UpgradeRefused } from '../behaviors/registry.ts'
import { takeDormant, whilePacking } from '../turns/work/kept-work.ts'
import { restoreStateFromCopy } from '../turns/state-copy.ts'
import { type MovingThread, threadOf } from './thread.ts'
import { restoreStandingWork, type StandingWorkData } from '../supervision/standing-work.ts'
import { BARE_KEY_ITEMS } from '../frames/move-frame.ts'
import { Parcel } from '../frames/frame.ts'
import { withWatcher } from '../turns/watchers.ts'
import { refExpander } from './ref-lists.ts'
import { unsealedFrom } from '../values/sealed.ts'
import { carriedBy, type CarriedKeysWire, newCarriedKey } from './carried-keys.ts'

/** The keys of a batch share one description of their behavior, so it is parsed and loaded only once. */
const protocols = new WeakMap<RemoteBehavior, Protocol>()
const loadedBehaviors = new WeakMap<RemoteBehavior, Promise<LoadedBehavior>>()

/** The arriving actors whose relatives all ran on the source. That thread reports their end, unless it is lost. */
export const withRelativesAtSource = new WeakSet<Cell>()

/**
 * Restores an arriving actor as a cell that is not yet live. Returns synchronously if its behavior is already loaded.
 * Throws or rejects with MoveFailed, or with the error from the behavior's code.
 */
export function unpack(
  core: MovingThread,
  address: Address,
  { rest, state }: ReceivedSnapshot,
  sourceThread: number,
): Cell | Promise<Cell> {
  const cell = new Cell(core, address, 'arriving', undefined, undefined)
  const list = withHeader(cell, rest(cell), sourceThread)
  const [from, number] = list as SnapshotMetadata
  if (isRemoteBehavior(from) && !protocols.has(from)) protocols.set(from, protocolOf(core, from[1]))
  const sourceProtocol = isRemoteBehavior(from) ? protocols.get(from)! : core.behaviors.protocol(number!)
  const loaded = core.upgrades.known(sourceProtocol)
  const plain = from === undefined || (isRemoteBehavior(from) && !('inner' in from[0]))
  if (loaded !== undefined && plain) return populateCell(cell, loaded, sourceProtocol, list, state)
  const stateCopy = Parcel.retained(state.bytes, state.start, state.end)
  if (state.bytes[state.start] === SHARES) stateCopy.pins = core.platform.sharing!.pinsOf(state.bytes, state.end)
  const restored = load(core, address, from, sourceProtocol).then(loadedBehavior =>
    populateCell(cell, loadedBehavior, sourceProtocol, list, stateCopy),
  )
  const carried = list[CARRIED] as CarriedKeysWire | undefined
  return carried === undefined ? restored : restored.then(shard => withCarriedKeys(shard, carried, sourceThread))
}
async function withCarriedKeys(
  shard: Cell,
  [from, model, init, keys, states]: CarriedKeysWire,
  sourceThread: number,
): Promise<Cell> {
  const core = threadOf(shard)
  const sourceProtocol = protocolOf(core, from[1])
  const loaded = await load(core, shard.address, from, sourceProtocol)
  if (loaded.behavior.checkpoint !== undefined) throw new Error('its keys need checkpoints here')
  const sharedInit = unsealedFrom(init, core, sourceThread) // each start copies it
  const cells = keys.map((key, at) => {
    const cell = newCarriedKey(shard, loaded, model, key)
    cell.init = sharedInit
    restoreState(cell, sourceProtocol, unsealedFrom(states[at], cell, sourceThread))
    core.stateChecks.compareFields(cell)
    return cell
  })
  carriedBy.set(shard, new Set(cells))
  return shard
}
/** Completes the metadata of a key that arrives in a batch. */
function withHeader(cell: Cell, list: readonly unknown[], sourceThread: number): readonly unknown[] {
  const isBare = list.length === BARE_KEY_ITEMS
  if (!isBare && typeof list[0] !== 'string') return list
  const [behavior, shard, as] = threadOf(cell).handoffs.batches.read(sourceThread, list[1], String(list[0]))
  const full = (isBare ? [...list, 0, 0, true] : list) as SnapshotMetadata
  full[0] = behavior
  full[PARENT] = shard
  full[WATCHERS] = [shard, ...(full[WATCHERS] ?? [])]
  full[AS] = as.bound(cell)
  return full
}
/**
 * Returns the source of an arriving actor's behavior. Only the modules may come from the announcement of its protocol,
 * because actors of one protocol may differ in their options.
 */
function sourceOf(core: MovingThread, from: SnapshotMetadata[0], protocol: Protocol): Source {
  if (from !== undefined && !isRemoteBehavior(from)) return from
  const announced = core.handoffs.arrivals.sources.get(protocol)!
  return from === undefined ? announced : withOptionsOf(from[0], announced)
}

function populateCell(
  cell: Cell,
  loaded: LoadedBehavior,
  sourceProtocol: Protocol,
  rest: readonly unknown[],
  state: Packed,
): Cell {
  const [from, , turns, incarnations, timersMade, pinned, init, parent, ...others] = rest as SnapshotMetadata
  const [name, restarts, watchers, children, runtimeState, as, pipes, areRelativesAtSource] = others
  if (areRelativesAtSource) withRelativesAtSource.add(cell)
  cell.loaded = loaded
  cell.parent = parent?.address // set before the state is decoded, as only a child tracks the deferred replies in it
  cell.init = init
  restoreState(cell, sourceProtocol, cell.core.platform.codec.decode(state.bytes, state.start, state.end, cell))
  cell.pinned = pinned
  cell.turns = turns! | 0
  const more = cell.ensureExtra()
  more.endedIncarnations = incarnations!
  more.timerCount = timersMade!
  more.name = name
  if (restarts !== undefined) more.restarts = restarts.map(({ at }) => at)
  for (const { address } of watchers ?? []) more.watchers = withWatcher(more.watchers, address)
  if (children !== undefined) more.remoteChildren = byId(children.map(refExpander()))
  if (runtimeState !== undefined) restoreRuntimeState(cell, runtimeState)
  if (pipes !== undefined) more.pipes = pipesOf(pipes)
  if (as !== undefined) {
    more.as = as
    threadOf(cell).leaseGate.bind(cell)
  }
  if (sourceProtocol.methods.size === 0 && sourceProtocol.version === loaded.protocol.version) dropUnknownCalls(cell)
  checkCalls(cell, sourceProtocol)
  const { stateChecks, upgrades } = threadOf(cell)
  if (isRemoteBehavior(from) || upgrades.isUpgraded(loaded.behavior)) stateChecks.compareFields(cell)
  return cell
}
const byId = (refs: ActorRef[]): Map<ActorId, Address> => new Map(refs.map(({ id, address }) => [id, address]))

/**
 * Sets the cell's state from plain data, and migrates it if this thread has a newer version of the behavior. Throws
 * MoveFailed, or the error from `restore`.
 */
function restoreState(cell: Cell, sourceProtocol: Protocol, plain: unknown): void {
  try {
    restoreStateFromCopy(cell, sourceProtocol, plain)
  } catch (error) {
    if (!(error instanceof UpgradeRefused)) throw error
    throw moveFailure(cell.address, 'upgrade', error.message, error.cause)
  }
}
/** After a rollback (`withoutHandlers`): ends the timers and watches whose handlers only the newer release had. */
function dropUnknownCalls(cell: Cell): void {
  const { extra, loaded, core } = cell
  for (const calls of [extra!.timers, extra!.watching] as (Map<unknown, UserTimer | Watch> | undefined)[]) {
    for (const [key, call] of calls ?? []) {
      if (loaded!.methods[call.method] !== undefined) continue
      call.cancelled = true
      calls!.delete(key)
      const what = `${call instanceof Watch ? 'watch' : 'timer'} for '${core.platform.methods.text(call.method)}'`
      threadOf(cell).stateChecks.warnOnce(
        cell,
        `an actor of '${loaded!.protocol.name}' has lost its ${what}, as the code of this node has no such handler`,
      )
    }
  }
}
/** Throws MoveFailed if a newer version of the behavior lacks a handler that a timer or a watch will call. */
function checkCalls({ address, extra, loaded }: Cell, sourceProtocol: Protocol): void {
  const { methods, protocol } = loaded!
  if (protocol === sourceProtocol) return
  for (const { method } of [...(extra?.timers?.values() ?? []), ...(extra?.watching?.values() ?? [])]) {
    if (methods[method] !== undefined) continue
    const name = protocol.core.platform.methods.text(method)
    const text = `version ${protocol.version} of '${protocol.name}' has no handler '${name}', which a timer or a watch of it calls`
    throw moveFailure(address, 'upgrade', text)
  }
}

/**
 * Upgrades the actor in place to the newest version of its behavior. On failure, returns the error and changes nothing.
 */
export function upgradeInPlace(cell: Cell): TroupeError | undefined {
  const { core, loaded, state } = cell
  try {
    const { bytes, start, end } = whilePacking(cell, 'move', () => packState(cell, moveFailure))
    const plain = core.platform.codec.decode(bytes, start, end, cell)
    cell.loaded = core.behaviors.load(core.upgrades.newest(loaded!.behavior))
    restoreState(cell, loaded!.protocol, plain)
    checkCalls(cell, loaded!.protocol)
    cell.address.learn(cell.loaded.protocol)
    return undefined
  } catch (error) {
    cell.loaded = loaded
    cell.state = state
    takeDormant(cell)
    return core.failures.toTroupeError(error)
  }
}

async function load(
  core: MovingThread,
  address: Address,
  from: SnapshotMetadata[0],
  sourceProtocol: Protocol,
): Promise<LoadedBehavior> {
  try {
    if (!isRemoteBehavior(from)) return await core.upgrades.load(sourceOf(core, from, sourceProtocol), sourceProtocol)
    const take = (): Promise<LoadedBehavior> => core.upgrades.take(sourceOf(core, from, sourceProtocol), sourceProtocol)
    if (!loadedBehaviors.has(from)) loadedBehaviors.set(from, take())
    const loaded = await loadedBehaviors.get(from)!
    return core.upgrades.replaces(loaded) ? await take() : loaded
  } catch (error) {
    throw moveFailure(
      address,
      'behavior',
      `its behavior cannot be loaded on thread ${core.platform.thread}: ${messageOf(error)}`,
      error,
    )
  }
}

/**
 * Restores an actor's timers, watches, published events and pending self-calls. `isOld` is true if the data may be
 * stale.
 */
export function restoreRuntimeState(
  cell: Cell,
  { heard, timers, watching, calls, origin }: RuntimeStateWire,
  isOld = false,
): void {
  const more = cell.ensureExtra()
  more.origin = origin?.at
  if (heard.length > 0) more.lastSequences = new Map(heard)
  if (timers.length > 0) more.timers = new Map(timers.map(data => [data[0], UserTimer.of(cell, data)]))
  const expand = refExpander()
  for (const watch of watching) watch[0] = expand(watch[0])
  if (watching.length > 0) more.watching = new Map(watching.map(data => [data[0].id, Watch.of(cell, data)]))
  for (const call of calls) {
    const [what] = call
    if (what === FEED) {
      threadOf(cell).feeds.take(cell, call[1] as never, isOld)
      const standing = call[1]![2] as StandingWorkData | undefined
      if (standing !== undefined) restoreStandingWork(cell, standing)
    } else if (call.length === 2) cell.notify(cell.core.platform.methods.intern(call[0]), call[1])
    else if (typeof what === 'number') cell.remind(more.timers!.get(what)!)
    else queueEnd(cell, more.watching!.get((what as ActorRef).id)!)
  }
}
