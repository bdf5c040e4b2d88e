// Brings a replica without a disk back to its home node: the one that its member name stands for. The replica moves
// away when that node leaves, often to a node that has another replica, whose loss would then end the majority.
//
// Invariant: the replica returns only to a later incarnation of its home node, so a move by the program stays in effect.
import { type AnyRef, type Context, node } from '@troupe/actors'
import { clock, sites } from '@troupe/actors/hosting'
import { nodeOf, type ReplicaSpec } from '../replica-spec.ts'

/** The delay before a move is first retried, as to a node whose program has not imported the behavior yet. */
const FIRST_RETRY_DELAY_MS = 2_000
/** The delay between retries doubles up to this limit. */
const MAX_RETRY_DELAY_MS = 300_000

type ReplicaContext = Pick<Context, 'lookup'> & { readonly self: object }

export class HomeNode {
  /** The id of the home node when the replica last ran there. */
  lastId: string | undefined
  /** The name of the home node, while the replica is away from it. */
  #awayFrom: string | undefined = undefined
  /** The earliest time of the next move, in ms by `clock`. */
  #nextMoveAt = 0
  #retryDelayMs = FIRST_RETRY_DELAY_MS

  constructor(lastId: string | undefined) {
    this.lastId = lastId
  }

  /** Notes on which node the replica has started or arrived. */
  started(ctx: ReplicaContext, { isDurable, member }: ReplicaSpec): void {
    const { id, name } = sites(ctx)[0]!
    const isHome = name === nodeOf(member)
    if (isHome) this.lastId = id
    this.#awayFrom = isHome || isDurable ? undefined : nodeOf(member)
  }
  /** Starts the move if the replica is away, and its home node has come back. */
  returnIfBack(ctx: ReplicaContext): void {
    const home = this.#awayFrom
    if (home === undefined || clock(ctx) < this.#nextMoveAt) return
    if (!sites(ctx).some(({ name, id, state }) => name === home && id !== this.lastId && state === 'up')) return
    this.#nextMoveAt = clock(ctx) + this.#retryDelayMs
    this.#retryDelayMs = Math.min(2 * this.#retryDelayMs, MAX_RETRY_DELAY_MS)
    void (ctx.self as AnyRef).move(node(home)) // a failure is a `moveFailed` event
  }
}
