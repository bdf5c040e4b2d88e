// Keeps a replica without a disk apart from the others of its group, so that one lost node does not end the majority.
// Its home node is the one that its member name stands for. When that node leaves, the replica goes to a free node, at
// once or when one joins (spread.ts). It returns when its home node is back.
//
// Invariant: a move by the program stays in effect until the home node leaves or is down.
import { type AnyRef, node, type Ref } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { backoffMs, chooseDrainTarget, clock, lastingScope, sitesWithCode } from '@troupe/actors/internal'
import { type GroupReport, statusOf } from '../group-status.ts'
import type { ReplicaBehavior, ReplicaContext } from '../replica-actor.ts'
import { nodeOf, type ReplicaSpec } from '../replica-spec.ts'
import { planSpread } from './spread.ts'

/** The delay before a move is first retried, as to a node that is busy. */
const FIRST_RETRY_DELAY_MS = 2_000
/** The delay between retries doubles up to this limit. */
const MAX_RETRY_DELAY_MS = 300_000

export class HomeNode {
  /** The id of the home node when the replica last ran there. */
  lastId: string | undefined
  /** The name of the home node, while the replica is away from it. */
  #awayFrom: string | undefined = undefined
  /** The nodes and voters at the last attempt to move. When they change, the next attempt is due at once. */
  #membership = ''
  /** The earliest time of the next attempt, in ms by `clock`. */
  #nextMoveAt = 0
  #retries = 0

  constructor(lastId: string | undefined) {
    this.lastId = lastId
  }

  /** Notes on which node the replica has started or arrived. */
  started(ctx: ReplicaContext, { isDurable, member }: ReplicaSpec): void {
    const { id, name } = sites(ctx)[0]!
    const isHome = name === nodeOf(member)
    if (isHome) this.lastId = id
    this.#awayFrom = isHome || isDurable ? undefined : nodeOf(member)
    // a drain moves a durable replica only if the program has taken it away from its disk
    chooseDrainTarget(ctx, async () => (isDurable ? nodeOf(member) : (await survey(ctx)).plan.get(member)))
  }
  /** If the replica is away: starts the move to its home node if that is back, or else to a node with fewer replicas. */
  returnIfBack(ctx: ReplicaContext): void {
    const home = this.#awayFrom
    if (home === undefined || sites(ctx).some(({ id, state }) => id === this.lastId && state !== 'leaving')) return
    const targets = sitesWithCode(ctx)
    const membership = [...targets.map(({ id }) => id), ...ctx.state.driver!.replica.voters].join()
    if (membership !== this.#membership) this.#retries = 0
    else if (clock(ctx) < this.#nextMoveAt) return
    this.#membership = membership
    this.#nextMoveAt = clock(ctx) + backoffMs(FIRST_RETRY_DELAY_MS, this.#retries++, MAX_RETRY_DELAY_MS)
    if (targets.some(({ name }) => name === home)) void (ctx.self as AnyRef).move(node(home)) // a failure is a `moveFailed` event
    else this.#spread(ctx, membership).catch(() => {}) // the replica has moved, or will try again
  }
  /** Moves other replicas too, as one that arrived on this node earlier has found no reason to move. */
  async #spread(ctx: ReplicaContext, membership: string): Promise<void> {
    const { replicas, plan, isComplete } = await survey(ctx)
    const up = sitesWithCode(ctx).map(({ name }) => name)
    const misplaced = replicas.filter(one => plan.get(one.member) !== one.node)
    if (isComplete && misplaced.length === 0 && membership === this.#membership) this.#nextMoveAt = Infinity
    const movable = misplaced.filter(one => up.includes(one.node) && !up.includes(nodeOf(one.member)))
    await Promise.all(movable.map(({ ref, member }) => ref.move(node(plan.get(member)!))))
  }
}

/** Asks the voters where they run, and plans where they should. `isComplete` is false if one has not answered. */
async function survey(
  ctx: ReplicaContext,
): Promise<Pick<GroupReport, 'replicas'> & { plan: Map<string, string>; isComplete: boolean }> {
  const [{ spec, driver, peers }, scope] = [ctx.state, lastingScope(ctx)]
  const { voters } = driver!.replica
  const reports = await Promise.all(
    voters.map(async member => {
      const ref = await scope.lookup(peers!.kind, member)
      return ref === undefined ? 'ended' : await statusOf(scope, ref as Ref<ReplicaBehavior>)
    }),
  )
  const replicas = reports.filter(report => typeof report === 'object')
  const targets = sitesWithCode(ctx)
  // A voter that does not answer is taken to be at home, which is also where it would be replaced.
  const silent = voters
    .filter((member, at) => typeof reports[at] !== 'object' && targets.some(({ name }) => name === nodeOf(member)))
    .map(member => ({ member, node: nodeOf(member) }))
  return {
    replicas,
    plan: planSpread(spec.group, [...replicas, ...silent], targets),
    isComplete: !reports.includes(undefined),
  }
}
