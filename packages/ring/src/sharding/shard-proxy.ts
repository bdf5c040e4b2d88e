// Each thread's proxy for a sharded group. It gets the shard table from the coordinator, after which senders bypass it.
// If keys have their own hosts, it stays in the path and forwards to these (host-proxy.ts).
//
// Invariants:
// - The proxy forwards messages in arrival order.
// - A message for a lost shard waits here, with all behind it, until the shard is replaced. Other shards are reached
//   directly meanwhile. The mailbox bounds the waiting messages, and an ask waits no longer than its deadline.
// - If no coordinator is found for LOOKUP_TIMEOUT_MS, and no node has a region, the proxy fails all waiting messages
//   and stops. In a closing system it gives up earlier, which is not a fault.
import {
  Aborted,
  after,
  behavior,
  type Context,
  type Ended,
  InvalidCall,
  type Later,
  type Ref,
  select,
  settled,
  TurnEnded,
} from '@troupe/actors'
import {
  CENSUS,
  type CensusQuestion,
  declareTraits,
  detached,
  direct,
  isGone,
  keyed,
  sites,
  slotOf,
} from '@troupe/actors/hosting'
import { behaviorOfProxy, closing, keyGate, perThread } from '@troupe/actors/internal'
import { BROADCAST_TO_SHARDS, fanOut, FLUSH, oneKeyPerShard, turnAway } from '@troupe/actors/internal'
import { countActors } from './census.ts'
import { closingError } from './closed.ts'
import type { UntypedRef } from './keys/keyed-actor.ts'
import { ANY, FIND_HOST, hostProxy, hostProxyName, NoShard, ONCE } from './host-proxy.ts'
import { hasRegion } from './group.ts'
import { paced } from './pacing.ts'
import { type Shard, shardCoordinator, type ShardCoordinator } from './shard-coordinator.ts'
import { NO_TABLE, type Table } from './shard-table.ts'

interface State {
  readonly group: string
  table: Table
  /**
   * True while the proxy holds a message until its shard is available. Senders must not bypass the proxy meanwhile, or
   * they would overtake that message.
   */
  holds: boolean
  /**
   * For each key, the local proxy that forwards straight to its replicated actor. Used only in groups like
   * `sharded(replicated(…))`.
   */
  readonly hosts: Map<string, HostProxy>
  /**
   * Resolves when a newer shard table arrives, and rejects if none will. A message whose shard is unavailable waits for
   * it. The proxy never moves, so this need not be plain data.
   */
  news: PromiseWithResolvers<void>
  /** The open request for the next table: the id of the coordinator that has it, and how to give it up. */
  poll?: { readonly by: string; readonly giveUp: () => void }
}
type Ctx = Context<State, 'route' | 'routeOnce' | 'stopKey' | 'learned'>

type ShardRouter = Ref<Required<Shard>>
/**
 * A handle to the local proxy for one key's replicated actor. `how` is ANY for an ordinary message, or ONCE for a
 * deduplicated tell.
 */
interface HostProxy {
  at(how: string): UntypedRef
}

/** How long to look for a coordinator. Longer than it takes to detect a stopped node and replace its coordinator. */
const LOOKUP_TIMEOUT_MS = 4_000
/** The delay between two lookups of the coordinator. */
const RETRY_DELAY_MS = 20
/** How often a message that waits for a table checks whether its shard has been found. */
const CHECK_INTERVAL_MS = 500
/** How many proxies of a thread wait for a table. The interval grows to 1 ms for each, which limits their checks. */
const waitingProxiesOf = perThread(() => ({ count: 0 }))

