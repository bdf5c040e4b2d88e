// Represents a send or receive that waits on another thread for a channel whose home is on this thread.
//
// Invariant: the waiter is identified only by a thread and a ticket. Its outcome is sent to that ticket exactly once.
import * as frame from '../../frames/channel-frame.ts'
import type { Home } from '../home.ts'
import { packError } from '../../errors.ts'
import { discard, type HeldValue, packable } from '../value.ts'
import type { Selection } from '../select/select.ts'
import { type Wait, Waiter } from '../waiter.ts'
import type { ChannelThread } from '../thread.ts'
import { FIRST_REMOTE_THREAD } from '../../platform.ts'
import type { ClaimOutcome } from '../select/claims.ts'

export class RemoteWaiter extends Waiter {
  readonly home: Home
  constructor(home: Home, thread: number, ticket: number, value: HeldValue) {
    super()
    this.home = home
    this.thread = thread
    this.ticket = ticket
    this.value = value
  }
  isWith(other: Waiter): boolean {
    return this.claimAt >= 0 && this.claimAt === other.claimAt && this.thread === other.thread
  }
  get local(): Selection | undefined {
    return undefined
  }
  deliver(value: HeldValue): void {
    const { core, chan } = this.home
    this.home.peers?.served.add(this.thread)
    try {
      this.tell(frame.VALUE, packable(value))
    } catch (error) {
      // A user's codec failed on a value that it had packed earlier.
      chan.dropped('unreadable')
      this.fail(core.failures.unsendable(error, 'channel: value', chan.id, 'send', 'yes'))
    }
  }
  accepted(): void {
    this.tell(frame.TAKEN)
  }
  ended(): void {
    discard(this.home.core, this.value)
    if (this.home.peers !== undefined) this.home.peers.hasSentEnd = true
    this.tell(frame.ENDED)
  }
  removed(): void {
    this.home.peers!.waiters.delete(this)
  }
  fail(error: Error): void {
    discard(this.home.core, this.value)
    this.tell(frame.FAILED, packError(error))
  }
  /** These two concern only a receiver with `prefetch` (loans.ts). */
  refill(): void {}
  stopPrefetch(): void {}
  protected tell(op: number, value?: HeldValue): void {
    const { chan, core } = this.home
    core.channels.sendToPeer(this.thread, chan.key!, op, this.ticket, 0, 0, value)
  }
}

/** The sends and receives of other threads that wait on one channel, by thread and ticket (the wait's id there). */
export class RemoteWaiters {
  readonly #core: ChannelThread
  /** The selects on other nodes that this channel has reserved, or asked to reserve, in order to choose them. */
  readonly onRemoteNodes = new Set<RemoteNodeWaiter>()
  readonly #all = new Map<number, RemoteWaiter>()

  constructor(core: ChannelThread) {
    this.#core = core
  }

  get isEmpty(): boolean {
    return this.#all.size === 0
  }
  add(waiter: RemoteWaiter): void {
    this.#all.set(key(waiter.thread, waiter.ticket), waiter)
  }
  get(thread: number, ticket: number): RemoteWaiter | undefined {
    return this.#all.get(key(thread, ticket))
  }
  delete(waiter: RemoteWaiter): void {
    this.#all.delete(key(waiter.thread, waiter.ticket))
  }

  /** Handles another node's answer to HOLD, the request to reserve a select. `held` is true if it is now reserved. */
  answered(thread: number, ticket: number, held: boolean): void {
    const waiter = this.#all.get(key(thread, ticket)) as RemoteNodeWaiter | undefined
    if (waiter?.asked !== true) return
    if (held) waiter.held()
    else waiter.refused()
  }
  /** Releases the selects on other nodes that were reserved for this channel but not chosen. */
  letGo(): void {
    for (const waiter of this.onRemoteNodes) waiter.letGo()
  }

