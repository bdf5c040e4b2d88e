// The pure state machine of the move protocol: one thread's view of one moving actor. All frames that the thread sends
// or forwards to the actor form its *stream*. A stream is *clean* when all of it is known to have been delivered.
//
// Invariants:
// - At most one thread is in phase `here` or `leaving`, or has committed a move that is not yet confirmed.
// - The epoch counts an actor's moves. A thread believes the highest epoch that it has seen.
// - The mailbox is sent before the commit. A clean stream may have been delivered into that mailbox, and its later
//   frames must not overtake it on a direct route.
// - A stream changes its next hop only while it is clean, so it stays FIFO across moves.
import { type FenceKind, ticketAfter } from '../frames/move-frame.ts'

// ── the states ───────────────────────────────────────────────────────────────────────────────────────────────
//
// In a move, the source offers a serialized actor and keeps filling its mailbox. The target prepares a copy. The source
// sends the mailbox and then the commit, which alone makes the copy live. Once that is confirmed, the source forwards
// all frames for the actor. README.md has the glossary, the table of messages, and the state diagram.
/**
 * The state of an actor on one thread.
 * - away: the actor is on another thread.
 * - arriving: its copy is here, but not live.
 * - here: the actor is live here.
 * - leaving: the actor is live here, but starts no turn until the target answers the offer.
 * - given: the move is committed. The local copy is retained until the target confirms.
 */
export type RoutePhase = 'away' | 'arriving' | 'here' | 'leaving' | 'given'

export type RouteStep =
  | 'offered'
  | 'committed'
  | 'cancelled'
  | 'offer'
  | 'commit'
  | 'rollBack'
  | 'heard'
  | 'returned'
  | 'superseded'

/** The transition table of the phases. A step that is not listed is a protocol error. */
export const steps: Readonly<Record<RoutePhase, Partial<Record<RouteStep, RoutePhase>>>> = {
  away: { offered: 'arriving' },
  arriving: { committed: 'here', cancelled: 'away' },
  here: { offer: 'leaving', superseded: 'away' },
  leaving: { commit: 'given', rollBack: 'here', superseded: 'away' },
  given: { heard: 'away', returned: 'here' },
}

/** An action that a route requests from its thread. The thread performs effects in the order of their emission. */
export type RouteEffect =
  /**
   * Send a fence (an ordering marker) to thread `to`, behind all frames sent that way for the actor. The answer to the
   * fence proves their delivery.
   */
  | { do: 'fence'; to: number; stamp: number; kind: FenceKind; ticket: number }
  /** Send the actor's location and epoch (move count) to a thread that may not know them. */
  | { do: 'tell'; to: number; place: number; epoch: number }
  /**
   * Sent by the origin (the spawning thread): notify the actor's thread that the origin now sends frames there
   * directly.
   */
  | { do: 'known'; to: number; epoch: number }
  /** Ask the replacement of the actor's lost thread where the actor is. */
  | { do: 'ask'; to: number; epoch: number }
  /** Send the frames that the route has held back, now that their next hop is known. */
  | { do: 'flush' }
  /** Delete the route, which is not needed any more. */
  | { do: 'forget' }
  | { do: 'drop' }

// ── one actor ────────────────────────────────────────────────────────────────────────────────────────────────
// How a stream stays in order:
// - A fence is sent along the old route, and new frames are held until the fence is answered.
// - Each frame carries the epoch by which its last sender chose the route (`stamp`). A frame stamped with the current
//   epoch is delivered at once. A frame with an older stamp joins the receiving thread's stream, as its predecessors
//   may have. Waits therefore lead only from lower to higher epochs, and never form a cycle.
// - A route with a clean stream may be deleted. The stream then restarts through the origin, which knows the location.
// - Frames sent through a lost thread have been returned or lost before the route learns of the loss. The stream is
//   then clean, and waits only for the replacement. Without a replacement, the stream ends only when the origin reports
//   that the actor has stopped: the actor may have moved on, and notified only its origin.

/**
 * Routing results that are not thread ids. HOLD: the frame must wait, as earlier frames to the moved actor may still be
 * in transit. NOWHERE: the actor has stopped.
 */
export const HOLD = -1
export const NOWHERE = -2

