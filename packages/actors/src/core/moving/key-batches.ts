// Moves the keys of a shard in batches (README.md). Each key takes the steps of a single move, so order, timers, hooks
// and failures are the same. A batch shares what is expensive: the request, the round trips and most of the metadata.
//
// Invariants:
// - A header precedes the offers that refer to it, as both are system frames. An offer with another number is refused.
// - While MAX_BYTES_IN_FLIGHT are on their way to a thread, further shards and keys for it wait, and keep answering.
import type { Address } from '../actors/address.ts'
import { RoutedRef } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'
import { type RemoteBehavior, toRemoteBehavior } from '../behaviors/by-name.ts'
import { source } from '../behaviors/definition.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { traitsOf } from '../behaviors/traits.ts'
import { type PackedActor, ticketAfter } from '../frames/move-frame.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import type { MoveRequest } from '../turns/extra.ts'
import type { LiveRoute } from './live-route.ts'
import { type MovingThread, threadOf } from './thread.ts'

const MAX_BYTES_IN_FLIGHT = 4 * 1024 * 1024
/** A key in its `stopping` hook counts as much as the one before it, but at most this, so that 64 hooks can overlap. */
const MAX_ESTIMATE_BYTES = MAX_BYTES_IN_FLIGHT / 64
/** What a shard counts for each of its keys. Restoring them takes time, in which the shards behind it are paused. */
const BYTES_PER_LISTED_KEY = 1024

/** What the keys of a batch have in common. `model` is the keyed ref of any of them. */
export type BatchHeader = [number: number, behavior: RemoteBehavior, shard: ActorRef, model: RoutedRef]

/** A shard is a router that takes its table of keys along when it moves. */
function isShard(protocol: Protocol): boolean {
  const traits = traitsOf(protocol)
  return traits?.router === true && traits.savedKeys !== undefined
}
export function isShardedKey({ extra, parent }: Cell): boolean {
  return extra?.as !== undefined && parent !== undefined && isShard(parent.protocol)
}
/** Where shards have gone from this node. The route to a shard may be swept before its last key follows. */
const departedShards = new WeakMap<Address, number>()

export function noteLeftNode(address: Address, to: number): void {
  if (isShard(address.protocol)) departedShards.set(address, to)
}
/** Returns the thread on which a key's shard is known to be live, or undefined for any other actor. */
export function shardThreadOf(cell: Cell): number | undefined {
  if (!isShardedKey(cell)) return undefined
  const { routes, platform } = threadOf(cell)
  const shard = routes.of(cell.parent!)
  // The route retains the shard's cell while its move may be undone.
  if ((shard.cell ?? shard.route?.cell) !== undefined) return platform.thread
  const isLocated = shard.route !== undefined && shard.route.epoch > 0
  return (isLocated ? undefined : departedShards.get(cell.parent!)) ?? routes.threadIdOf(shard)
}

/** The shards and keys that are on their way to one thread. */
class Window {
  readonly sizes = new Map<MoveRequest, number>()
  readonly waiting = new Set<Cell>()
  bytes = 0
  estimate = MAX_ESTIMATE_BYTES
  /** The key for which the last header was sent, and the number of that header. */
  model: Cell | undefined = undefined
  header = 0

  resize(request: MoveRequest, bytes: number): void {
    this.bytes += bytes - (this.sizes.get(request) ?? 0)
    this.sizes.set(request, bytes)
  }
}

export class KeyBatches {
  readonly #core: MovingThread
  readonly #windows = new Map<number, Window>()
  /** By source thread: its last header. */
  readonly headers = new Map<number, BatchHeader>()
  #lastHeader = 0
  /** By thread that is being flushed: the keys that have arrived since, and that this thread has reached through it. */
  readonly #unsettled = new Map<number, [route: LiveRoute, epoch: number][]>()

  constructor(core: MovingThread) {
    this.#core = core
  }

