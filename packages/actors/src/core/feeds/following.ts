// A subscription to a feed from outside actors: that of a program, or of a gateway, which shares one among all its
// pages.
//
// Invariants:
// - Each renewal carries the last received event id, so a lost message, thread or node costs no event that is still
//   retained. Any gap is reported.
// - Each renewal also reconciles the present pages, and whether a change notice is awaited.
// - While an available key passes to another copy, that copy's updates wait until the followed one has sent its last.
// - An update says so if a dismissal may have passed the pages by, before any event that follows the dismissal.
import { RoutedRef } from '../actors/keyed-ref.ts'
import type { ActorRef } from '../actors/ref.ts'
import type { Identity } from '../actors/caller.ts'
import { FOLLOW, HEARD, UNFOLLOW } from '../behaviors/built-in.ts'
import { traitsOf } from '../behaviors/traits.ts'
import { checksumOf, type FeedUpdateWire, type FollowRequestWire } from './feed.ts'
import { type ResumePoint, History, MAX_RETAINED_EVENTS, parseEventId, type FeedEvent } from './history.ts'
import type { FeedThread } from './thread.ts'

/** The pause before `catchUp` asks an actor again that has withheld its echo. */
const ECHO_RETRY_MS = 100
/** How long a subscription buffers updates from a key's new replica while the old one, maybe lost, is silent. */
const PUBLISHER_SWITCH_TIMEOUT_MS = 5_000
/** How long a key's next replica gets to learn of a subscription. A new subscription there would report missed events. */
const ANNOUNCEMENT_WAIT_MS = 250

/** True for a key of an available group, which several replicas may serve in turn. */
export const hasCopies = (ref: ActorRef): boolean =>
  ref instanceof RoutedRef && traitsOf(ref.group.protocol)?.sessions === true

/** An update as delivered to the subscriber, without duplicate events. */
export interface FeedUpdate {
  readonly events: readonly FeedEvent[]
  /** True if events before these were missed. */
  readonly missed: boolean
  /** True if the publishing actor's state may have changed. Reported only once after each request for it (`arm`). */
  readonly changed: boolean
  /** The numbers of the pages (connected clients) that the actor has unsubscribed with `dismiss`. */
  readonly out: readonly number[]
  /**
   * Set after the actor called `dismiss(test)` to disconnect some subscribed clients: the highest client number that
   * `test` saw. Clients that joined later have not been tested.
   */
  readonly testedUpTo: number | undefined
  /** True if the actor may have dismissed any page unnoticed: it has not known them all, or an update was lost. */
  readonly mayLackDismissal: boolean
}

export class Following {
  /** The actor whose events this subscription receives. */
  readonly #to: ActorRef
  readonly #self: ActorRef
  readonly token: number
  readonly #onUpdate: (update: FeedUpdate) => void
  /** Called with the error if subscribing to the actor's events fails. */
  readonly #onFailure: (error: Error) => void
  readonly #first: ResumePoint
  readonly #pages = new Map<number, Identity | undefined>()
  #isArmed = false
  #isBeginning = false
  /**
   * True once the subscribe request has been sent. Until then, client joins and leaves are not sent separately, since
   * that request includes them.
   */
  #hasBegun = false
  #isEnded = false
  /**
   * True if the publishing actor has stopped and all its events have arrived. The subscription then asks the key's
   * next actor for all its events, even if their ids do not continue.
   */
  #awaitsSuccessor = false
  /**
   * True if the publishing actor no longer knows this subscription. It must be made again, and the actor's state may
   * have changed unnoticed.
   */
  #wasLost = false
  #dismissals = 0
  #sentEcho = 0
  /** The `echo` of the latest update. */
  #receivedEcho = 0
  /** The buffered updates from the replicas that are taking over an available key, by generation. */
  readonly #bufferedUpdatesByGeneration = new Map<string, FeedUpdateWire[]>()
  #cancelPublisherSwitchTimeout: (() => void) | undefined
  /** Set once the publishing actor has sent its last update: whether all its events have arrived. */
  #publisherEndState: 'complete' | 'incomplete' | undefined
  /** The events received so far; undefined until the actor has answered. */
  history: History | undefined