export class Route<Held = unknown> {
  readonly self: number
  /** The thread that always knows the actor's location: the thread that spawned it, or that thread's replacement. */
  origin: number
  phase: RoutePhase = 'away'
  /**
   * The actor's highest known epoch (move count). The next field is its thread in that epoch, which may have been lost
   * since.
   */
  epoch: number
  threadId: number
  /**
   * True if the actor is known to have moved, but not where to. Frames then go to the thread that spawned it, which
   * tracks its location.
   */
  guessed = false
  /**
   * The thread to which this thread sends the actor's frames (itself while the actor is here). `stamp` is the actor's
   * move count when that hop was chosen.
   */
  via: number
  stamp: number
  /**
   * True if all frames sent to the next hop (`via`) are known to have reached the actor, so that changing the hop
   * cannot reorder them.
   */
  clean: boolean
  fence = 0 // the id of the unanswered ordering marker, or 0
  readonly held: Held[] = []
  /** True if this thread has forwarded other threads' frames to the actor, and their delivery is not confirmed yet. */
  hasForwarded = false
  /** The lost thread on the way to the actor, or -1. While set, frames are held until a new next hop is known. */
  blockedByLossOf = -1
  /** True if the actor's move was committed to a node that is now unreachable, so asks for the actor fail at once. */
  doubted = false
  used = false // true if a frame was routed since the last sweep for unused routes
  /**
   * True if this thread replaced the one that spawned the actor, and has yet to check that the actor is alive. The old
   * thread may have received the only notice that the actor stopped.
   */
  needsLivenessCheck = false
  /**
   * The epoch (move count) at which the actor last answered this route's fence, which confirmed its location; or -1.
   */
  confirmedEpoch = -1
  /**
   * The threads that are notified of each move of the actor. A thread subscribes by sending the actor a fence (an
   * ordering marker). The list moves with the actor.
   */
  subscribers: number[] = []
  fences = 0
  /**
   * The epoch (move count) that the arriving actor will have here. Frames stamped with this epoch go into its mailbox.
   */
  arrivingEpoch = 0
  /**
   * The actor's latest move, by move count, that its spawning thread is known to route by. This route is kept until
   * that thread has caught up with the current move.
   */
  originEpoch = 0
  /** By thread: the epoch of the last location update sent to it, so that no update is sent twice. */
  readonly notifiedEpochs = new Map<number, number>()
  readonly #emit: (effect: RouteEffect, of: Route<Held>) => void

  /**
   * Creates the routing state for an actor whose location this thread does not know. Any earlier frames went through
   * `origin`, the thread that spawned the actor.
   */
  constructor(self: number, origin: number, emit: (effect: RouteEffect, of: Route<Held>) => void) {
    this.self = self
    this.origin = origin
    this.#emit = emit
    this.threadId = this.via = origin
    this.epoch = this.stamp = 0
    this.clean = self === origin
  }

  get resident(): boolean {
    return this.phase === 'here' || this.phase === 'leaving'
  }
  /**
   * True if the thread that spawned the actor is lost and has no replacement, or none yet, so no thread is sure to know
   * the actor's location.
   */
  get isOrphan(): boolean {
    return this.origin < 0 || this.awaitsReplacement(this.origin)
  }
  /**
   * For an actor that has moved here: true once no frame that this thread sent to its old location is still on the way
   * back. Only then can the actor move again.
   */
  get settled(): boolean {
    return this.via === this.self && this.fence === 0
  }
  /** The thread to which the actor's frames should go. While that thread is lost, frames wait for a location update. */
  get target(): number {
    return this.resident ? this.self : this.threadId
  }
  // A route asks a lost thread's replacement for the actor's location instead of sending frames through it. Frames
  // could
  // deadlock, as each thread may hold them until the other's are delivered; a query waits for nothing.
  /**
   * True if the actor's last known thread is lost and another thread has replaced it, so the location must be queried.
   */
  get needsLookup(): boolean {
    const { self, origin, threadId } = this
    return !this.resident && self !== origin && ![threadId, self].includes(this.replacementOf(threadId))
  }
  /**
   * For an actor that has moved here, switches to local delivery. If frames sent to its old location may be in transit,
   * first sends a fence (an ordering marker) behind them.
   */
  settle(): void {
    if (!this.resident || this.fence !== 0 || this.via === this.self || this.blockedByLossOf >= 0) return
    if (this.clean) this.#switchTo(this.self)
    else this.#sendFence('way')
  }

