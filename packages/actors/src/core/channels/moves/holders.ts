// Records which actors and goroutines of this thread hold the ends of a channel. A thread stays registered with a home
// until its ends are garbage collected, so the registration does not show whether any code still uses them (sides.ts).
//
// Invariants:
// - Only the threads of a cluster keep these records, and a record keeps no actor alive.
// - An end counts as in use wherever Troupe cannot see that it was dropped.
import { ActorRef } from '../../actors/ref.ts'
import { body } from '../../behaviors/definition.ts'
import type { Cell } from '../../turns/cell.ts'
import { hasWorkUnderWay } from '../../turns/work/under-way.ts'
import { objectsIn } from '../../values/objects-in.ts'
import { RECEIVES, SENDS } from '../way.ts'

/** The key of the method by which an end names its channel. */
export const channelOfEnd: unique symbol = Symbol('channel')

type ChannelSet = Pick<WeakSet<object>, 'has'>
const ALL_CHANNELS: ChannelSet = { has: () => true }

interface Holder {
  readonly cell: WeakRef<Cell>
  /** The channels that the actor was using when the end of its node stopped it, or cut its work. */
  cut?: ChannelSet
  /** The channels in the actor's state after `turns` turns. A leave may ask about thousands of them. */
  searched?: { readonly turns: number; readonly channels: ChannelSet }
}
const holderOf = new WeakMap<Cell, Holder>()

export class Holders {
  /** The sides that actors other than goroutines have ever held. */
  ofActors = 0
  readonly #sides = new Map<Holder, number>()
  #pruneAtSize = 8
  #unownedSenders = 0
  #unownedReceivers = 0
  #hasSentOutsideTurn = false

  /** The sides of code whose end Troupe cannot see: the program, and the callbacks that an actor has set up. */
  get untracked(): number {
    return (
      (this.#unownedSenders > 0 || this.#hasSentOutsideTurn ? SENDS : 0) | (this.#unownedReceivers > 0 ? RECEIVES : 0)
    )
  }
  countUnowned(sides: number, change: 1 | -1): void {
    if ((sides & SENDS) !== 0) this.#unownedSenders += change
    if ((sides & RECEIVES) !== 0) this.#unownedReceivers += change
  }
  add(cell: Cell | undefined, sides: number): void {
    if (cell === undefined) return this.countUnowned(sides, 1)
    if (cell.extra?.run === undefined && cell.loaded?.behavior[body] === undefined) this.ofActors |= sides
    let holder = holderOf.get(cell)
    if (holder === undefined) holderOf.set(cell, (holder = { cell: new WeakRef(cell) }))
    if (this.#sides.set(holder, sides | (this.#sides.get(holder) ?? 0)).size < this.#pruneAtSize) return
    for (const other of this.#sides.keys()) if (!isRunning(other) && !other.cut) this.#sides.delete(other)
    this.#pruneAtSize = 2 * this.#sides.size
  }
  noteSendOutsideTurn(cell: Cell): void {
    if (!cell.extra?.concurrentTurns?.size && !hasWorkUnderWay(cell)) this.#hasSentOutsideTurn = true
  }

  /** The sides that any running code has been given. */
  held(): number {
    return this.untracked | this.#sidesOf(isRunning)
  }
  /** Like `held`, without the ends that idle actors have not kept. */
  inUse(chan: object): number {
    return this.untracked | this.#sidesOf(holder => isRunning(holder) && channelsInUse(holder).has(chan))
  }
  /** Once the node's actors have stopped: the sides of those that had not finished with the channel. */
  cut(chan: object): number {
    return this.#sidesOf(holder => holder.cut?.has(chan) ?? isRunning(holder))
  }
  #sidesOf(counts: (holder: Holder) => boolean): number {
    return this.#sides.entries().reduce((all, [holder, sides]) => (counts(holder) ? all | sides : all), 0)
  }
}

/** Call this when a node that leaves or closes begins to stop an actor, or has cut its work. */
export function noteCutHolder(cell: Cell, why: 'stopped' | 'faulted' | 'cut'): void {
  const holder = holderOf.get(cell)
  const { isRetired, isStopping, isStoppingAll } = cell.core.phase
  // While a node drains, a stop is the program's own doing, except that hosts stop their keys.
  const isByNode = why === 'cut' || isRetired || isStopping || cell.extra?.as !== undefined
  const hasReturned = cell.extra?.run?.hasEndedByItself === true && why === 'stopped' && !isStoppingAll
  // The proxy of a group only passes ends on.
  if (holder !== undefined && isByNode && !hasReturned && cell.extra?.group === undefined)
    holder.cut ??= why === 'cut' ? ALL_CHANNELS : channelsInUse(holder)
}

function isRunning(holder: Holder): boolean {
  const cell = holder.cell.deref()
  return cell !== undefined && cell.status !== 'stopped' && (cell.status !== 'moved' || hasWorkUnderWay(cell))
}

export const holdsNoEnd = (instance: object): boolean =>
  instance instanceof ActorRef || instance instanceof Date || ArrayBuffer.isView(instance)

/** An idle actor uses the channels in its state and its timers. A busy one may have any in its variables or messages. */
function channelsInUse(holder: Holder): ChannelSet {
  const cell = holder.cell.deref()!
  const { extra, turns } = cell
  const hasTurns = cell.turn ?? (cell.mailbox?.count || extra?.systemQueue?.count || extra?.concurrentTurns?.size)
  const hasOtherWork = extra?.run ?? (extra?.remoteChildren?.size || hasWorkUnderWay(cell))
  if (cell.status !== 'running' || hasTurns || hasOtherWork) return ALL_CHANNELS
  if (holder.searched?.turns === turns) return holder.searched.channels
  const found = new WeakSet<object>()
  let channels: ChannelSet = found
  objectsIn([cell.state, Array.from(extra?.timers?.values() ?? [], timer => timer.data()[2])], instance => {
    if (channelOfEnd in instance) found.add((instance[channelOfEnd] as () => object)())
    // The private fields of a class may hold an end.
    else if (!holdsNoEnd(instance)) channels = ALL_CHANNELS
  })
  holder.searched = { turns, channels }
  return channels
}
