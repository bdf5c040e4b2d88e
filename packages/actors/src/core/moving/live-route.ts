// Binds a Route to a real thread: adds the actor's address, and its cell while the actor is on this thread.
//
// Invariant: `cell` is set while the actor is live here or arriving, and while its old copy is retained after a commit.
import type { Address, ActorLocation } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { type RouteEffect, Route } from './route.ts'
import { ASK, DEADLINE, FIRST_SENDER, type HeldFrame, kindIn, wordsOf } from '../frames/frame.ts'
import { FrameQueue } from '../frames/frame-queue.ts'
import type { FenceKind } from '../frames/move-frame.ts'
import type { MovingThread } from './thread.ts'

/** How many forwarded asks a route to a moved actor remembers. Older ones have long since arrived. */
const MAX_FORWARDED_ASKS = 65_536

/** Returns this thread's route for an actor that has moved. Routes creates the route and stores it on the address. */
export function routeOf({ route }: Address): LiveRoute | undefined {
  return route as LiveRoute | undefined
}

export class LiveRoute extends Route<HeldFrame> implements ActorLocation {
  readonly address: Address
  /** The actor's cell, while the actor is live on this thread or arriving. */
  cell: Cell | undefined = undefined
  /**
   * The id of the barrier (an ordering marker) that this thread sent behind all frames that it forwarded to the actor,
   * or 0. The answer to the barrier proves their delivery.
   */
  barrierTicket = 0
  /** All messages that the route holds back while its actor moves. `held` has the oldest of them. */
  readonly frames: FrameQueue
  /**
   * The headers of asks without a deadline that were forwarded to the next hop for other threads, and may not have
   * arrived. If that hop is lost, only this thread knows that these asks must fail.
   */
  forwardedAsks: Int32Array[] = []
  /** The fence that was unanswered at the last sweep, and the number of sweeps since the first that found it. */
  #sweptFence = 0
  #sweepsUnanswered = 0
  /** The cell that accepts frames: the live actor, or its arriving copy. */
  get receivingCell(): Cell | undefined {
    return this.phase === 'arriving' || this.resident ? this.cell : undefined
  }
  constructor(self: number, address: Address, emit: (effect: RouteEffect, of: Route<HeldFrame>) => void) {
    super(self, address.core.peers.lastReplacement(address.home), emit)
    this.address = address
    this.frames = new FrameQueue(address.core.platform.budget, this.held)
  }
  get heldBytes(): number {
    return this.frames.bytes
  }
  /** Called before a message is forwarded to the route's next hop. Remembers asks that would be lost with that hop. */
  rememberIfForwardedAsk(frame: HeldFrame): void {
    const words = wordsOf(frame)
    if (kindIn(words[1]!) !== ASK || (words[1]! & (DEADLINE << 8)) !== 0 || words[FIRST_SENDER] === this.self) return
    if (this.forwardedAsks.push(words.slice(0, FIRST_SENDER + 1)) > 2 * MAX_FORWARDED_ASKS)
      this.forwardedAsks.splice(0, MAX_FORWARDED_ASKS)
  }
  override answered(ticket: number, kind: FenceKind, location: number, epoch: number): void {
    if (ticket === this.fence) this.forwardedAsks = []
    super.answered(ticket, kind, location, epoch)
  }
  /** Holds these frames back, ahead of those that the route already holds. */
  prependHeldFrames(first: readonly HeldFrame[]): void {
    const { frames } = this
    const { count } = frames
    for (const frame of first) frames.push(frame)
    for (const frame of frames.drain(count)) frames.push(frame)
  }
  /**
   * Also resends an unanswered fence, at doubling intervals. Resending it once after a loss is not enough: a thread
   * that learns of the loss later may forward that copy to the lost thread too.
   */
  override sweep(): boolean {
    this.#sweepsUnanswered = this.fence !== 0 && this.fence === this.#sweptFence ? this.#sweepsUnanswered + 1 : 0
    this.#sweptFence = this.fence
    if (this.#core().peers.someLost && Number.isInteger(Math.log2(this.#sweepsUnanswered))) this.resendFence()
    return super.sweep()
  }
  #core(): MovingThread {
    return this.address.core as MovingThread
  }
  protected override isLost(thread: number): boolean {
    const core = this.#core()
    return core.peers.someLost && core.peers.hasLost(thread)
  }
  protected override isRetiring(thread: number, isConfirmed: boolean): boolean {
    const { retirements } = this.#core()
    return retirements.has(thread) || (!isConfirmed && retirements.isStrange(thread))
  }
  protected override takesOver(thread: number): boolean {
    return this.#core().retirements.inherits(thread)
  }
  protected override awaitsReplacement(thread: number): boolean {
    const { peers } = this.#core()
    return peers.awaitsReplacement(peers.lastReplacement(thread))
  }
  protected override replacementOf(thread: number): number {
    return this.#core().peers.lastReplacement(thread)
  }
}
