// Where a group's other replicas are, and whether the one that leads has ended. A message to one that is not known is
// lost, as messages may be, and it is looked for.
//
// Invariants: whoever writes is known by that, wherever it has moved or begun again; one that does not write is found
// again only by `refresh`. Each is looked for at most every so often.
import type { AnyBehavior, AnyRef, Context, Ref } from '@troupe/actors'
import { clock, isPlaceGone } from '@troupe/actors/hosting'
import type { Entry, Peer } from './replica-driver.ts'

/** ms between two looks for one that is not found. */
const PAUSE = 200

export class Peers {
  readonly #ctx: Context<unknown, 'gone' | 'found'>
  readonly kind: AnyBehavior
  /** Who leads, and the actor that is watched for that. */
  #leader: string | undefined = undefined
  #watched: Ref<Peer> | undefined = undefined
  readonly #known = new Map<string, Ref<Peer>>()
  /** When each was last looked for. */
  readonly #sought = new Map<string, number>()

  constructor(ctx: Context<unknown, 'gone' | 'found'>, kind: AnyBehavior) {
    this.#ctx = ctx
    this.kind = kind
  }
  /**
   * Looks for all of these at once, so that the first that is said to them arrives. Resolves when so many are found, or no
   * more can be: where one has ended, that may take as long as another node stands still.
   */
  async meet(members: readonly string[], enough: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    let found = 0
    const seek = async (member: string): Promise<void> => {
      const ref = await this.#ctx.lookup(this.kind, member).catch(() => undefined)
      if (ref === undefined) return
      this.know(member, ref)
      if (++found >= enough) resolve()
    }
    await Promise.race([promise, Promise.all(members.map(seek))])
  }
  /** Whoever leads is watched, so that the next one is found soon when it ends. */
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
   * Whoever leads, if its node is gone; once. Who watches it hears that only when all other nodes have said that they know,
   * and one of them may stand still.
   */
  takeLost(): string | undefined {
    if (this.#watched === undefined || !isPlaceGone(this.#ctx, this.#watched)) return undefined
    this.#unwatch()
    return this.#leader
  }
  get(member: string): Ref<Peer> | undefined {
    const known = this.#known.get(member)
    if (known === undefined) this.#seek(member)
    return known
  }
  /** The same as `get`, but one that is not known is not looked for. */
  known(member: string): Ref<Peer> | undefined {
    return this.#known.get(member)
  }
  know(member: string, ref: AnyRef): void {
    if (this.#known.get(member)?.id === ref.id) return
    this.#known.set(member, ref as unknown as Ref<Peer>)
    if (member === this.#leader) this.follow(member)
  }
  found(member: string, ref: Ref<Entry> | undefined): void {
    if (ref !== undefined) this.know(member, ref)
  }
  /** Looks for all known ones again, as they may have restarted. */
  refresh(): void {
    for (const member of this.#known.keys()) this.#seek(member)
  }
  #seek(member: string): void {
    const now = clock(this.#ctx)
    if ((this.#sought.get(member) ?? -Infinity) + PAUSE > now) return
    this.#sought.set(member, now)
    this.#ctx.pipe(
      this.#ctx.lookup(this.kind, member).catch(() => undefined),
      'found',
      member,
    )
  }
}