  /** `first` is the number of past events to start with, or the id of the event to resume after. */
  constructor(
    { to, self, token }: { readonly to: ActorRef; readonly self: ActorRef; readonly token: number },
    first: ResumePoint,
    onUpdate: (update: FeedUpdate) => void,
    onFailure: (error: Error) => void,
  ) {
    this.#to = to
    this.#self = self
    this.token = token
    this.#first = first
    this.#onUpdate = onUpdate
    this.#onFailure = onFailure
  }

  /** Subscribes, and settles when the actor has registered this follower. The first update may arrive later. */
  async begin(): Promise<void> {
    if (this.#isBeginning || this.#isEnded) return
    this.#isBeginning = this.#hasBegun = true
    try {
      const after = this.#awaitsSuccessor ? MAX_RETAINED_EVENTS : (this.history?.id ?? this.#first)
      const request: FollowRequestWire = { begin: true, after, here: [...this.#pages], armed: this.#isArmed }
      await this.#to.askUnknown(FOLLOW, [this.#self, this.token, request])
    } catch (error) {
      if (!this.#isEnded) this.#onFailure(error as Error)
    } finally {
      this.#isBeginning = false
    }
  }
  /** Renews the subscription, which makes the actor resend any lost events. */
  renew(): void {
    if (this.history === undefined || this.#wasLost) void this.begin()
    else
      this.#sendRequest({
        after: this.history.id,
        checksum: checksumOf(this.#pages),
        ...(this.#isArmed && { armed: true }),
      })
  }
  /** Resolves once all that the actor has published so far has been delivered. Rejects if it does not answer. */
  async catchUp(deadline: number): Promise<void> {
    const echo = ++this.#sentEcho
    for (let tries = 1; !this.#isEnded; tries++) {
      await this.#to.with({ deadline }).askUnknown(FOLLOW, [this.#self, this.token, { after: this.history!.id, echo }])
      // The actor's update is usually in the listener's mailbox by now. This ask does nothing but queue behind it.
      await this.#self.askUnknown(UNFOLLOW, [this.#self, this.token])
      if (!this.#wasLost && this.#receivedEcho >= echo) return
      if (tries > 1) await (this.#self.address.core as FeedThread).sleep(ECHO_RETRY_MS)
    }
  }
  /** Returns `ref` with the listener as its sender. An available group serves such reads at the copy that is followed. */
  asFollower(ref: ActorRef): ActorRef {
    return ref.bound(this.#self.address.cell)
  }
  /** Requests one notice when the actor's state may next have changed. */
  arm(): void {
    if (this.#isArmed) return
    this.#isArmed = true
    this.#sendRequest({ armed: true })
  }
  /** Reports to the followed actor that a page (a connected client) has joined through this shared subscription. */
  pageJoined(number: number, who: Identity | undefined): void {
    this.#pages.set(number, who)
    this.#sendRequest({ here: [[number, who]] })
  }
  pageLeft(number: number): void {
    if (this.#pages.delete(number)) this.#sendRequest({ gone: [number] })
  }
  /** Unsubscribes, and resolves when the actor has acknowledged it. */
  async end(): Promise<void> {
    this.#isEnded = true
    await this.#to.askUnknown(UNFOLLOW, [this.#self, this.token])
  }
  #sendRequest(request: FollowRequestWire): void {
    if (!this.#isEnded && this.#hasBegun) this.#to.tellUnknown(FOLLOW, [this.#self, this.token, request])
  }

  take(update: FeedUpdateWire): void {
    if (this.#isEnded) return
    const [generation] = parseEventId(update.at)
    const isOtherCopy = this.history !== undefined && generation !== this.history.born
    if (
      isOtherCopy &&
      update.inherited === true &&
      this.#publisherEndState === undefined &&
      !this.#bufferedUpdatesByGeneration.has(generation)
    )
      this.#bufferedUpdatesByGeneration.set(generation, [])
    if (this.#bufferedUpdatesByGeneration.get(generation)?.push(update) === undefined) this.#applyUpdateInOrder(update)
    if (
      this.#bufferedUpdatesByGeneration.size === 0 ||
      (isOtherCopy && this.#cancelPublisherSwitchTimeout !== undefined)
    )
      return
    this.#cancelPublisherSwitchTimeout?.()
    // A replica may announce itself long before it has the data, so its first, empty update starts no timeout.
    const isWaiting = this.#bufferedUpdatesByGeneration
      .values()
      .some(updates => updates.length > 1 || updates[0]!.events.length > 0)
    const core = this.#self.address.core as FeedThread
    this.#cancelPublisherSwitchTimeout = isWaiting
      ? core.later(PUBLISHER_SWITCH_TIMEOUT_MS, () => this.#abandonPublisher())
      : undefined
  }
  #abandonPublisher(): void {
    this.#cancelPublisherSwitchTimeout = undefined
    // Report the publisher's loss by a message to this actor, as errors of user callbacks are reported only in a turn.
    this.#self.tellUnknown(HEARD, [this.token, { at: `${this.history!.born}.-1`, events: [], lost: true }])
  }
  #applyUpdateInOrder(update: FeedUpdateWire): void {
    const { lost, ended, events } = update
    try {
      if (lost !== true || events.length > 0) this.#apply(update)
    } finally {
      if (ended === true) this.#awaitsSuccessor = this.history?.id === update.at
      if (lost === true) {
        this.#wasLost = true
        if (parseEventId(update.at)[0] === this.history?.born) this.#continueAtNextReplica(update.at)
        else this.#beginAtOtherPublisher()
      }
    }
  }
  /** A request may reach a key's next replica before the followed one has announced this subscription there. */
  #beginAtOtherPublisher(): void {
    if (this.history === undefined || !hasCopies(this.#to)) return void this.begin()
    ;(this.#self.address.core as FeedThread).later(ANNOUNCEMENT_WAIT_MS, () => this.#wasLost && void this.begin())
  }
  /** Applies the updates that the key's next replica has sent already, if any, and subscribes again. */
  #continueAtNextReplica(finalId: string): void {
    this.#publisherEndState = finalId === this.history!.id ? 'complete' : 'incomplete'
    const [generation, updates = []] = this.#bufferedUpdatesByGeneration.entries().next().value ?? []
    this.#bufferedUpdatesByGeneration.delete(generation!)
    this.#cancelPublisherSwitchTimeout?.()
    this.#cancelPublisherSwitchTimeout = undefined
    const errors: unknown[] = []
    for (const update of updates) {
      try {
        this.take(update)
      } catch (error) {
        errors.push(error)
      }
    }
    void this.begin()
    if (errors.length > 0) throw errors[0]
  }
  #apply(update: FeedUpdateWire): void {
    const { at, events, missed = false, changed = false, out = [], testedUpTo } = update
    const [generation, last] = parseEventId(at)
    const first = last - events.length
    const known = this.history
    // Detect gaps by event number: the actor's `missed` flag may count events that were in transit during a renewal.
    const continues = known?.born === generation && first <= known.last
    const isHandover = update.inherited === true && this.#publisherEndState === 'complete'
    const isComplete = known === undefined ? !missed : continues || isHandover
    if (!continues) this.history = new History(generation, first)
    const history = this.history!
    const fresh = events.slice(history.last - first)
    for (const event of fresh) history.add(event)
    const mayHaveChanged = changed || this.#wasLost
    for (const number of out) this.#pages.delete(number)
    this.#receivedEcho = update.echo ?? Infinity
    const mayLackDismissal = !this.#countDismissals(update) || this.#wasLost || !isComplete
    this.#awaitsSuccessor = this.#wasLost = false
    this.#publisherEndState = undefined
    if (mayHaveChanged) this.#isArmed = false
    this.#onUpdate({ events: fresh, missed: !isComplete, changed: mayHaveChanged, out, testedUpTo, mayLackDismissal })
  }
  /** Returns false if a dismissal was lost, or has skipped a page. */
  #countDismissals({ testedUpTo, dismissals, remaining = Infinity }: FeedUpdateWire): boolean {
    const expected = this.#dismissals + (testedUpTo === undefined ? 0 : 1)
    this.#dismissals = dismissals ?? expected
    const tested = testedUpTo === undefined ? [] : [...this.#pages.keys()].filter(number => number <= testedUpTo)
    return this.#dismissals === expected && tested.length <= remaining
  }
}
