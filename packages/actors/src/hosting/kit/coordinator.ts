// The coordinator of a `keyedHost` group: one actor in the cluster, registered under the group's name. It spawns the
// routers, replaces lost ones, and moves each to its place when the nodes change.
//
// Invariants:
// - Each router is registered under a name of its own, so a new coordinator finds those that run.
// - A known router is replaced only after its termination notice, and when no actor of its keys is left.
import { type AnyBehavior, behavior, type Context, type Ended } from '../../api/behavior.ts'
import type { Place } from '../../api/scope.ts'
import { messageOf } from '../../core/errors.ts'
import { isWorthRetrying } from '../../core/moving/evacuation.ts'
import { declareTraits } from '../declare-traits.ts'
import type { Sends } from '../host.ts'
import { slotOf } from '../hosted.ts'
import { findOrSpawn } from '../nodes/find-or-spawn.ts'
import { isDrained, isStoppingAll, nodesWithCode } from '../nodes/node-facts.ts'
import { behaviorNamed, spawnRoot } from '../recording/recorded.ts'
import { retryLog } from '../retry.ts'
import { type Site, sites, stopOrphans, unpipe } from '../routing/routing.ts'
import type { GroupSettings, KeyedHostBehaviors, RouterTable } from './definition.ts'

const RETRY_DELAY_MS = 200
/** The range of the rendezvous-hash scores that decide which node runs a router. */
const RENDEZVOUS_SCORE_RANGE = 2 ** 30

interface CoordinatorState extends RouterTable {
  /** For each router (an actor that forwards calls to keys), by index: the node and thread where it was last placed. */
  readonly targets: Map<number, string>
  /** The indexes of the routers (the actors that forward calls to keys) that have ended and await replacement. */
  readonly lost: Set<number>
}
type CoordinatorContext = Context<CoordinatorState>

export function defineCoordinator(meta: ImportMeta, parts: KeyedHostBehaviors): AnyBehavior {
  const coordinator = behavior(meta, {
    name: `${parts.definition.name} coordinator`,
    state: (table: RouterTable): CoordinatorState => ({ ...table, targets: new Map(), lost: new Set() }),
    started(ctx: CoordinatorContext) {
      unpipe(ctx)
      ctx.state.targets.clear() // the results of moves that are under way may be lost with the old node
      for (const [index, router] of ctx.state.routers.entries()) if (router) ctx.watch(router, 'ended', index)
      sites(ctx, 'reconcile')
      ctx.after(0, 'reconcile')
    },
    handlers: {
      table: ({ state: { settings, routers } }: CoordinatorContext): RouterTable => ({ settings, routers }),
      ended(ctx: CoordinatorContext, index: number, { actor }: Ended): void {
        if (ctx.state.routers[index]?.id !== actor) return
        ctx.state.lost.add(index)
        ctx.after(0, 'reconcile')
      },
      moved(ctx: CoordinatorContext, index: number, needsRetry: boolean): void {
        if (needsRetry && ctx.state.targets.delete(index)) ctx.after(RETRY_DELAY_MS, 'reconcile')
      },
      async reconcile(ctx: CoordinatorContext): Promise<void> {
        if (isStoppingAll(ctx)) return
        const [retries, task] = [retryLog(ctx), `place the routers of '${ctx.state.settings.group}'`]
        try {
          await reconcile(ctx, parts)
          retries.succeeded(task)
        } catch (error) {
          retries.failed(task, error)
          ctx.after(RETRY_DELAY_MS, 'reconcile')
        }
      },
    },
    options: { table: { interleave: true }, reconcile: { deadline: Infinity } },
    supervision: { onFault: 'resume' },
  })
  declareTraits(coordinator, { internal: true, expendable: ['table'] })
  return coordinator
}

/** Returns the nodes that can run a group's keys: they are up, take actors, and imported its host and behavior. */
export async function nodesForRouters(by: Sends, parts: KeyedHostBehaviors, { names }: GroupSettings): Promise<Site[]> {
  while ('inner' in names) names = names.inner
  const lists = await Promise.all([names.name, parts.coordinator.name].map(name => nodesWithCode(by, name)))
  const takesActors = ({ state, self }: Site): boolean => state === 'up' && !(self && isDrained(by))
  const nodes = sites(by).filter(site => takesActors(site) && lists.every(list => list.includes(site.name)))
  return nodes.toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

async function reconcile(ctx: CoordinatorContext, parts: KeyedHostBehaviors): Promise<void> {
  const { settings, routers, targets, lost } = ctx.state
  const nodes = await nodesForRouters(ctx, parts, settings)
  if (nodes.length === 0 || isDrained(ctx)) return // a change of the nodes, or this actor's move, brings the next round
  if (!nodes.some(({ self }) => self)) return ctx.moveTo({ node: nodes[0]!.name })
  const kind = parts.router(await behaviorNamed(ctx, settings.names), settings)
  const ended = [...lost].map(index => routers[index]!)
  if (ended.length > 0) await stopOrphans(ctx, ended)
  // Move no router while a node is suspected to be down, as that node may come back.
  const mayMove = sites(ctx).every(({ state }) => state !== 'suspect')
  const rounds = settings.routers.map(async (router, index) => {
    const [site, on] = chooseRouterLocation(ctx, parts, router, nodes)
    const target = `${site.id} ${on.thread}`
    if (routers[index] === undefined || lost.has(index)) {
      const name = JSON.stringify([settings.group, router])
      const spawn = () => spawnRoot(ctx, kind, index, { name, on, pinned: true })
      ctx.watch((routers[index] = (await findOrSpawn(() => ctx.lookup(kind, name), spawn)) as never), 'ended', index)
      lost.delete(index)
      targets.delete(index)
    }
    if (!mayMove || targets.get(index) === target) return
    targets.set(index, target)
    const needsRetry = Promise.allSettled([routers[index].move(on)]).then(([move]) => isWorthRetrying(move))
    ctx.pipe(needsRetry, 'moved', index)
  })
  for (const round of await Promise.allSettled(rounds)) if (round.status === 'rejected') throw round.reason
}

function chooseRouterLocation(
  ctx: CoordinatorContext,
  { definition }: KeyedHostBehaviors,
  router: string,
  nodes: readonly Site[],
): [Site, Place] {
  const { group, options } = ctx.state.settings
  let wanted: { node?: string; thread?: number | undefined } = {}
  try {
    wanted = definition.place?.(router, nodes, options) ?? {}
  } catch (error) {
    ctx.log.error(`'${definition.name}' could not place the router '${router}' of '${group}': ${messageOf(error)}`)
  }
  // Rendezvous hashing: only the routers of a node that comes or goes change their node.
  const score = ({ name }: Site): number => slotOf(`${group} ${router} ${name}`, RENDEZVOUS_SCORE_RANGE)
  const site = nodes.find(({ name }) => name === wanted.node) ?? nodes.reduce((a, b) => (score(b) > score(a) ? b : a))
  const { name, threads } = site
  const thread = [0, ...threads].find(one => one === wanted.thread) ?? threads[slotOf(router, threads.length)]!
  return [site, name === '' ? { thread } : { node: name, thread }]
}
