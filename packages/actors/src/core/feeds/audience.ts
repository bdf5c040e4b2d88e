// The subscriptions of one thread's actors to one publisher. The publisher knows the first ones. All others share one
// subscription of the thread's listener, so a publisher's work does not grow with the keys of a group.
//
// Invariants:
// - Both kinds have the publisher's event ids, so a subscription can continue on any thread and in any release.
// - A thread goes on passing events to a sharing subscriber that has left it. The new thread holds its own back until those
//   have closed the gap to the events that it has.
// - Except after a loss, a subscription that lacks no event gets no message, which would count as a use of its key.
import { RoutedRef } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'
import { FOLLOW, HEARD } from '../behaviors/built-in.ts'
import { traitsOf } from '../behaviors/traits.ts'
import { ActorStopped } from '../errors.ts'
import type { SubscriptionWire } from '../turns/actor-feed.ts'
import type { Cell } from '../turns/cell.ts'
import { onPublisherStopped, subscribe } from './actor-subscriptions.ts'
import { requestSubscriptionConfirmation, type SubscriptionConfirmation } from './confirmation.ts'
import type { FeedUpdateWire } from './feed.ts'
import type { Following } from './following.ts'
import { type FeedEvent, type History, MAX_RETAINED_EVENTS, parseEventId } from './history.ts'
import type { FeedThread } from './thread.ts'

/** How many subscriptions of a thread go to one publisher directly, and so keep their order with its other messages. */
const MAX_DIRECT_SUBSCRIPTIONS = 1_000
/** The same for a replicated publisher, where each costs entries in the log of every replica. */
const MAX_LOGGED_SUBSCRIPTIONS = 100
/** How long the request for a shared subscription may wait, as behind those of the direct ones. */
const SUBSCRIBE_DEADLINE_MS = 60_000
/** How long a thread keeps forwarding events to a subscriber that has moved away, if it shared a subscription here. */
const FORWARD_TO_MOVED_SUBSCRIBER_MS = 10_000
/** How long a moved subscriber's new thread waits for an event from its old thread, which may have ended. */
const MISSING_EVENT_TIMEOUT_MS = 5_000
const MISSING_EVENT_POLL_MS = 20

/** True if the publisher has gone on from the event `at` by more than it retains. */
function hasGap({ born, last, kept }: History, at: string): boolean {
  const [generation, number] = parseEventId(at)
  return generation === born && number < last - kept.length
}

/** Returns a feed's events after the event id `at`, or all retained events if some of those are no longer retained. */
function eventsSince(history: History, at: string): FeedEvent[] {
  return hasGap(history, at) ? [...history.kept] : history.after(history.since(at).number)
}

interface Member {
  readonly cell: Cell
  readonly token: number
  readonly subscription: SubscriptionWire
  /** The last event id when the unanswered probe was sent. */
  atProbe?: string | undefined
  /** When this thread first noticed that the subscribed actor had moved away. */
  leftAt?: number
  /** Feed updates held back until the moved subscriber has received the earlier events from its old thread. */
  held?: FeedUpdateWire[] | undefined
  /** True once this thread has received a feed update for the subscriber. */
  hasReceivedFeedUpdate?: boolean
}
const isActive = ({ cell: { status, extra }, token, subscription }: Member): boolean =>
  status !== 'moved' && status !== 'stopped' && extra?.subscriptions?.get(token) === subscription

function send({ cell, token }: Member, update: FeedUpdateWire): void {
  new ActorRef(cell.address, undefined).tellUnknown(HEARD, [token, update])
}

export class Audience {
  readonly #core: FeedThread
  #direct: Member[] = []
  #sharing: Member[] = []
  #shared: Following | undefined
  #pendingConfirmation: Promise<SubscriptionConfirmation> | undefined

