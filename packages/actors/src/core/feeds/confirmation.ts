// Puts an actor's subscription in force before the turn that has made it ends: the turn waits until the publisher's
// thread has confirmed it.
//
// Invariants:
// - The confirmation waits for no turn of the publisher, whose open turn or `started` hook may be waiting for the subscriber.
// - It is sent beside the request that subscribes, which passes the mailbox and does not expire. So a turn can stop
//   waiting for a publisher that is out of reach, and the subscription still begins later.
import { ActorRef } from '../actors/ref.ts'
import type { Asker } from '../actors/ask.ts'
import { FOLLOW } from '../behaviors/built-in.ts'
import { layersIn } from '../behaviors/traits.ts'
import { free } from '../buffers.ts'
import { ActorStopped, Expired } from '../errors.ts'
import type { Parcel } from '../frames/frame.ts'
import { PARCEL } from '../frames/message.ts'
import type { SubscriptionWire } from '../turns/actor-feed.ts'
import type { Cell } from '../turns/cell.ts'
import type { Status } from '../turns/status.ts'
import type { Turn } from '../turns/turn.ts'
import { Feed, type FollowRequestWire } from './feed.ts'

/**
 * The share of `askDeadline` for which a turn waits for a publisher to confirm. The rest is for the turn's own reply.
 */
const DEADLINE_FRACTION_FOR_SUBSCRIBING = 0.5
/** The actor statuses in which a subscription can be confirmed on arrival. In others, it waits in the mailbox. */
const STATUSES_SAFE_TO_SUBSCRIBE: readonly Status[] = ['placed', 'starting', 'running', 'waiting']

type FollowArguments = readonly [follower: ActorRef, token: number | string, request: FollowRequestWire]

/**
 * A publisher's answer to a subscription request. `at` is its latest event id, unless a turn has handled the request.
 */
export interface SubscriptionConfirmation {
  readonly at?: string | undefined
  readonly hasStopped?: boolean
  readonly hasExpired?: boolean
}

/** Asks a publisher to confirm that a subscription is active. Never rejects. */
export function requestSubscriptionConfirmation(
  cell: Cell,
  { to, name }: SubscriptionWire,
  [follower, token, request]: FollowArguments,
): Promise<SubscriptionConfirmation> {
  const { core, address } = cell
  const deadline = core.limits.askDeadline * DEADLINE_FRACTION_FOR_SUBSCRIBING
  // The ask is made on no actor's behalf, so that no commit holds it back, and the turn's deadline does not apply.
  const asked = to.bound(undefined, { deadline }).askUnknown(FOLLOW, [follower, token, { ...request, isUrgent: true }])
  return asked.then(
    at => ({ at: typeof at === 'string' ? at : undefined }),
    (error: unknown) => {
      if (error instanceof Expired) {
        const what = `an actor of '${layersIn(address.protocol).at(-1)!.name}' may miss the first events '${name}'`
        core.stateChecks.warnOnce(cell, `${what}, as their publisher was not reached within ${deadline} ms`)
      }
      return { hasStopped: error instanceof ActorStopped, hasExpired: error instanceof Expired }
    },
  )
}

/** For each subscriber: the time until which its turns do not wait for publishers to confirm subscriptions. */
const skipWaitingForPublishersUntil = new WeakMap<Cell, number>()

/** Stops an actor from awaiting subscription confirmations after a timeout, or its queued asks would expire too. */
export function skipWaitingForPublishers(cell: Cell): void {
  skipWaitingForPublishersUntil.set(cell, cell.core.platform.now() + cell.core.limits.askDeadline)
}

/** Keeps a turn open until its subscription is `confirmed`, unless a recent confirmation has timed out. */
export function holdTurnUntilSubscribed(cell: Cell, turn: Turn, confirmed: Promise<unknown>): void {
  if (cell.core.platform.now() < (skipWaitingForPublishersUntil.get(cell) ?? -Infinity)) return
  const all = Promise.all([turn.subscribing, confirmed]).then(() => {
    if (turn.subscribing === all) turn.subscribing = undefined
  })
  turn.subscribing = all
}

/** Confirms a subscription as its request arrives at the publisher. Returns false if the request needs a turn. */
export function tryConfirmSubscription(cell: Cell, head: number, asker: Asker, argument: unknown): boolean {
  if (!STATUSES_SAFE_TO_SUBSCRIBE.includes(cell.status)) return false
  const parcel = (head & PARCEL) === 0 ? undefined : (argument as Parcel)
  let args: FollowArguments
  try {
    args = (parcel ? cell.core.platform.codec.decode(parcel.bytes, parcel.start, parcel.end, cell) : argument) as never
    if (args[2].isUrgent !== true || !(args[0] instanceof ActorRef)) return false
  } catch {
    return false // Its turn reports it as unreadable.
  }
  if (parcel?.ownsBytes === true) free(parcel.bytes)
  const feed = Feed.of(cell.core.platform, cell)
  if (args[2].begin === true) feed.admit(args[0], args[1] as number)
  asker.begin()
  asker.reply(feed.history.id, cell.address, FOLLOW)
  return true
}
