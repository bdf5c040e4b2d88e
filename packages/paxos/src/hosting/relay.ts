// Relays: a client that cannot reach the leader gets there by way of a replica that can. A relay runs beside that
// replica, one for each client.
//
//   client ── open, submit, read, waits ──▶ relay ──▶ leader
//          ◀───── answers, settled ────────       ◀──
//
// Invariants: to its client a relay is a leader, to the leader it is a client, so neither has to know of it. It changes
// neither messages nor their order. It is offered when the leader has answered by it, and ends with the leadership for
// which it was made: its client watches it, and asks again.
import { type AnyRef, behavior, type Context, type Ref } from '@troupe/actors'
import { expendable, type Sealed } from '@troupe/actors/hosting'
import type { Ballot } from '../ballot.ts'
import type { Client, Entry, Told } from './replica-driver.ts'

interface Ends {
  readonly client: Ref<Client>
  readonly leader: Ref<Entry>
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
    submit(ctx, ...calls: Parameters<Entry['submit']>): void {
      ctx.state.leader.tell.submit(...calls)
    },
    read(ctx, number: number, query: Sealed, isStale: boolean): void {
      ctx.state.leader.tell.read(number, query, isStale)
    },
    waits: (ctx, late: readonly number[]) => ctx.state.leader.tell.waits(late),
    leads: ctx => ctx.state.leader.tell.leads(),
    answers(
      ctx,
      life: number,
      next: Ref<Entry> | undefined,
      all: readonly Told[],
      _isDetour?: boolean,
      ballot?: Ballot,
      ...costs: [write?: number, read?: number]
    ): void {
      const { client, leader } = ctx.state
      const isSame = (next as AnyRef | undefined)?.id === (leader as AnyRef).id
      client.tell.answers(life, isSame ? (ctx.self as unknown as Ref<Entry>) : next, all, true, ballot, ...costs)
    },
    settled: (ctx, late: readonly (readonly [number, Sealed])[]) => ctx.state.client.tell.settled(late),
    over: ctx => ctx.stop(),
  },
  // as with the client itself: answers do not wait behind calls
  options: { answers: { interleave: true }, settled: { interleave: true } },
  supervision: { onFault: 'resume' },
})
// the client asks again, by whatever way there is then
expendable('detour to a leader', ['open', 'submit', 'read', 'waits', 'leads', 'answers', 'settled'])

/** Clients of one replica that cannot reach its leader. The first ones ask again, if they still do. */
const MOST = 1_000

interface RelayRequest {
  readonly client: Ref<Client>
  /** Undefined: there is no leader to follow yet. */
  readonly leader: string | undefined
  readonly relay: Ref<typeof relay> | undefined
}

/** The relays by way of one replica. */
export class Relays {
  readonly #ctx: Context
  /** Whom this replica follows; undefined: nobody, or it leads itself. */
  readonly #leader: () => Ref<Entry> | undefined
  readonly #requests = new Map<string, RelayRequest>()

  constructor(ctx: Context, leader: () => Ref<Entry> | undefined) {
    this.#ctx = ctx
    this.#leader = leader
  }
  /** A client hears nothing of the leader. */
  request(client: Ref<Client>): void {
    const leader = this.#leader()
    const known = this.#requests.get(client.id)
    if (known?.relay !== undefined && known.leader === leader?.id) return known.relay.tell.leads()
    void known?.relay?.stop()
    const made = leader && this.#ctx.spawn(relay, { client, leader }, { pinned: true })
    this.#requests.set(client.id, { client, leader: leader?.id, relay: made })
    if (this.#requests.size > MOST) this.#end(this.#requests.keys().next().value!)
  }
  /** Another one leads: clients that had a relay may reach it themselves. */
  changed(): void {
    for (const [id, { client, relay: made }] of [...this.#requests]) {
      if (made === undefined) this.request(client)
      else this.#end(id)
    }
  }
  #end(id: string): void {
    void this.#requests.get(id)?.relay?.stop()
    this.#requests.delete(id)
  }
}
