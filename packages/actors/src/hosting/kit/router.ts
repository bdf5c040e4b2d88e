// A router of a `keyedHost` group. It spawns a key's actor as its child, and forwards the key's messages to it.
//
// Invariants:
// - A key has at most one actor at a time. While that ends, its messages are parked in order for the next one.
// - The state is plain data. The router moves as a shard does: it carries its quiet keys, and fetches the others.
import type { AnyBehavior, Context } from '../../api/behavior.ts'
import type { Ref } from '../../api/ref.ts'
import { readCall, writeCall } from '../../core/actors/call.ts'
import {
  KEY_ACTOR_STOPPING,
  FLUSH,
  RETURNED_MESSAGE_METHOD,
  queueKeyForUnhandledMessages,
} from '../../core/behaviors/built-in.ts'
import { SystemClosed } from '../../core/errors.ts'
import { declareTraits } from '../declare-traits.ts'
import { composed, keyed, openStoreFor, persistentName, rulesOf } from '../hosted.ts'
import { carriedKeys, fetchKeys, isCarried, MAX_BATCH_KEYS } from '../keys/key-moves.ts'
import { keyGate } from '../overload/key-gate.ts'
import { retry } from '../retry.ts'
import { handOver } from '../routing/hand-over.ts'
import { isGone, registerRouter, stopOrphans } from '../routing/routing.ts'
import { turnAway } from '../routing/turn-away.ts'
import { type GroupSettings, type KeyedHostBehaviors, groupProxyOnThisThread, refuseCall } from './definition.ts'
import { isRepeatedCall, type IdempotentCallTable, recordCallOutcome, runCallOnce } from './keyed-calls.ts'

/** After a router has moved, the delay between its attempts to move its keys' remaining actors to its new thread. */
const MOVE_ACTORS_TO_ROUTER_RETRY_MS = 1_000
/** The rules of a router's forwarding handlers: they interleave, and only the forwarded ask's own deadline applies. */
const FORWARDING_HANDLER_OPTIONS = { interleave: true, deadline: Infinity }

type Actor = Ref<Record<string, (...args: unknown[]) => unknown>>
interface RouterState extends IdempotentCallTable {
  readonly index: number
  readonly actors: Map<string, Actor>
  /** The keys whose actors are stopping. */
  readonly ending: Set<string>
}
type RouterContext = Context<RouterState>

export function defineRouter(meta: ImportMeta, parts: KeyedHostBehaviors): KeyedHostBehaviors['router'] {
  const name = `${parts.definition.name} router`
  const router = composed<GroupSettings, AnyBehavior>(meta, name, (inner, settings) => ({
    state: (index: number): RouterState => ({ index, actors: new Map(), ending: new Set(), calls: new Map() }),
    // Omit the keys' actors that move along with this router: they get new refs, which `started` fills in.
    snapshot: (state: RouterState) => ({
      ...state,
      actors: new Map([...state.actors].filter(([, one]) => !isCarried(one))),
    }),
    restore: (state: RouterState) => state,
    upgrade: (_from: number, state: RouterState) => state,
    started: (ctx: RouterContext, why: string) => start(ctx, parts, inner, settings, why),
    handlers: {
      route: (ctx: RouterContext, key: string, method: string, ...args: unknown[]) =>
        route(ctx, parts, inner, settings, key, method, args),
      stopKey: (ctx: RouterContext, key: string, drain: boolean) => stopKey(ctx, settings, key, drain),
      ended(ctx: RouterContext, key: string): void {
        ctx.state.actors.delete(key)
        ctx.state.ending.delete(key)
        // Each release requeues at the front, so the older messages that the stopped actor gave back go last.
        for (const parked of [key, queueKeyForUnhandledMessages(key)]) keyGate(ctx, settings.group).release(parked)
      },
      settled: recordCallOutcome,
    },
    options: {
      route: FORWARDING_HANDLER_OPTIONS,
      stopKey: FORWARDING_HANDLER_OPTIONS,
      ended: FORWARDING_HANDLER_OPTIONS,
      settled: FORWARDING_HANDLER_OPTIONS,
    },
    supervision: { onFault: 'resume' }, // a restart would forget the actors
  }))
  declareTraits<RouterState, GroupSettings>(router, {
    label: 'router',
    router: true,
    internal: true,
    savedKeys: () => undefined, // marks it as a shard, whose keys move with it
    holdKey,
    inspection: {
      copies: ({ state: { index, actors }, options: { group, behavior, routers } }) => ({
        ...{ group, behavior, shardCount: routers.length },
        shards: [{ shard: index, keys: actors.size }],
      }),
      keyRef: async (one, key) => keyed(one.by, await one.inner(), parts.proxy, one.options.group).at(key),
    },
  })
  return router
}

