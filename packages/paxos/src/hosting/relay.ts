// A relay lets a client that cannot reach the leader call it through a replica that can. That replica spawns one relay
// for each such client, which forwards requests to the leader and answers to the client.
//
// Invariants:
// - A relay acts as a leader to its client and as a client to the leader, so neither needs to know of it.
// - A relay changes neither the messages nor their order.
// - A relay is offered to the client only after the leader has answered through it.
// - A relay stops when the leader changes. Its client watches it, and then asks again.
import { type AnyRef, behavior, type Context, type Ref } from '@troupe/actors'
import { declareTraits, type Sealed } from '@troupe/actors/hosting'
import type { Ballot } from '../ballot.ts'
import type { ReplicaClient, ReplicaEndpoint, ReplicaResponse } from './replica-messages.ts'

interface Ends {
  readonly client: Ref<ReplicaClient>
  readonly leader: Ref<ReplicaEndpoint>
}
const relay = behavior(import.meta, {
  name: 'detour to a leader',
  state: (ends: Ends) => ends,
  started(ctx) {
    const { client, leader } = ctx.state
    ctx.watch(client, 'over')
    ctx.watch(leader, 'over')
    leader.tell.leads()
  },
  handlers: {
    open: (ctx, number: number) => ctx.state.leader.tell.open(number),
    submit(ctx, ...calls: Parameters<ReplicaEndpoint['submit']>): void {
      ctx.state.leader.tell.submit(...calls)
    },
    read(ctx, number: number, query: Sealed, isStale: boolean): void {
      ctx.state.leader.tell.read(number, query, isStale)
    },
    waits: (ctx, replies: readonly number[]) => ctx.state.leader.tell.waits(replies),
    leads: ctx => ctx.state.leader.tell.leads(),
    answers(
      ctx,
      incarnation: number,
      next: Ref<ReplicaEndpoint> | undefined,
      all: readonly ReplicaResponse[],
      _isDetour?: boolean,
      ballot?: Ballot,
      ...costs: [write?: number, read?: number]
    ): void {
      const { client, leader } = ctx.state
      const isSame = (next as AnyRef | undefined)?.id === (leader as AnyRef).id
      client.tell.answers(
        incarnation,
        isSame ? (ctx.self as unknown as Ref<ReplicaEndpoint>) : next,
        all,
        true,
        ballot,
        ...costs,
      )
    },
    settled: (ctx, replies: readonly (readonly [number, Sealed])[]) => ctx.state.client.tell.settled(replies),
    over: ctx => ctx.stop(),
  },
  // as in the proxy, answers must not wait behind calls
  options: { answers: { interleave: true }, settled: { interleave: true } },
  supervision: { onFault: 'resume' },
})
// the expendable messages may be dropped without a dead letter: the client retries, directly or through another replica
declareTraits(relay, {
  label: 'leader relay',
  internal: true,
  expendable: ['open', 'submit', 'read', 'waits', 'leads', 'answers', 'settled'],
})

/**
 * The most clients for which one replica relays calls to the leader. The oldest is evicted, and asks again if it still
 * cannot reach the leader.
 */
const MAX_RELAYS = 1_000

interface RelayRequest {
  readonly client: Ref<ReplicaClient>
  /** The id of the leader that the relay forwards to. Undefined while the replica knows no leader. */
  readonly leader: string | undefined
  readonly relay: Ref<typeof relay> | undefined
}

/** The forwarding actors (relays) that one follower runs for clients that cannot reach the leader directly. */
export class Relays {
  readonly #ctx: Context
  /** Returns the leader that this replica follows. Undefined if it knows none, or leads itself. */
  readonly #leader: () => Ref<ReplicaEndpoint> | undefined
  readonly #requests = new Map<string, RelayRequest>()

  constructor(ctx: Context, leader: () => Ref<ReplicaEndpoint> | undefined) {
    this.#ctx = ctx
    this.#leader = leader
  }
  /** Starts or reuses a relay for a client that gets no answer from the leader. */
  request(client: Ref<ReplicaClient>): void {
    const leader = this.#leader()
    const known = this.#requests.get(client.id)
    if (known?.relay !== undefined && known.leader === leader?.id) return known.relay.tell.leads()
    void known?.relay?.stop({ drain: false })
    const spawned = leader && this.#ctx.spawn(relay, { client, leader }, { pinned: true })
    this.#requests.set(client.id, { client, leader: leader?.id, relay: spawned })
    if (this.#requests.size > MAX_RELAYS) this.#end(this.#requests.keys().next().value!)
  }
  /**
   * Handles a leader change: stops all relays, as their clients may reach the new leader directly, and starts relays
   * for the clients that asked while no leader was known.
   */
  changed(): void {
    for (const [id, { client, relay: spawned }] of [...this.#requests]) {
      if (spawned === undefined) this.request(client)
      else this.#end(id)
    }
  }
  #end(id: string): void {
    void this.#requests.get(id)?.relay?.stop({ drain: false })
    this.#requests.delete(id)
  }
}
