// Each thread's way to a sharded group: has the coordinator tell it which shards there are, and is passed by. Where
// keys have hosts of their own it stays, and passes messages to these (host-gateway.ts).
//
// Invariants: it forwards in the order in which messages have come. What is for a shard that is lost waits here until
// there is another one, and all behind it; of all other shards nothing comes here meanwhile. Its mailbox bounds what
// waits, and an ask waits no longer than whoever has asked. Where nobody knows of the group for GIVEN_UP ms, it ends,
// and says so to all that waits. In a system that closes it does not wait so long, and that is no fault.
import {
  after,
  behavior,
  type Context,
  InvalidCall,
  type Later,
  type Ref,
  select,
  SystemClosed,
  TurnEnded,
} from '@troupe/actors'
import {
  answersCensus,
  CENSUS,
  type CensusQuestion,
  closing,
  direct,
  isGone,
  keyed,
  lasting,
  type Router,
  slotOf,
} from '@troupe/actors/hosting'
import { countActors, type ReportingShard } from './census.ts'
import { closed } from './closed.ts'
import type { UntypedRef } from './keyed-actor.ts'
import { ANY, BY_SHARD, HOST, hostGateway, hostGatewayName, NoShard, ONCE } from './host-proxy.ts'
import { shardCoordinator } from './shard-coordinator.ts'
import { NO_TABLE, type Table } from './shard-table.ts'

interface State {
  readonly group: string
  table: Table
  /** Whether a message is held back, in a turn that waits: until that has gone on none may pass this one by. */
  holds: boolean
  /** The ways to keys that have a host of their own. */
  readonly hosts: Map<string, HostGateway>
  /** Settles when there is a newer one, or will never be. It stays on its thread, so it need not be plain data. */
  news: PromiseWithResolvers<void>
}
type Ctx = Context<State, 'route' | 'routeOnce' | 'stopKey' | 'learned'>

type ShardRouter = Ref<Required<Router>>
/** Whatever is sent to a key's host. */
interface HostGateway {
  at(how: string): UntypedRef
}

/** ms: longer than it takes to find out that a node has stopped, and who stands in for its coordinator. */
const GIVEN_UP = 4_000
/** ms between two attempts. */
const AGAIN = 20