export const shardProxy = behavior(import.meta, {
  name: 'shard gateway',
  state: (group: string): State => ({
    group,
    table: NO_TABLE,
    holds: false,
    hosts: new Map(),
    news: Promise.withResolvers(),
  }),
  started(ctx) {
    followTables(ctx).catch(() => {}) // the proxy has stopped
  },
  handlers: {
    route(ctx, key: string, method: string, ...args: unknown[]): void | Promise<void> | Later<number> {
      if (method === FIND_HOST) return askForHost(ctx, key, args[0])
      if (method === FLUSH && args[0] === BROADCAST_TO_SHARDS) return sendToAllShards(ctx, args.slice(1)) as never
      if (method === CENSUS) return census(ctx, key, args[0] as CensusQuestion)
      const toHost = (proxy: HostProxy): void => ctx.forward(proxy.at(ANY), method, ...args)
      return forward(ctx, key, router => ctx.forward(router, 'route', key, method, ...args), toHost)
    },
    routeOnce(
      ctx,
      key: string,
      from: string,
      number: number,
      method: string,
      ...args: unknown[]
    ): void | Promise<void> {
      const toHost = (proxy: HostProxy): void => ctx.forward(proxy.at(ONCE), method, from, number, ...args)
      return forward(ctx, key, router => ctx.forward(router, 'routeOnce', key, from, number, method, ...args), toHost)
    },
    stopKey(ctx, key: string, drain: boolean): void | Promise<void> {
      return forward(ctx, key, router => ctx.forward(router, 'stopKey', key, drain))
    },
    /**
     * Takes a new table, or with `ended` the end of a coordinator. They share a handler because refs name the proxy's
     * handlers, and other releases refuse more of them.
     */
    learned(ctx, table: Table | undefined, ended?: Ended) {
      const { state } = ctx
      if (ended !== undefined) return ended.actor === state.poll?.by ? state.poll.giveUp() : undefined
      const { news, group } = state
      if (table === undefined) {
        news.promise.catch(() => {}) // avoids an unhandled rejection if no message is waiting
        const isClosing = closing(ctx)
        news.reject(
          isClosing() ? closingError(group) : new InvalidCall(`there is no group '${group}': spawn sharded(…) first`),
        )
        return ctx.stop()
      }
      state.table = table
      state.news = Promise.withResolvers()
      if (!state.holds) routeDirectly(ctx)
      news.resolve()
    },
  },
  options: {
    route: { deadline: Infinity },
    routeOnce: { deadline: Infinity },
    stopKey: { deadline: Infinity },
    learned: { interleave: true },
  },
  supervision: { onFault: 'stop' },
})
declareTraits(shardProxy, { label: 'shard proxy', router: true, internal: true, census: true, expendable: ['learned'] })

type ToShard = (router: ShardRouter) => void
type ToHost = (proxy: HostProxy) => void

/**
 * Forwards a message with `toHost`, if given, when a wrapper such as `replicated` runs the keys' actors. Otherwise
 * forwards it to the key's shard, waiting for that shard if necessary.
 */
function forward(ctx: Ctx, key: string, toShard: ToShard, toHost?: ToHost): void | Promise<void> {
  if (!tryForward(ctx, key, toShard, toHost)) return waitAndForward(ctx, key, toShard, toHost)
  routeDirectly(ctx)
}
async function waitAndForward(ctx: Ctx, key: string, toShard: ToShard, toHost: ToHost | undefined): Promise<void> {
  const { state } = ctx
  state.holds = true
  while (!tryForward(ctx, key, toShard, toHost)) await waitForChange(ctx)
  state.holds = false
  routeDirectly(ctx)
}
/** Waits for a newer table, but only briefly: a shard that had left a lost node is found again without one. */
async function waitForChange(ctx: Ctx): Promise<void> {
  const { state, signal } = ctx
  const news = state.news.promise
  const waiting = waitingProxiesOf(ctx)
  const late = after(Math.max(CHECK_INTERVAL_MS, ++waiting.count))
  const first = await select({ news: settled(news), late }, { signal }).finally(() => waiting.count--)
  if (first.case === 'news') await news
}
function tryForward(ctx: Ctx, key: string, toShard: ToShard, toHost: ToHost | undefined): boolean {
  if (toHost !== undefined && ctx.state.table.isHosted === true) {
    const { hosts, group } = ctx.state
    const gate = keyGate(ctx, group)
    if (!gate.tryAppendToKeyOverflow(ctx, key) && (hosts.has(key) || !gate.parks(ctx, key)))
      toHost(hostProxyOf(ctx, key))
    return true
  }
  const router = routerOf(ctx, key)
  if (router === undefined) return false
  toShard(router)
  return true
}
/**
 * Lets senders bypass this proxy and send straight to the shards, unless a wrapper such as `replicated` runs the keys'
 * actors.
 */
function routeDirectly(ctx: Ctx): void {
  const { routers, isHosted } = ctx.state.table
  direct(ctx, isHosted === true ? [] : routers)
}
function hostProxyOf(ctx: Ctx, key: string): HostProxy {
  const { hosts, group } = ctx.state
  let proxy = hosts.get(key)
  if (proxy === undefined)
    hosts.set(key, (proxy = keyed(ctx, hostProxy, hostProxy, hostProxyName(group, key)) as unknown as HostProxy))
  return proxy
}
/**
 * Asks a key's shard for the ref of the key's replicated actor, on behalf of that key's proxy. Throws NoShard instead
 * of waiting for a lost shard, which would block other keys. The key's proxy retries.
 */
