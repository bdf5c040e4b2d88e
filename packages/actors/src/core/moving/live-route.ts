// Binds a Route to a real thread: adds the actor's address, and its cell while the actor is on this thread.
//
// Invariant: `cell` is set while the actor is live here or arriving, and while its old copy is retained after a commit.
import type { Address, ActorLocation } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { type RouteEffect, Route } from './route.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { MovingThread } from './thread.ts'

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
  /** The total length of the frames in `held`. */
  heldBytes = 0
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
  }
  hold(frame: HeldFrame): void {
    this.held.push(frame)
    this.heldBytes += frame.length
  }
  /** Removes and returns the oldest `count` held frames. */
  release(count: number): HeldFrame[] {
    const frames = this.held.splice(0, count)
    for (const frame of frames) this.heldBytes -= frame.length
    return frames
  }
  /** Holds frames ahead of the others. They may be too many for the arguments of `unshift`. */
  holdFirst(frames: readonly HeldFrame[]): void {
    for (const frame of frames.concat(this.release(this.held.length))) this.hold(frame)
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
