// The proxy of a `keyedHost` on each thread. It gets the routers from the coordinator, after which senders bypass it.
//
// Invariants:
// - It forwards messages in the order of their arrival. One whose router is lost waits here, with all behind it.
// - Once it knows the group's settings, it watches the coordinator, and spawns the next one.
import { behavior, type Context } from '../../api/behavior.ts'
import type { Ref } from '../../api/ref.ts'
import { Refusal } from '../../core/errors.ts'
import { declareTraits } from '../declare-traits.ts'
import { detached } from '../detached.ts'
import { direct, slotOf } from '../hosted.ts'
import { findOrSpawn } from '../nodes/find-or-spawn.ts'
import { isDrained, isStoppingAll } from '../nodes/node-facts.ts'
import { spawnOnWorker } from '../nodes/spawn-on-worker.ts'
import { retry, retryLog } from '../retry.ts'
import { isGone } from '../routing/routing.ts'
import { turnAway } from '../routing/turn-away.ts'
import { type GroupSettings, type KeyedHostBehaviors, refuseCall, type RouterTable } from './definition.ts'

const RETRY_DELAY_MS = 50
/** How long a thread looks for a keyed group that it has never reached: long enough to replace a lost coordinator. */
const GROUP_LOOKUP_TIMEOUT_MS = 4_000

interface ProxyState {
  readonly group: string
  table?: RouterTable
  coordinator?: Ref<{ table(): RouterTable }> | undefined
}
type ProxyContext = Context<ProxyState>

export function defineProxy(meta: ImportMeta, parts: KeyedHostBehaviors): KeyedHostBehaviors['proxy'] {
  const { name, idempotencyKeys = false } = parts.definition
  const proxy = behavior(meta, {
    name: `${name} proxy`,
    state: (group: string): ProxyState => ({ group }),
    handlers: {
      route: (ctx: ProxyContext, key: string, method: string, ...args: unknown[]) =>
        forwardToRouter(ctx, parts, 'route', key, [method, ...args]),
      stopKey: (ctx: ProxyContext, key: string, drain: boolean) => forwardToRouter(ctx, parts, 'stopKey', key, [drain]),
      async open(ctx: ProxyContext, settings: GroupSettings): Promise<GroupSettings> {
        ctx.state.table ??= { settings, routers: settings.routers.map(() => undefined) }
        await fetchRouterTable(ctx, parts, () => ctx.state.table!.routers.every(router => router !== undefined))
        return ctx.state.table.settings
      },
      async coordinatorEnded(ctx: ProxyContext): Promise<void> {
        ctx.state.coordinator = undefined
        await fetchRouterTable(ctx, parts, () => ctx.state.coordinator !== undefined || isDrained(ctx))
      },
    },
    options: {
      route: { deadline: Infinity },
      stopKey: { deadline: Infinity },
      open: { deadline: Infinity },
      coordinatorEnded: { deadline: Infinity },
    },
    supervision: { onFault: 'resume' },
  })
  declareTraits(proxy, { router: true, internal: true, idempotencyKeys, expendable: ['open'] })
  return proxy
}

async function forwardToRouter(
  ctx: ProxyContext,
  parts: KeyedHostBehaviors,
  handler: string,
  key: string,
  rest: unknown[],
): Promise<unknown> {
  const { state } = ctx
  const hasTable = (): boolean => state.table !== undefined
  if (!hasTable() && !(await fetchRouterTable(ctx, parts, hasTable, GROUP_LOOKUP_TIMEOUT_MS))) return turnAway(ctx)
  const { settings } = state.table!
  let index: number
  try {
    index = routerIndexForKey(parts, settings, key)
  } catch (error) {
    const [method, ...args] = handler === 'route' ? rest : ['stop']
    return refuseCall(ctx, `${state.group}/${key}`, method as string, args, error)
  }
  const isReachable = (): boolean => {
    const router = state.table!.routers[index]
    return router !== undefined && !isGone(ctx, router)
  }
  if (!isReachable() && !(await fetchRouterTable(ctx, parts, isReachable))) return turnAway(ctx)
  const { routers } = state.table!
  ctx.forward(routers[index]!, handler as 'route', key, ...(rest as [string]))
  direct(ctx, routers, next => {
    try {
      return routerIndexForKey(parts, settings, next)
    } catch {
      return routers.length // no router, so the message comes here, and is turned away
    }
  })
  return undefined
}

function routerIndexForKey(
  { definition }: KeyedHostBehaviors,
  { group, routers, options }: GroupSettings,
  key: string,
): number {
  if (definition.routerOf === undefined) return slotOf(key, routers.length)
  const index = routers.indexOf(definition.routerOf(key, options)!)
  if (index >= 0) return index
  throw new Refusal('no-router', key, { message: `${group}/${key}: '${definition.name}' has no router for this key` })
}

/** Asks the coordinator for the group's routers until `isDone`. Returns false on a timeout, or if the system closes. */
async function fetchRouterTable(
  ctx: ProxyContext,
  parts: KeyedHostBehaviors,
  isDone: () => boolean,
  within = Infinity,
): Promise<boolean> {
  const { state, signal } = ctx
  const [retries, task] = [retryLog(ctx), `reach the coordinator of '${state.group}'`]
  const attempt = async (): Promise<boolean> => {
    if (isDone() || isStoppingAll(ctx)) return true
    try {
      const find = () => ctx.lookup(parts.coordinator, state.group)
      const spawn = () => spawnOnWorker(ctx, parts.coordinator, state.table, state.group)
      const found = (await (state.table === undefined ? find() : findOrSpawn(find, spawn))) as ProxyState['coordinator']
      if (found === undefined) return false
      state.table = await detached(found).ask.table()
      ctx.watch((state.coordinator = found), 'coordinatorEnded')
      retries.succeeded(task)
    } catch (error) {
      retries.failed(task, error)
    }
    return isDone()
  }
  await retry({ every: RETRY_DELAY_MS, signal, ...(within < Infinity && { within }) }, attempt)
  return isDone()
}