async function start(
  ctx: RouterContext,
  parts: KeyedHostBehaviors,
  inner: AnyBehavior,
  settings: GroupSettings,
  why: string,
): Promise<void> {
  const { state, signal } = ctx
  const { group } = settings
  for (const [key, child] of carriedKeys(ctx)) registerKeyActor(ctx, key, child)
  ctx.elapsed() // starts the clock, which says for how long the router has known all idempotency keys
  registerRouter(ctx, keyed(ctx, inner, parts.proxy, group))
  groupProxyOnThisThread(ctx, parts, group).tell.open(settings)
  keyGate(ctx, group, persistentName(inner) === undefined ? 'memory' : 'stored').putBackAll()
  await openStoreFor(ctx, inner, group)
  // A router that has lost its state stops its former actors on other threads, so that no key gets two actors.
  if (why === 'revived' || why === 'restarted') await stopOrphans(ctx, [ctx.self])
  if (why !== 'moved') return
  const fetchAll = async (): Promise<boolean> => {
    const actors = [...state.actors].flatMap(([key, actor]) => (state.ending.has(key) ? [] : [actor]))
    let isDone = true
    while (actors.length > 0) if ((await fetchKeys(ctx, actors.splice(-MAX_BATCH_KEYS))) !== 'done') isDone = false
    return isDone
  }
  retry({ every: MOVE_ACTORS_TO_ROUTER_RETRY_MS, signal }, fetchAll).catch(() => {}) // the router moved or has ended
}
function registerKeyActor(ctx: RouterContext, key: string, actor: Actor): void {
  ctx.state.actors.set(key, actor)
  ctx.watch(actor, 'ended', key)
}

function route(
  ctx: RouterContext,
  { definition, proxy }: KeyedHostBehaviors,
  inner: AnyBehavior,
  { group, options }: GroupSettings,
  key: string,
  method: string,
  args: unknown[],
): unknown {
  const { actors, ending } = ctx.state
  const gate = keyGate(ctx, group)
  if (method === FLUSH)
    return args[0] === KEY_ACTOR_STOPPING ? confirmKeyActorStop(ctx, key, args[1] as string) : undefined
  if (method === RETURNED_MESSAGE_METHOD) {
    if (actors.get(key)?.id === args[0]) return gate.hold(ctx, queueKeyForUnhandledMessages(key))
    ;[, method, ...args] = args as [string, string, ...unknown[]]
  }
  if (gate.tryAppendToKeyOverflow(ctx, key)) return undefined
  // The key's actor may have stayed behind when the router moved, on a node that is now lost.
  if (actors.has(key) && isGone(ctx, actors.get(key)!)) ending.add(key)
  if (ending.has(key)) return gate.hold(ctx, key)
  if (!actors.has(key) && gate.parks(ctx, key)) return undefined
  const call = definition.admit !== undefined || definition.idempotencyKeys ? readCall(method, args) : undefined
  try {
    // A repeated idempotent call is always admitted, or its caller would conclude that the first call has not run.
    if (call?.handler.startsWith('~') === false && !isRepeatedCall(ctx.state, `${group}/${key}`, call))
      definition.admit?.(key, call, actors, options)
    if (!actors.has(key)) {
      const as = keyed(ctx, inner, proxy, group).at(key)
      registerKeyActor(ctx, key, ctx.spawn(inner, options.init, { as, pinned: true }) as Actor)
    }
  } catch (error) {
    return error instanceof SystemClosed ? turnAway(ctx) : refuseCall(ctx, `${group}/${key}`, method, args, error)
  }
  const actor = actors.get(key)!
  // A persistent actor deduplicates idempotency keys itself, so the router only forwards its calls.
  if (call?.key === undefined || persistentName(inner) !== undefined) return handOver(ctx, actor, method, args)
  if (rulesOf(inner, call.handler)?.readonly !== true) return runCallOnce(ctx, `${group}/${key}`, actor, call, call.key)
  return ctx.forward(actor, ...writeCall({ ...call, key: undefined })) // a read is never replayed
}

/** Stops a key's actor. The request is set aside until the actor has ended, then handled again, and replies then. */
function stopKey(ctx: RouterContext, { group }: GroupSettings, key: string, drain: boolean): void {
  const [actor, gate] = [ctx.state.actors.get(key), keyGate(ctx, group)]
  if (gate.tryAppendToKeyOverflow(ctx, key)) return
  if (actor === undefined) return void (gate.has(key) && gate.parks(ctx, key))
  if (holdKey(ctx.state, key, actor.id)) actor.stop({ drain }).catch(() => {}) // the watch reports the end
  gate.hold(ctx, key)
}
/** Makes the router hold back a key's messages while its actor `id` stops. False if `id` is not its running actor. */
function holdKey({ actors, ending }: RouterState, key: string, id: string): boolean {
  if (actors.get(key)?.id !== id || ending.has(key)) return false
  ending.add(key)
  return true
}
/** Handles the notice that a key's actor is stopping. The router's `stop()` confirms that no more messages follow. */
function confirmKeyActorStop({ state }: RouterContext, key: string, id: string): boolean {
  holdKey(state, key, id)
  const actor = state.actors.get(key)
  if (actor?.id === id) actor.stop().catch(() => {})
  return actor?.id === id
}