export const shardGateway = behavior(import.meta, {
  name: 'shard gateway',
  state: (group: string): State => ({
    group,
    table: NO_TABLE,
    holds: false,
    hosts: new Map(),
    news: Promise.withResolvers(),
  }),
  started(ctx) {
    follow(ctx).catch(() => {}) // it has ended
  },
  handlers: {
    route(ctx, key: string, method: string, ...args: unknown[]): void | Promise<void> | Later<number> {
      if (method === HOST) return askForHost(ctx, key)
      if (method === CENSUS) return census(ctx, key, args[0] as CensusQuestion)
      if (method === BY_SHARD) {
        const [own, ...rest] = args as [string, ...unknown[]]
        return pass(ctx, key, router => ctx.forward(router, 'route', key, own, ...rest))
      }
      const toHost = (gateway: HostGateway): void => ctx.forward(gateway.at(ANY), method, ...args)
      return pass(ctx, key, router => ctx.forward(router, 'route', key, method, ...args), toHost)
    },
    routeOnce(
      ctx,
      key: string,
      from: string,
      number: number,
      method: string,
      ...args: unknown[]
    ): void | Promise<void> {
      if (method === BY_SHARD) {
        const [own, ...rest] = args as [string, ...unknown[]]
        return pass(ctx, key, router => ctx.forward(router, 'routeOnce', key, from, number, own, ...rest))
      }
      const toHost = (gateway: HostGateway): void => ctx.forward(gateway.at(ONCE), method, from, number, ...args)
      return pass(ctx, key, router => ctx.forward(router, 'routeOnce', key, from, number, method, ...args), toHost)
    },
    stopKey(ctx, key: string, drain: boolean): void | Promise<void> {
      return pass(ctx, key, router => ctx.forward(router, 'stopKey', key, drain))
    },
    learned(ctx, table: Table | undefined) {
      const { state } = ctx
      const { news, group } = state
      if (table === undefined) {
        news.promise.catch(() => {}) // nobody may be waiting
        const isClosing = closing(ctx)
        news.reject(
          isClosing() ? closed(group) : new InvalidCall(`there is no group '${group}': spawn sharded(…) first`),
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
answersCensus(shardGateway.name)

type ToShard = (router: ShardRouter) => void
type ToHost = (gateway: HostGateway) => void

/**
 * Gives it to the key's host, where keys have their own and `toHost` is given; else to its shard, as soon as there is
 * one.
 */
function pass(ctx: Ctx, key: string, toShard: ToShard, toHost?: ToHost): void | Promise<void> {
  if (!hasPassed(ctx, key, toShard, toHost)) return wait(ctx, key, toShard, toHost)
  routeDirectly(ctx)
}
async function wait(ctx: Ctx, key: string, toShard: ToShard, toHost: ToHost | undefined): Promise<void> {
  const { state } = ctx
  state.holds = true
  while (!hasPassed(ctx, key, toShard, toHost)) await state.news.promise
  state.holds = false
  routeDirectly(ctx)
}
function hasPassed(ctx: Ctx, key: string, toShard: ToShard, toHost: ToHost | undefined): boolean {
  if (toHost !== undefined && ctx.state.table.isHosted === true) {
    toHost(hostGatewayOf(ctx, key))
    return true
  }
  const router = routerOf(ctx, key)
  if (router === undefined) return false
  toShard(router)
  return true
}
/** Messages go straight to the shards from now on; or all come here, as the hosts of keys are none of this group's. */
function routeDirectly(ctx: Ctx): void {
  const { routers, isHosted } = ctx.state.table
  direct(ctx, isHosted === true ? [] : routers)
}
function hostGatewayOf(ctx: Ctx, key: string): HostGateway {
  const { hosts, group } = ctx.state
  let gateway = hosts.get(key)
  if (gateway === undefined)
    hosts.set(
      key,
      (gateway = keyed(ctx, hostGateway, hostGateway, hostGatewayName(group, key)) as unknown as HostGateway),
    )
  return gateway
}
/** For the key's way itself, which asks again where this is refused: nobody else is to wait for a shard. */
function askForHost(ctx: Ctx, key: string): void {
  const router = routerOf(ctx, key)
  if (router === undefined) throw NoShard()
  ctx.forward(router as unknown as Ref<{ report(key: string): unknown }>, 'report', key)
}
function census(ctx: Ctx, key: string, question: CensusQuestion): void | Promise<void> | Later<number> {
  if (question === 'count') return countActors(ctx, ctx.state.table)
  return pass(ctx, key, router => ctx.forward(router as unknown as ReportingShard, 'report', undefined, key))
}
function routerOf(ctx: Ctx, key: string): ShardRouter | undefined {
  const { routers } = ctx.state.table
  if (routers.length === 0) return undefined
  const router = routers[slotOf(key, routers.length)]! as ShardRouter
  return isGone(ctx, router) ? undefined : router
}

/** What was told last, and by which coordinator: another one may have begun to count anew. */
interface Told {
  readonly by: string
  readonly table: Table
}

/** As long as it lives, it hears of each new table. */
async function follow(ctx: Ctx): Promise<void> {
  let told: Told | undefined = { by: '', table: NO_TABLE }
  do {
    told = await next(ctx, told)
    ctx.self.tell.learned(told?.table)
  } while (told !== undefined)
}
/** Undefined where there is no coordinator to tell of one. */
async function next(ctx: Ctx, told: Told): Promise<Told | undefined> {
  const isClosing = closing(ctx)
  for (let waited = 0; waited < GIVEN_UP; waited += AGAIN) {
    try {
      const coordinator = await ctx.lookup(shardCoordinator, ctx.state.group)
      if (coordinator !== undefined) {
        const known = coordinator.id === told.by ? told.table.epoch : 0
        // not only for whoever waits just now, who may give up earlier
        const asked = lasting(coordinator).with({ deadline: Infinity }).ask.table(known)
        return { by: coordinator.id, table: await asked }
      }
    } catch (error) {
      if (error instanceof SystemClosed || error instanceof TurnEnded) break
    }
    if (isClosing()) break
    await select({ later: after(AGAIN) })
  }
  return undefined
}