  /**
   * For an actor that has moved here: handles the end of a flush of `thread` that began after its arrival. Any frame
   * sent since would have caused a fence.
   */
  flushed(thread: number): void {
    if (!this.resident || this.via !== thread || this.fence !== 0 || this.blockedByLossOf >= 0) return
    this.clean = true
    this.settle()
  }

  #step(step: RouteStep): void {
    const next = steps[this.phase][step]
    if (next === undefined) throw new Error(`handoff: ${step} while ${this.phase}`)
    this.phase = next
  }

  // ── the stream ──────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Returns the next hop for a frame that this thread sends to the actor: another thread, this thread (deliver it
   * locally), or HOLD (buffer it for now).
   */
  send(): number {
    // An unconfirmed move may be undone, and only its mailbox can be taken back.
    if (this.fence !== 0 || this.blockedByLossOf >= 0 || this.phase === 'given') return HOLD
    const to = this.target
    // The actor's location is unknown: its thread is lost, or this thread replaces a lost one that the actor was only
    // about to move to.
    if (this.isLost(to) || (to === this.self && !this.resident)) {
      this.blockedByLossOf = to
      this.ask()
      return HOLD
    }
    const retires = to !== this.self && this.isRetiring(to, this.confirmedEpoch === this.epoch)
    if (retires || this.via !== to || this.stamp !== this.epoch) {
      // Send an ordering marker along the old hop first. Its answer proves delivery of the earlier frames, and gives
      // the actor's location if its thread is shutting down.
      if (!this.clean || retires) {
        this.#sendFence('way')
        return HOLD
      }
      this.#switchTo(to)
    }
    this.clean = to === this.self
    this.used = true
    return to
  }

  /**
   * Returns the next hop for a frame received from thread `from`, which routed it by the actor's move count `stamp`.
   * HOLD: buffer the frame. NOWHERE: the actor has stopped.
   */
  forward(stamp: number, from: number): number {
    // A frame that comes back from the actor's thread to its spawning thread (`origin`) shows that the actor has
    // stopped, and that the notice was lost with an earlier origin.
    const cameBack = this.self === this.origin && this.phase === 'away' && from === this.threadId
    if (cameBack && stamp === this.epoch) return NOWHERE
    // Once an actor's spawning thread is lost for good, routes are kept until the actor stops. So a frame routed by a
    // later move than this route knows means that it has stopped.
    if (this.origin < 0 && this.phase === 'away' && stamp > this.epoch) return NOWHERE
    if (this.resident ? stamp >= this.epoch : this.phase === 'arriving' && stamp === this.arrivingEpoch)
      return this.self
    if (!this.resident && stamp < this.epoch) this.#notifyLocation(from)
    else if (stamp > this.epoch) this.outdated(stamp)
    const to = this.send()
    if (to !== this.self) this.hasForwarded = true
    return to
  }

  #switchTo(to: number): void {
    const first = this.stamp !== this.epoch
    this.via = to
    this.stamp = this.epoch
    this.hasForwarded = false
    if (first && this.self === this.origin && to !== this.self) this.#emit({ do: 'known', to, epoch: this.stamp }, this)
  }
  #sendFence(kind: FenceKind): void {
    this.fence = this.fences = ticketAfter(this.fences)
    this.#emit({ do: 'fence', to: this.via, stamp: this.stamp, kind, ticket: this.fence }, this)
  }
  #notifyLocation(to: number): void {
    // `to` is negative if the actor's spawning thread is lost for good. An unconfirmed move may fail, so it is not
    // announced.
    if (to < 0 || to === this.self || this.phase === 'given' || this.notifiedEpochs.get(to) === this.epoch) return
    this.notifiedEpochs.set(to, this.epoch)
    this.#emit({ do: 'tell', to, place: this.threadId, epoch: this.epoch }, this)
  }

  /**
   * Handles a fence (an ordering marker) from thread `from` that has reached the actor, and returns the kind of the
   * answer: `way` subscribes `from` to the actor's moves, `end` unsubscribes it. `end` is answered as `way` while the
   * actor's spawning thread still routes to an older location. Otherwise frames could loop between the two. The same
   * holds while this thread does, as it may replace the spawning thread at any time.
   */
  answerFence(kind: FenceKind, from: number): FenceKind {
    if (kind === 'mark' || from === this.self) return kind
    if (kind === 'end' && (this.isOrphan || !this.#originFollows || !this.settled)) return 'way'
    if (kind === 'end') this.#unsubscribe(from)
    // The actor's spawning thread is notified of each move anyway, and would never unsubscribe.
    else if (from !== this.origin && !this.isLost(from) && !this.subscribers.includes(from)) this.subscribers.push(from)
    return kind
  }
  #unsubscribe(thread: number): void {
    const at = this.subscribers.indexOf(thread)
    if (at >= 0) this.subscribers.splice(at, 1)
  }
  /** Records that the actor's spawning thread now sends frames to where the actor is after move number `epoch`. */
  recordOriginEpoch(epoch: number): void {
    if (epoch > this.originEpoch) this.originEpoch = epoch
  }
  get #originFollows(): boolean {
    return (this.self === this.origin ? this.stamp : this.originEpoch) >= this.epoch
  }

  /**
   * Handles the answer to this route's fence (an ordering marker): all earlier frames have reached the actor, which is
   * on thread `location` after `epoch` moves.
   */
  answered(ticket: number, kind: FenceKind, location: number, epoch: number): void {
    if (ticket !== this.fence) return
    this.fence = 0
    this.clean = true
    this.hasForwarded = false
    this.#recordLocation(location, epoch)
    this.confirmedEpoch = this.epoch
    if (!this.isLost(this.target)) this.blockedByLossOf = -1
    else if (this.phase === 'away') this.blockedByLossOf = this.threadId
    const hasHeldFrames = this.held.length > 0
    // Keep the route if frames are held, or if the actor has arrived here meanwhile or is arriving.
    if (kind === 'end' && !hasHeldFrames && this.phase === 'away') return this.#emit({ do: 'forget' }, this)
    if (this.blockedByLossOf >= 0) return this.ask()
    this.#switchTo(this.target)
    // The held frames go out now, and may include forwarded ones.
    this.hasForwarded = hasHeldFrames && !this.resident
    // The route is in use again after it unsubscribed, so it must subscribe to moves again.
    if (kind === 'end' && hasHeldFrames && !this.resident) this.#sendFence('way')
    else this.#emit({ do: 'flush' }, this)
  }

  /** Records a report that the actor is on thread `location`, unless a higher epoch (a later move) is already known. */
  updateLocation(location: number, epoch: number): void {
    const isCommitted = this.phase === 'given'
    if (epoch < this.epoch || (epoch === this.epoch && !isCommitted && !this.guessed)) return
    const { resident } = this
    this.#recordLocation(location, epoch)
    if (isCommitted || resident) {
      this.#step(isCommitted ? 'heard' : 'superseded')
      this.doubted = false
      this.#emit({ do: 'drop' }, this)
    }
    this.#resumeAfterLoss()
    this.#followLocation()
    if (isCommitted) this.#emit({ do: 'flush' }, this) // send the held frames before any later frame
  }
  /**
   * Handles evidence that the actor was on this thread after a move (`epoch`) that this route does not know. The actor
   * has stopped or moved on since, so the route asks the spawning thread where it is.
   */
  outdated(epoch: number): void {
    const { phase, self, origin } = this
    if (phase === 'away' && origin >= 0 && self !== origin && epoch > this.epoch) this.#askOrigin(epoch)
  }
  #askOrigin(epoch: number): void {
    this.updateLocation(this.origin, epoch)
    this.guessed = true
    this.ask()
  }
  /**
   * True if `ticket` identifies this route's fence (an ordering marker), which has looped back to this thread while the
   * actor is elsewhere. All frames sent before it have then come back too.
   */
  isBack(ticket: number): boolean {
    return this.phase === 'away' && this.fence === ticket
  }
  /**
   * Redirects the actor's frames to its latest known location. If earlier frames may be in transit on the old hop,
   * first sends an ordering marker behind them.
   */
  #followLocation(): void {
    if (this.phase !== 'away' || this.fence !== 0 || this.stamp === this.epoch || this.isLost(this.threadId)) return
    if (this.awaitsReplacement(this.via)) return // frames returned from the lost thread go first
    if (this.clean) this.#switchTo(this.target)
    else this.#sendFence('way')
  }
  #recordLocation(location: number, epoch: number): void {
    if (epoch < this.epoch || (epoch === this.epoch && !this.guessed)) return
    this.epoch = epoch
    this.threadId = location
    this.guessed = false
  }

  /**
   * Runs periodically, and releases the route if it was unused since the last sweep. Returns true if another sweep is
   * needed.
   */
  sweep(): boolean {
    const { used } = this
    this.used = false
    this.ask()
    const isMoving = this.phase !== 'here' && this.phase !== 'away'
    if (used || isMoving || this.fence !== 0 || this.blockedByLossOf >= 0) return true
    if (this.phase === 'here') {
      this.settle()
      if (!this.settled || (!this.isOrphan && !this.#originFollows)) return true
      if (this.subscribers.length === 0) this.#emit({ do: 'forget' }, this)
      return false
    }
    // The actor's spawning thread and its designated replacement keep the route, once they are sure that the actor is
    // alive.
    const isOrigin = this.self === this.origin
    if (this.takesOver(this.origin) || (isOrigin && !this.needsLivenessCheck)) return false
    if (isOrigin) {
      this.needsLivenessCheck = this.confirmedEpoch !== this.epoch
      if (this.needsLivenessCheck) this.#sendFence('way')
      return this.needsLivenessCheck
    }
    if (this.isOrphan && this.confirmedEpoch === this.epoch) return this.origin >= 0
    this.#sendFence('end')
    return true
  }

  /**
   * Queries the actor's location if another thread may know it. Each sweep repeats the query until an update arrives.
   */
  ask(): void {
    const { self, epoch, guessed, blockedByLossOf } = this
    if (!guessed && !(blockedByLossOf >= 0 && this.needsLookup)) return
    const to = this.replacementOf(this.threadId)
    // A lost thread's replacement does not ask itself where the actor is: it waits for the other threads' reports.
    if (to !== self) this.#emit({ do: 'ask', to, epoch }, this)
  }
  /**
   * Resumes sending the frames that wait because a thread on their way was lost, if the actor's location or that
   * thread's replacement is now known.
   */
  #resumeAfterLoss(): void {
    if (this.blockedByLossOf < 0) return
    const { target, via } = this
    // Frames returned from the lost thread go first.
    this.blockedByLossOf = this.awaitsReplacement(via) ? this.replacementOf(via) : this.isLost(target) ? target : -1
    this.ask()
    if (this.blockedByLossOf >= 0 || this.fence !== 0) return
    if (this.clean) this.#switchTo(target)
    this.#emit({ do: 'flush' }, this)
  }

  // ── the move ────────────────────────────────────────────────────────────────────────────────────────────────

  /** Initializes the route of an actor that is already live here in `epoch`. Local frames go directly to the actor. */
  begin(epoch: number): void {
    this.phase = 'here'
    this.fence = 0
    this.blockedByLossOf = -1
    this.guessed = false
    this.epoch = epoch
    this.threadId = this.self
    this.clean = true
    this.recordOriginEpoch(epoch)
    this.#switchTo(this.self)
  }

  /** On the source of a move: records that the serialized actor was offered to the target, whose answer is pending. */
  offer(): void {
    this.#step('offer')
  }
  /** On the source: aborts the move, and the actor continues here. */
  rollBack(): void {
    this.#step('rollBack')
  }
  /** On the source of a move: records the commit, after which the actor lives on thread `to` and frames go there. */
  commit(to: number): void {
    this.#step('commit')
    this.epoch++
    this.threadId = to
    this.clean = true
    this.#switchTo(to)
    this.subscribers = []
  }
  /**
   * On the source of a move: the target was lost before it read the commit, so the actor is live here again. This
   * counts as one more move.
   */
  returned(): void {
    this.#step('returned')
    this.doubted = false
    this.blockedByLossOf = -1
    this.epoch++
    this.threadId = this.self
    this.clean = true
    this.#switchTo(this.self)
    this.#notifyLocation(this.origin)
  }

  /** On the target of a move: accepts the source's offer of the actor. Returns false if the offer is stale. */
  offered(epoch: number): boolean {
    if (this.phase !== 'away' || epoch <= this.epoch) return false
    this.#step('offered')
    this.arrivingEpoch = epoch
    return true
  }
  /**
   * On the target of a move: the actor is now live here. Notifies the source, the thread that spawned the actor, and
   * the threads that subscribe to its moves.
   */
  committed(epoch: number, subscribers: readonly number[], source: number): void {
    this.#step('committed')
    this.guessed = false
    this.epoch = epoch
    this.threadId = this.self
    this.subscribers = subscribers.filter(
      thread => thread !== this.self && thread !== this.origin && !this.isLost(thread),
    )
    for (const to of new Set([source, this.origin, ...this.subscribers])) if (to !== this.self) this.#notifyLocation(to)
    this.#resumeAfterLoss()
    if (this.fence === 0 && this.clean && this.blockedByLossOf < 0) this.#switchTo(this.self)
  }
  cancelled(): void {
    this.#step('cancelled')
    this.#followLocation()
  }

  // ── threads that are lost ───────────────────────────────────────────────────────────────────────────────────

  /** Handles the loss of a thread. Frames sent through that thread have been returned or lost by now. */
  lost(thread: number): void {
    this.#unsubscribe(thread)
    this.confirmedEpoch = -1 // the actor may have moved to the lost thread unnoticed
    if (this.via === thread) {
      this.fence = 0
      this.clean = true
      this.hasForwarded = false
    }
    if (this.via === thread || this.target === thread) this.blockedByLossOf = thread
  }
  /**
   * Resends the unanswered fence (an ordering marker behind this thread's frames), which may have been lost with a
   * thread.
   */
  resendFence(): void {
    if (this.fence === 0) return
    this.#emit({ do: 'fence', to: this.via, stamp: this.stamp, kind: 'way', ticket: this.fence }, this)
  }
  /**
   * If no origin can be asked, sends a fence to learn whether the actor is still where it was before the latest loss.
   * Returns true while the answer is outstanding.
   */
  confirmOrphan(): boolean {
    if (!this.isOrphan || this.phase !== 'away' || this.confirmedEpoch === this.epoch) return false
    if (this.fence === 0 && this.blockedByLossOf < 0) this.#sendFence('way')
    return true
  }
  /** Records the replacement of a lost thread. The replacement may itself be lost. */
  onReplaced(thread: number, replacement: number): void {
    if (this.origin === thread) {
      this.origin = replacement
      this.needsLivenessCheck = replacement === this.self
      this.#unsubscribe(replacement) // the spawning thread's replacement is notified of moves anyway
      const { self, via, stamp, epoch } = this
      if (replacement === self && via !== self && stamp === epoch) this.#emit({ do: 'known', to: via, epoch }, this)
    }
    this.#resumeAfterLoss()
  }
  /**
   * Asks the actor's spawning thread for its location, after its last known thread was lost without a replacement: the
   * actor may have left earlier. Returns false if there is no such thread to ask.
   */
  askOriginAfterLoss(): boolean {
    const { self, origin } = this
    if (this.phase !== 'away' || origin === self || origin < 0 || this.isLost(origin)) return false
    this.#notifyLocation(origin) // the spawning thread may not know of the latest move
    this.guessed = true
    this.#askOrigin(this.epoch)
    return true
  }
  /**
   * Handles the loss, without a replacement, of the thread that spawned the actor. Frames sent through that thread have
   * been returned or lost.
   */
  orphaned(): void {
    const { origin } = this
    this.lost(origin)
    this.onReplaced(origin, -1)
  }

  // By default no thread is lost, because the exhaustive tests of the protocol do not model losses.

  /**
   * Returns the thread responsible for the actors of `thread`: its replacement if that is known, otherwise `thread`.
   */
  protected replacementOf(thread: number): number {
    return thread
  }
  protected isLost(_thread: number): boolean {
    return false
  }
  /**
   * True if the thread is shutting down gracefully, so frames must take another route. The second argument is true if
   * the actor has confirmed that it is on that thread.
   */
  protected isRetiring(_thread: number, _isConfirmed: boolean): boolean {
    return false
  }
  /** True if this thread is the designated replacement of the given thread. */
  protected takesOver(_thread: number): boolean {
    return false
  }
  /** True if the given thread is lost and its replacement is not yet known. */
  protected awaitsReplacement(_thread: number): boolean {
    return false
  }
}
