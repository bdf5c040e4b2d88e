// Tracks the refs of a group's other replicas, and watches the leader. A message to an unknown replica is dropped,
// which Paxos tolerates, and starts a lookup.
//
// Invariants:
// - Each incoming message updates its sender's ref, so a replica that moved or restarted is found when it sends.
// - A known replica that sends nothing is found again only by `refresh`.
// - Lookups of each replica are rate-limited.
import type { AnyBehavior, AnyRef, Context, Ref } from '@troupe/actors'
import { clock, isPlaceGone } from '@troupe/actors/internal'
import type { ReplicaPeer } from './replica-messages.ts'

/** The minimum time between two lookups of the same replica. */
const LOOKUP_INTERVAL_MS = 200

export class Peers {
  readonly #ctx: Context<unknown, 'gone' | 'found'>
  readonly kind: AnyBehavior
  /** The leader's member name. `#watched` is its actor, while that is watched. */
  #leader: string | undefined = undefined
  #watched: Ref<ReplicaPeer> | undefined = undefined
  readonly #known = new Map<string, Ref<ReplicaPeer>>()
  /** The ids of the known refs, which take long to compute and are compared for each message. */
  readonly #ids = new Map<string, string>()
  /** When each member was last looked up, in ms by `clock`. */
  readonly #lookedUpAt = new Map<string, number>()

  constructor(ctx: Context<unknown, 'gone' | 'found'>, kind: AnyBehavior) {
    this.#ctx = ctx
    this.kind = kind
  }
  /**
   * Looks up all `members` at once, so that the first messages to them arrive. Resolves when `enough` are found or all
   * lookups have ended. The lookup of a stopped replica may last as long as another node is stalled.
   */
  async lookUpAll(members: readonly string[], enough: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    let found = 0
    const lookUp = async (member: string): Promise<void> => {
      const ref = await this.#ctx.lookup(this.kind, member).catch(() => undefined)
      if (ref === undefined) return
      this.remember(member, ref)
      if (++found >= enough) resolve()
    }
    await Promise.race([promise, Promise.all(members.map(lookUp))])
  }
  /** Watches the leader, so that an election starts soon after it stops. */
  follow(leader: string | undefined): void {
    this.#unwatch()
    this.#leader = leader
    this.#watched = leader === undefined ? undefined : this.get(leader)
    if (this.#watched !== undefined) this.#ctx.watch(this.#watched, 'gone', leader)
  }
  #unwatch(): void {
    if (this.#watched !== undefined) this.#ctx.unwatch(this.#watched)
    this.#watched = undefined
  }
  /**
   * Returns the leader's name, only once, if the leader's node is gone. This is faster than the watch, which fires only
   * after all other nodes have confirmed the loss, and one of them may be stalled.
   */
  takeLost(): string | undefined {
    if (this.#watched === undefined || !isPlaceGone(this.#ctx, this.#watched)) return undefined
    this.#unwatch()
    return this.#leader
  }
  get(member: string): Ref<ReplicaPeer> | undefined {
    const known = this.#known.get(member)
    if (known === undefined) this.#lookUp(member)
    return known
  }
  /** Like `get`, but starts no lookup for an unknown member. */
  known(member: string): Ref<ReplicaPeer> | undefined {
    return this.#known.get(member)
  }
  /** Returns true if the ref is new. */
  remember(member: string, ref: AnyRef): boolean {
    const { id } = ref
    if (this.#ids.get(member) === id) return false
    this.#ids.set(member, id)
    this.#known.set(member, ref as unknown as Ref<ReplicaPeer>)
    if (member === this.#leader) this.follow(member)
    return true
  }
  /** Looks up all known members again, as they may have restarted. */
  refresh(): void {
    for (const member of this.#known.keys()) this.#lookUp(member)
  }
  #lookUp(member: string): void {
    const now = clock(this.#ctx)
    if ((this.#lookedUpAt.get(member) ?? -Infinity) + LOOKUP_INTERVAL_MS > now) return
    this.#lookedUpAt.set(member, now)
    this.#ctx.pipe(
      this.#ctx.lookup(this.kind, member).catch(() => undefined),
      'found',
      member,
    )
  }
}