  /** True if the actor may begin to leave. Otherwise its move is tried again when there is room. */
  tryAdmit(cell: Cell, request: MoveRequest): boolean {
    if (!isShardedKey(cell) && !isShard(cell.address.protocol)) return true
    let window = this.#windows.get(request.to)
    if (window === undefined) this.#windows.set(request.to, (window = new Window()))
    const hasRoom = window.sizes.has(request) || window.bytes < MAX_BYTES_IN_FLIGHT
    if (hasRoom) window.resize(request, window.estimate)
    else window.waiting.add(cell)
    return hasRoom
  }
  /** Returns the number of the header for a key's offer, and sends it if it is new. Undefined: the offer has none. */
  announce(cell: Cell, { to, isLastResort }: MoveRequest): number | undefined {
    const window = this.#windows.get(to)
    if (window === undefined || isLastResort || to < FIRST_REMOTE_THREAD || !isShardedKey(cell)) return undefined
    const [loaded, shard, { as, watchers }] = [cell.loaded!, cell.parent!, cell.extra!]
    const [watcher] = watchers?.values() ?? []
    if (watcher?.equals(shard) !== true) return undefined
    const { model } = window
    if (model?.loaded === loaded && model.parent!.equals(shard) && model.extra!.as!.protocol === as!.protocol)
      return window.header
    const number = (this.#lastHeader = ticketAfter(this.#lastHeader))
    const behavior = toRemoteBehavior(loaded.behavior[source], loaded.protocol)
    this.#core.calls.send(to, 'keyBatch', [number, behavior, new ActorRef(shard, undefined), as!] satisfies BatchHeader)
    window.model = cell
    return (window.header = number)
  }
  /** Replaces the estimate of an admitted actor's size. */
  onPacked({ extra }: Cell, request: MoveRequest, { state, sealed }: PackedActor): void {
    const window = this.#windows.get(request.to)
    if (window?.sizes.has(request) !== true) return
    const bytes = state.end - state.start + (sealed?.length ?? 0)
    window.resize(request, bytes + (extra!.watching?.size ?? 0) * BYTES_PER_LISTED_KEY)
    window.estimate = Math.min(bytes, MAX_ESTIMATE_BYTES)
  }
  /** Frees the room of a move that has succeeded or failed. */
  release(request: MoveRequest): void {
    const window = this.#windows.get(request.to)
    if (window?.sizes.has(request) !== true) return
    window.resize(request, 0)
    window.sizes.delete(request)
    if (window.sizes.size === 0) this.#windows.delete(request.to)
    if (window.bytes >= MAX_BYTES_IN_FLIGHT) return
    for (const cell of window.waiting)
      if (window.waiting.delete(cell)) this.#core.handoffs.departures.tryStartMove(cell)
  }

  /** On the target: returns what the header with this number says of a key. */
  read(from: number, number: unknown, key: string): [behavior: RemoteBehavior, shard: ActorRef, as: RoutedRef] {
    const header = this.headers.get(from)
    if (header === undefined || header[0] !== number) throw new Error('the header of its batch could not be read')
    const [, behavior, shard, { group, protocol }] = header
    return [behavior, shard, new RoutedRef(group, protocol, key, undefined)]
  }
  /** Lets the shard deliver straight to a key that has arrived. One flush of the old route replaces a fence for each key. */
  settle(route: LiveRoute): void {
    if (route.clean || route.fence !== 0 || this.#core.peers.hasLost(route.via)) return
    if (this.#unsettled.get(route.via)?.push([route, route.epoch]) !== undefined) return
    this.#unsettled.set(route.via, [[route, route.epoch]])
    this.#flush(route.via)
  }
  #flush(thread: number): void {
    const { handoffs, peers, routes } = this.#core
    const arrived = this.#unsettled.get(thread)!.splice(0)
    if (arrived.length === 0 || peers.hasLost(thread)) return void this.#unsettled.delete(thread)
    handoffs.senders.rounds.flush(thread, () => {
      for (const [route, epoch] of arrived) {
        if (route.address.route !== route || route.epoch !== epoch) continue // it has stopped, or moved again
        route.flushed(thread)
        routes.settled(route)
      }
      this.#flush(thread)
    })
  }
}
