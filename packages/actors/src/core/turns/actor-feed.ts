// The interface through which turns publish to the subscribers of their actor's feed (core/feeds/feed.ts).
//
// Invariant: subscribers see a turn's events only after it has ended without a fault, and after its checkpoint. The
// order is: `store`, `commit`, the checkpoint, `publish`.
import type { Identity } from '../actors/caller.ts'
import type { ActorRef } from '../actors/ref.ts'
import type { Turn } from './turn.ts'
import type { Address } from '../actors/address.ts'

/** A subscriber to an `available` actor's events, in the form in which one replica passes it to another. */
export type SerializedSubscriber = readonly [ref: ActorRef, token: number]

export interface ActorFeed {
  dropFollowers(isLost: (address: Address) => boolean): void
  /**
   * Makes the subscribed actors, or the listeners that another replica knows of, subscribe again. That takes them to
   * the replica that serves the key now.
   */
  redirect(kind: 'actors' | 'listeners'): void
  /** True if the actor's feed has a subscriber, such as a browser page or another program. */
  readonly hasListeners: boolean
  /** Buffers an emitted event until its turn ends. For a durable event, `to` is the actor that stores it. */
  emit(turn: Turn | undefined, name: string, data: unknown, to?: ActorRef): void
  /** Returns the number of events that the turn has emitted so far. */
  count(turn: Turn | undefined): number
  /** Sends the durable events of a successful turn to their store. Settles when they are stored. */
  store(turn: Turn | undefined): Promise<unknown> | undefined
  /** Adds a successful turn's buffered events to the updates that `publish` sends after the checkpoint. */
  commit(turn: Turn | undefined, isReadonly: boolean): void
  /**
   * Takes the buffered events of a persistent actor's turn, and those emitted outside turns. The returned function
   * commits and publishes them.
   */
  detach(turn: Turn | undefined): () => void
  /** Sends the committed updates to the subscribers. */
  publish(): void
  /** Discards the events of a failed turn, or of all turns if none is given. Keeps the first `count` events. */
  discard(turn?: Turn, count?: number): void
  /** Notifies the feed that its actor has started or restarted, so the state that subscribers see is new. */
  onStarted(): void
  /** Notifies the subscribers that another process may have changed the state, and whether they may lack its events. */
  onChangedElsewhere(hasMissedEvents: boolean): void
  /** Ends all subscriptions to the actor's events and state, because the actor has ended. */
  end(): void
  /** Returns the identities of the current subscribers of the given identity kind. */
  subscribersOf(kind: string): Identity[]
  /** Returns the state of the actor's event publishing (its feed) as plain data, for a move or a checkpoint. */
  data(): unknown
}

/**
 * An actor's subscription to another actor's event. Each event calls one of the subscriber's handlers. The field names
 * are sent between nodes, and are fixed.
 */
export interface SubscriptionWire {
  readonly to: ActorRef
  /** The name of the event. `method` is the handler to call, with `args` and then the event's data. */
  readonly name: string
  readonly method: string
  readonly args: readonly unknown[]
  /** The id of the last received event, from which the subscription resumes. Empty until the publisher answers. */
  at: string
  /** Set if the subscriber's thread passes the events on (core/feeds/audience.ts). */
  readonly isShared?: true
  /** True if a handler has made the subscription, which then keeps its sharded key from being passivated. */
  isAwaited?: boolean
}
/** An actor's subscriptions to other actors' events, by the number that identifies each to its publisher. */
export type ActorSubscriptions = Map<number, SubscriptionWire>