function askForHost(ctx: Ctx, key: string, firstCall: unknown): void {
  const router = routerOf(ctx, key)
  if (router === undefined) throw NoShard()
  ctx.forward(router, 'report', key, undefined, firstCall)
}
/** Forwards a broadcast to all shards, for a sender that does not know their number. Later messages wait behind it. */
async function sendToAllShards(ctx: Ctx, request: unknown[]): Promise<unknown> {
  const { state } = ctx
  state.holds = true
  while (state.table.routers.length === 0) await waitForChange(ctx)
  state.holds = false
  if (state.table.isHosted === true) return turnAway(ctx)
  const shardIds = state.table.routers.map(({ id }) => id)
  return fanOut(ctx, oneKeyPerShard(shardIds.length), [FLUSH, ...request], () => undefined, shardIds)
}
function census(ctx: Ctx, key: string, question: CensusQuestion): void | Promise<void> | Later<number> {
  if (question === 'count') return countActors(ctx, ctx.state.table)
  return forward(ctx, key, router => ctx.forward(router, 'report', undefined, key))
}
function routerOf(ctx: Ctx, key: string): ShardRouter | undefined {
  const { routers } = ctx.state.table
  if (routers.length === 0) return undefined
  const router = routers[slotOf(key, routers.length)]! as ShardRouter
  return isGone(ctx, router) ? undefined : router
}

/** The last table received, and the id of its coordinator. Another coordinator may number its epochs from the start. */
interface ReceivedTable {
  readonly by: string
  readonly table: Table
}

/** Long-polls the coordinator for new tables, for as long as the proxy lives. */
async function followTables(ctx: Ctx): Promise<void> {
  let last: ReceivedTable | undefined = { by: '', table: NO_TABLE }
  do {
    last = await nextTable(ctx, last)
    ctx.self.tell.learned(last?.table)
  } while (last !== undefined)
}
/** Waits for a table newer than `last`. Returns undefined if the group does not exist. */
async function nextTable(ctx: Ctx, last: ReceivedTable): Promise<ReceivedTable | undefined> {
  const [isClosing, { signal }] = [closing(ctx), ctx]
  const group = { name: ctx.state.group, behavior: behaviorOfProxy(ctx) }
  const pause = (): Promise<undefined> => select({ paused: after(RETRY_DELAY_MS) }, { signal }).then(() => undefined)
  // the pause holds its place in the queue, which limits the rate of all proxies' lookups
  const find = async () => (await ctx.lookup(shardCoordinator, group.name)) ?? (isClosing() ? undefined : await pause())
  for (let attempt = 1; ; attempt++) {
    try {
      const coordinator = await paced(ctx, 'find', group.behavior, find)
      if (coordinator !== undefined) return await pollTable(ctx, coordinator, last)
    } catch (error) {
      // not SystemClosed, which the coordinator's node may send as it closes
      if (error instanceof TurnEnded || error instanceof Aborted || isClosing()) return undefined
      await paced(ctx, 'find', group.behavior, pause)
    }
    if (isClosing()) return undefined
    if (attempt % (LOOKUP_TIMEOUT_MS / RETRY_DELAY_MS) !== 0) continue
    // a region spawns a coordinator in the end, but may wait behind many others
    const regions = await Promise.all(sites(ctx).map(({ id }) => hasRegion(ctx, id, group).catch(() => false)))
    if (!regions.includes(true)) return undefined
  }
}
async function pollTable(ctx: Ctx, coordinator: Ref<ShardCoordinator>, last: ReceivedTable): Promise<ReceivedTable> {
  const known = coordinator.id === last.by ? last.table.epoch : 0
  const { promise: givenUp, reject: giveUp } = Promise.withResolvers<never>()
  ctx.state.poll = { by: coordinator.id, giveUp } // throws if the proxy has ended, so it precedes the ask
  ctx.watch(coordinator, 'learned', undefined) // a coordinator that stops never answers what it has deferred
  // an open ask would keep a replaced thread alive. The signal is its own, as polls that were given up keep listening
  const signal = AbortSignal.any([ctx.signal])
  // no deadline: the table serves all messages, not only the ask that happens to be waiting
  const asked = detached(coordinator).with({ deadline: Infinity, signal }).ask.table(known)
  return { by: coordinator.id, table: await Promise.race([asked, givenUp]) }
}