  /** Removes a waiter whose thread has cancelled the wait. */
  withdraw(thread: number, ticket: number): void {
    const waiter = this.#all.get(key(thread, ticket))
    if (waiter !== undefined) this.drop(waiter) // if it is gone, its result was sent before the cancellation arrived
  }
  /** Removes all waiters of a thread. */
  leave(thread: number): void {
    for (const waiter of [...this.#all.values()]) if (waiter.thread === thread) this.drop(waiter)
  }
  drop(waiter: RemoteWaiter): void {
    this.delete(waiter)
    waiter.queue?.remove(waiter)
    discard(this.#core, waiter.value)
  }
}

function key(thread: number, ticket: number): number {
  return thread * 2 ** 31 + ticket
}

// ── selects of other nodes ───────────────────────────────────────────────────────────────────────────────────
// The claim word (claims.ts) of a select on another node is in that node's memory, so this home cannot change it. The
// home asks the select's thread to hold the select. From then on only this home may choose it.
//
// - free → asked: the home has a match for the select, and sends HOLD.
// - asked → held on HELD. asked → free on BUSY, which means that another home has claimed the select.
// - held → chosen with VALUE, TAKEN, ENDED or FAILED. held → free with LET_GO.
//
// Invariants:
// - Other operations skip an asked or held select as busy. If its match is gone once it is held, it is released.
// - A select that has been skipped for long is not skipped again, or waiters that need no HOLD would take every match.
// - Of two selects that match each other, the earlier in the global order is held first, and stays held while the other
//   is busy. The later one is released.
// - A home that leaves its node takes these states with it. Otherwise it does not move while it has such a select.
/**
 * The delay before a channel asks again to reserve a select on another node that was busy or released. It exceeds the
 * retry delay of other channels (home.ts), so that they get a chance to claim the select.
 */
const HOLD_RETRY_DELAY_MS = 2.5
/** How long later waiters may overtake a select on another node, and how long they then wait for its answer at most. */
const MAX_OVERTAKING_MS = 100
const MAX_HOLD_UP_MS = 250

export type HoldState = 'free' | 'asked' | 'held'

export class RemoteNodeWaiter extends RemoteWaiter {
  hold: HoldState = 'free'
  /** True if this channel keeps its lock on a remote select while it waits to lock the select that it pairs with. */
  #kept = false
  /** The earliest time at which this channel may again ask another node to lock a waiting select for it. */
  #notBefore = 0
  #overtakenSince: number | undefined = undefined
  /** Set while the select holds up its queue: cancels the timer that ends this. */
  #cancelHoldUp: (() => void) | undefined = undefined

  override get needsHold(): boolean {
    return true
  }
  override get asked(): boolean {
    return this.hold === 'asked'
  }
  override get holdsUpQueue(): boolean {
    return this.#cancelHoldUp !== undefined
  }
  override claim(): ClaimOutcome {
    if (this.hold === 'held') return 'won'
    const { core, overflow } = this.home
    const now = core.platform.now()
    if (this.hold === 'free' && now >= this.#notBefore) {
      if (now - (this.#overtakenSince ??= now) >= MAX_OVERTAKING_MS && overflow === 'wait')
        this.#cancelHoldUp = core.later(MAX_HOLD_UP_MS, () => this.#endHoldUp())
      this.hold = 'asked'
      this.home.peers!.waiters.onRemoteNodes.add(this)
      this.tell(frame.HOLD)
    }
    return 'busy'
  }
  #endHoldUp(): void {
    if (this.#cancelHoldUp === undefined) return
    this.#cancelHoldUp()
    this.#cancelHoldUp = this.#overtakenSince = undefined
    this.home.scheduleRetry()
  }
  override keep(): void {
    this.#kept = true
  }
  override removed(): void {
    super.removed()
    this.#endHoldUp()
    const { onRemoteNodes } = this.home.peers!.waiters
    // A remote select may still be locked only to be paired with this removed one. The retry unlocks it.
    if (onRemoteNodes.delete(this) && onRemoteNodes.size > 0) this.home.scheduleRetry()
  }
  held(): void {
    this.hold = 'held'
    this.#endHoldUp()
    this.home.settle()
  }
  /** Handles the BUSY answer to a reservation request: another channel has claimed the select, so retry later. */
  refused(): void {
    this.#free()
    this.home.scheduleRetry(false)
  }
  /**
   * Unlocks a select on another node that this channel locked but did not complete, unless the channel still waits to
   * lock the select that it pairs with.
   */
  letGo(): void {
    const kept = this.#kept
    this.#kept = false
    if (kept || this.hold !== 'held') return
    this.#free()
    this.tell(frame.LET_GO)
  }
  #free(): void {
    this.#endHoldUp()
    this.hold = 'free'
    this.#notBefore = this.home.core.platform.now() + HOLD_RETRY_DELAY_MS
    this.home.peers!.waiters.onRemoteNodes.delete(this)
  }
}

/**
 * Creates the waiter for an operation of another thread. A select on another node gets a RemoteNodeWaiter, because its
 * claim word is not in this process's memory. So does a local one that has come through another node.
 */
export function waiterOf(
  home: Home,
  thread: number,
  ticket: number,
  value: HeldValue,
  claimAt: number,
  claimWord: number,
  hold: HoldState = 'free',
): RemoteWaiter {
  const isLocal = thread < FIRST_REMOTE_THREAD && claimWord !== frame.UNTRUSTED_CLAIM
  if (claimAt < 0 || isLocal)
    return Object.assign(new RemoteWaiter(home, thread, ticket, value), { claimAt, claimWord })
  const waiter = Object.assign(new RemoteNodeWaiter(home, thread, ticket, value), { claimAt, claimWord, hold })
  if (hold !== 'free') home.peers!.waiters.onRemoteNodes.add(waiter)
  return waiter
}

/**
 * Handles another node's request to reserve (HOLD) or release (LET_GO) a select on this thread. A completed select
 * sends no answer, as it has withdrawn its waits.
 */
export function handleHoldRequest(wait: Wait | undefined, toHold: boolean): void {
  if (!toHold) return wait?.letGo()
  const outcome = wait?.selection?.hold(wait)
  if (outcome === 'won' || outcome === 'busy')
    wait!.chan.proxy?.answer(outcome === 'won' ? frame.HELD : frame.BUSY, wait!.ticket)
}