  constructor(core: FeedThread) {
    this.#core = core
  }
  mustShare({ to }: SubscriptionWire): boolean {
    const isReplicated = to instanceof RoutedRef && [to, to.group].some(one => traitsOf(one.protocol)?.tellBatches)
    return this.#direct.length >= (isReplicated ? MAX_LOGGED_SUBSCRIPTIONS : MAX_DIRECT_SUBSCRIPTIONS)
  }
  add(member: Member): void {
    if (member.subscription.isShared !== true) return void this.#direct.push(member)
    this.#sharing.push(member)
    if (this.#shared !== undefined) this.#update(member)
    else if (!this.#core.phase.isStoppingAll) this.#share(member.subscription.to)
  }
  /**
   * Asks the publisher at which event a new subscriber starts, unless this thread's shared subscription knows already.
   * The request subscribes nobody, and one serves all waiting subscribers.
   */
  askPublisherForStartPosition(
    cell: Cell,
    subscription: SubscriptionWire,
  ): Promise<SubscriptionConfirmation> | undefined {
    if (this.#shared?.history !== undefined) return undefined
    return (this.#pendingConfirmation ??= requestSubscriptionConfirmation(cell, subscription, [
      new ActorRef(cell.address, cell),
      subscription.to.id,
      {},
    ]).finally(() => (this.#pendingConfirmation = undefined)))
  }
  /** Drops ended subscriptions, and has the others fetch the events that they lack. Returns false if none is left. */
  renew(isAfterLoss: boolean): boolean {
    this.#direct = this.#direct.filter(isActive)
    this.#sharing = this.#sharing.filter(member => isActive(member) || this.#hasRecentlyMovedAway(member))
    for (const member of this.#sharing) this.#update(member)
    if (this.#sharing.length === 0 && this.#shared !== undefined) {
      this.#core.feeds.end(this.#shared)
      this.#shared = undefined
    }
    const running = this.#direct.filter(({ cell }) => cell.status === 'running')
    // A revived publisher may have kept its event ids, but not all of its followers.
    if (isAfterLoss) for (const { cell, token, subscription } of running) subscribe(cell, token, subscription)
    else if (running.length > 0) this.#probe(running)
    return this.#direct.length + this.#sharing.length > 0
  }

  /**
   * Asks for the publisher's latest event id, by renewing a subscription that does not exist: its token is the
   * publisher's id. The answer goes to a subscriber that is not busy, and passes no shard.
   */
  #probe(members: readonly Member[]): void {
    for (const member of members) member.atProbe = member.subscription.at
    const { cell, subscription } = members.findLast(one => !one.cell.turn && !one.cell.mailbox?.count) ?? members[0]!
    subscription.to.tellUnknown(FOLLOW, [new ActorRef(cell.address, cell), subscription.to.id, {}])
  }
  /** Renews the direct subscriptions that are not at `latest`, and have not advanced since the probe. */
  probeAnswered(latest: string): void {
    for (const member of this.#direct) {
      const { cell, token, subscription, atProbe } = member
      member.atProbe = undefined
      if (atProbe === subscription.at && atProbe !== latest && isActive(member)) subscribe(cell, token, subscription)
    }
  }

  /** The first update has the past events, for subscribers that move here. After a failure, the next renewal retries. */
  #share(publisher: ActorRef): void {
    let isFirst = true
    const pass = ({ events }: { events: readonly FeedEvent[] }): void => {
      for (const member of this.#sharing) this.#update(member, isFirst || events.length === 0 ? undefined : events)
      isFirst = false
    }
    const onFailure = (error: Error): void => {
      if (error instanceof ActorStopped) for (const { subscription } of this.#sharing) onPublisherStopped(subscription)
    }
    const to = publisher.bound(undefined, { deadline: SUBSCRIBE_DEADLINE_MS })
    this.#shared = this.#core.feeds.follow(to, MAX_RETAINED_EVENTS, pass, onFailure)
    void this.#shared.begin()
  }
  /** Passes new events on to a subscriber, or by default the retained ones that it lacks. */
  #update(member: Member, events?: readonly FeedEvent[]): void {
    const { cell, subscription } = member
    const history = this.#shared?.history
    if (history === undefined || (subscription.at ||= history.id) === history.id) return
    if (!isActive(member) && (events === undefined || !this.#hasRecentlyMovedAway(member))) return
    if (member.hasReceivedFeedUpdate !== true && hasGap(history, subscription.at)) {
      member.held = []
      this.#awaitMissingEvents(member, history.last - history.kept.length)
    }
    member.hasReceivedFeedUpdate = true
    const update = { at: history.id, events: events ?? eventsSince(history, subscription.at) }
    // An event counts as a use of a key, although its shard does not see this one.
    if (cell.extra!.as !== undefined) cell.extra!.hasCalledItself = true
    if (member.held === undefined) send(member, update)
    else member.held.push(update)
  }
  #hasRecentlyMovedAway(member: Member): boolean {
    const now = this.#core.platform.now()
    return member.cell.status === 'moved' && now - (member.leftAt ??= now) < FORWARD_TO_MOVED_SUBSCRIBER_MS
  }
  /** Sends a moved subscriber's held updates once its old thread delivered the event `number`, or has gone silent. */
  #awaitMissingEvents(member: Member, number: number, seen = member.subscription.at, waitedMs = 0): void {
    this.#core.later(MISSING_EVENT_POLL_MS, () => {
      const { at } = member.subscription
      const isOpen =
        parseEventId(at)[1] < number && waitedMs < MISSING_EVENT_TIMEOUT_MS && member.cell.status !== 'stopped'
      if (isOpen)
        return this.#awaitMissingEvents(member, number, at, at === seen ? waitedMs + MISSING_EVENT_POLL_MS : 0)
      for (const update of member.held!) send(member, update)
      member.held = undefined
    })
  }
}
