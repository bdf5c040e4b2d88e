// A shard: the router of its keys. It spawns the actor of a key as its child when the first message for it comes, and
// forwards to it what comes from then on.
//
// Invariants: of a key there is at most one actor at a time. While one ends, what comes for its key is held back, in
// order, and goes to the next one once that end has been heard. A held message is a turn that waits, beside all others;
// so none of it is state, and a shard moves only when nothing is held. Where it goes its keys' actors follow, a few at
// a time, each reachable all the while by the ways of any actor that moves.
import {
  ActorStopped,
  type AnyBehavior,
  type Behavior,
  type Context,
  InvalidCall,
  type Later,
  type Ref,
  Refusal,
} from '@troupe/actors'
import {
  bereft,
  composed,
  expendable,
  FLUSH,
  handOver,
  isGone,
  isHosted,
  isWorking,
  keyed,
  replicasKnowKeys,
  routes,
  sites,
  stopIfIdle,
  surroundings,
  tellOnce,
  unpipe,
} from '@troupe/actors/hosting'
import { hasCheckpoint, passivatable, PASSIVATE, upgraded } from './passivation.ts'
import { type KeyedActor, resume, type UntypedRef, whenResumed } from './keyed-actor.ts'
import { shardGateway } from './shard-proxy.ts'
import { colocated, type Colocation, colocation } from './colocation.ts'
import { failureLogger, type HostNaming, nameNext, openHost, watchNodes } from './open-host.ts'
import type { GroupSettings } from './group.ts'
import { isRepeat, type SeenTells } from './seen-tells.ts'
import type { ShardCoordinator } from './shard-coordinator.ts'

/** How a shard is, for its coordinator. */
export interface Report {
  readonly node: string
  readonly thread: number
  readonly keys: number
  /** Messages for its keys so far. */
  readonly passed: number
}

interface State extends Colocation, HostNaming {
  passed: number
  readonly live: Map<string, KeyedActor>
  /** The states of passivated actors, by key. */
  readonly kept: Map<string, { readonly state: unknown }>
  /** Whom nobody may know of this shard without; undefined once somebody else does. */
  maker: Ref<ShardCoordinator> | undefined
  seenTells?: SeenTells
}
type Plain = Omit<State, 'live'> & {
  live: (Pick<KeyedActor, 'child' | 'isHosted' | 'resting' | 'used' | 'ending'> & { isNamed?: boolean; key: string })[]
}
type Names =
  | 'opened'
  | 'rest'
  | 'route'
  | 'routeOnce'
  | 'stopKey'
  | 'ended'
  | 'sweep'
  | 'report'
  | 'abandoned'
  | 'gather'
  | 'gathered'
  | 'came'
type Ctx = Context<State, Names>
interface Handlers extends Record<string, (ctx: Ctx, ...args: never[]) => unknown> {
  route(ctx: Ctx, key: string, method: string, ...args: unknown[]): unknown
  routeOnce(ctx: Ctx, key: string, from: string, number: number, method: string, ...args: unknown[]): unknown
  stopKey(ctx: Ctx, key: string, drain: boolean): unknown
  opened(ctx: Ctx, key: string, child: UntypedRef | Refusal | undefined): void
  ended(ctx: Ctx, key: string): void
  rest(ctx: Ctx, key: string): Promise<void>
  sweep(ctx: Ctx): void | Promise<void>
  report(ctx: Ctx, key?: string, has?: string): Report
  abandoned(ctx: Ctx): void
  gather(ctx: Ctx): void
  gathered(ctx: Ctx): void | Later<void>
  came(ctx: Ctx, round: number, again: boolean): void
}
export type ShardBehavior = Behavior<[Ref<ShardCoordinator>], State, Handlers>

export const shard = composed<GroupSettings, ShardBehavior>(import.meta, 'shard', (inner, settings) => ({
  state: maker => ({ live: new Map(), kept: new Map(), passed: 0, isNaming: false, maker, ...colocated() }),
  snapshot: packed,
  restore: unpacked,
  upgrade(from, old: Plain) {
    const kept = [...old.kept].map(([key, { state }]) => [key, { state: upgraded(inner, from, state) }] as const)
    return unpacked({ ...old, kept: new Map(kept) })
  },
  async started(ctx, why) {
    routes(ctx, keyed(ctx, inner, shardGateway, settings.group))
    if (isHosted(inner)) watchNodes(ctx)
    if (why === 'moved') {
      unpipe(ctx)
      return ctx.self.tell.gather!()
    }
    if (settings.idle < Infinity) ctx.every(Math.max(1, settings.idle / 2), 'sweep')
    if (why === 'spawned') return ctx.watch(ctx.state.maker!, 'abandoned')
    // its thread was lost: which of its keys' actors stood elsewhere, nobody knows any more
    await bereft(ctx, [ctx.self])
  },
  handlers: {
    route: (ctx, key, method, ...args) =>
      method === FLUSH ? undefined : send(ctx, inner, settings, key, ({ child }) => handOver(ctx, child, method, args)),
    /** Answers when the actor has it. Of a group that may be long, so no turn waits for it. */
    async routeOnce(ctx, key, from, number, method, ...args) {
      const arrived = ctx.later<void>()
      const fail = (error: Error): void => arrived.reject(error)
      await send(ctx, inner, settings, key, ({ child }) => {
        // a host has the numbers in its state
        if (!isHosted(inner) && isRepeat((ctx.state.seenTells ??= new Map()), key, from, number))
          return arrived.resolve()
        const told = tellOnce(child, from, number, method, args) ?? Promise.resolve()
        told.then(() => arrived.resolve(), fail)
      })
      return arrived
    },
    stopKey: (ctx, key, drain) => stopped(ctx, settings, key, drain),
    opened: (ctx, key, child) => opened(ctx, settings, key, child),
    /** The actor of a key has ended, for whatever reason: the next one is made when it is wanted. */
    ended: (ctx, key) => ended(ctx, inner, settings, key),
    rest: (ctx, key) => keepState(ctx, inner, settings, key),
    /** Passivates those that have had no message and no work for so long; hosts last, and are told their keys. */
    sweep: ctx => (isHosted(inner) ? nameNext(ctx, inner, settings) : passivateIdle(ctx, settings)),
    report: (ctx, key, has) => report(ctx, inner, settings, key, has) as never,
    /** Nobody else knows of it, or ever will. */
    abandoned: ctx => ctx.stop(),
    ...colocation,
  },
  options: {
    // a message that is held waits as long as its actor takes to end, and its ask as long as its own deadline says
    route: { interleave: true, deadline: Infinity },
    routeOnce: { interleave: true, deadline: Infinity },
    stopKey: { interleave: true, deadline: Infinity },
    ended: { interleave: true },
    rest: { interleave: true, deadline: Infinity },
    opened: { interleave: true },
    report: { interleave: true, deadline: Infinity },
    sweep: { interleave: true, deadline: Infinity },
  },
  // one key's actor that faults too often is made anew by its next message: all others have nothing to do with that
  supervision: { onFault: 'resume' },
}))
// whoever asks asks its successor then
expendable('shard', ['report', 'gathered'])

/**
 * How it is; or which host a key has, where keys have their own; or whether the key `has` has an actor. A handler more
 * would be another protocol than that of earlier releases.
 */
function report(ctx: Ctx, inner: AnyBehavior, settings: GroupSettings, key?: string, has?: string): unknown {
  if (has !== undefined) return ctx.state.live.has(has) || ctx.state.kept.has(has)
  return key === undefined ? reported(ctx) : hostOf(ctx, inner, settings, key)
}
/** Who asks has told others of it: from now on it outlives whoever has made it. */
function reported(ctx: Ctx): Report {
  const { maker, live, passed } = ctx.state
  if (maker !== undefined) ctx.unwatch(maker)
  ctx.state.maker = undefined
  return { node: sites(ctx)[0]!.name, thread: surroundings(ctx).thread, keys: live.size, passed }
}

function stopped(ctx: Ctx, { group }: GroupSettings, key: string, drain: boolean): void | Promise<void> | Later<void> {
  const actor = ctx.state.live.get(key)
  if (actor === undefined) return void ctx.state.kept.delete(key)
  if (actor.isHosted) {
    const refused = ctx.later<void>()
    refused.reject(new InvalidCall(`${group}/${key}: it is replicated, and cannot be stopped through its ref`))
    return refused
  }
  const stop = (): Promise<void> => {
    actor.ending = true
    return actor.child.stop({ drain })
  }
  return actor.ending || actor.waiting > 0 ? whenResumed(actor, stop) : stop()
}

/** The ref that the key's host has given, once it is open. */
async function hostOf(
  ctx: Ctx,
  inner: AnyBehavior,
  settings: GroupSettings,
  key: string,
): Promise<UntypedRef | undefined> {
  let host: UntypedRef | undefined
  await send(ctx, inner, settings, key, ({ child }) => void (host = child))
  return host
}

/** The host of a key's actor has it, or could not have it: who waits for it hears so, and the log why. */
function opened(
  { state, self }: Ctx,
  { group }: GroupSettings,
  key: string,
  child: UntypedRef | Refusal | undefined,
): void {
  const actor = state.live.get(key)!
  const isRefused = child instanceof Refusal
  if (child !== undefined && !isRefused) {
    if (!actor.isNamed) self.tell.sweep() // all may have been updated meanwhile
    return resume(Object.assign(actor, { child }))
  }
  state.live.delete(key)
  actor.gone?.reject(isRefused ? child : new ActorStopped(`${group}/${key}: it could not be opened`, { ran: 'no' }))
}

/** No turn is open that holds a message when it moves. */
function packed({ live, ...rest }: State): Plain {
  return {
    ...rest,
    live: [...live].map(([key, { child, isHosted, isNamed, resting, used, ending }]) => {
      return { key, child, isHosted, isNamed, resting, used, ending }
    }),
  }
}
function unpacked({ live, ...rest }: Plain): State {
  const all = live.map(({ key, ...one }): [string, KeyedActor] => [
    key,
    { isNamed: false, ...one, waiting: 0, gone: undefined },
  ])
  return { ...rest, isNaming: false, live: new Map(all) }
}

function passivateIdle(ctx: Ctx, { idle }: GroupSettings): void {
  const now = ctx.now()
  for (const [key, actor] of ctx.state.live) {
    if (actor.ending) continue
    // Its work may last until just before the next sweep.
    if (isWorking(ctx, actor.child)) actor.used = now + idle / 2
    else if (actor.used <= now - idle) passivate(ctx, key, actor)
  }
}
/** It is idle: it ends, and its state is kept where its behavior says so. */
function passivate(ctx: Ctx, key: string, actor: KeyedActor): void {
  actor.ending = true
  actor.resting = 'asked'
  ctx.after(0, 'rest', key)
}
/** The shard does not move before it has the state: a promise that it had left behind could be lost with its node. */
async function keepState(ctx: Ctx, inner: AnyBehavior, settings: GroupSettings, key: string): Promise<void> {
  const { live, kept: all } = ctx.state
  const actor = live.get(key)!
  // it may be busy for as long as it likes: who gives up would never know whether it ends
  const asked = hasCheckpoint(inner)
    ? actor.child.with({ deadline: Infinity }).ask[PASSIVATE]!()
    : stopIfIdle(ctx, actor.child)
  const ends = (await asked.catch(() => undefined)) as { state: unknown } | boolean | undefined
  if (typeof ends === 'object') all.set(key, ends)
  const hasEnded = actor.resting === 'ended'
  actor.resting = undefined
  if (hasEnded) ended(ctx, inner, settings, key)
  else if (!ends) resume(Object.assign(actor, { used: ctx.now() })) // it has work after all, or a full mailbox
}
function ended(ctx: Ctx, inner: AnyBehavior, settings: GroupSettings, key: string): void {
  const { live } = ctx.state
  const actor = live.get(key)
  if (actor === undefined) return
  if (actor.resting !== undefined) return void (actor.resting = 'ended') // what it has left is on its way
  live.delete(key)
  if (actor.waiting === 0) return
  const { child, used } = spawnActor(ctx, inner, settings, key)
  live.set(key, Object.assign(actor, { child, used }))
  resume(actor)
}
function spawnActor(ctx: Ctx, inner: AnyBehavior, settings: GroupSettings, key: string): KeyedActor {
  const actor = isHosted(inner) ? hostActor(ctx, inner, settings, key) : spawnChild(ctx, inner, settings, key)
  ctx.state.live.set(key, actor)
  return actor
}
/** Messages for it are held until its host is open. */
function hostActor(ctx: Ctx, inner: AnyBehavior, settings: GroupSettings, key: string): KeyedActor {
  const isNamed = replicasKnowKeys(ctx)
  const logFailure = failureLogger(ctx, `${settings.group}/${key}`)
  const opened = openHost(ctx, inner, settings, key, isNamed).catch((error: unknown) => {
    logFailure(error)
    return error instanceof Refusal ? error : undefined // which says what is missing
  })
  ctx.pipe(opened, 'opened', key)
  const none = { child: undefined!, waiting: 0, gone: undefined }
  return { ...none, isHosted: true, isNamed, used: ctx.now(), ending: true }
}
/** With what its last life has left, if that was passivated. */
function spawnChild(ctx: Ctx, inner: AnyBehavior, { group, init }: GroupSettings, key: string): KeyedActor {
  const as = keyed(ctx, inner, shardGateway, group).at(key)
  const { kept: all } = ctx.state
  const kept = all.get(key)
  all.delete(key)
  const child = (
    hasCheckpoint(inner)
      ? ctx.spawn(passivatable(inner, undefined), { init, kept }, { as, pinned: true })
      : ctx.spawn(inner, init, { as, pinned: true })
  ) as UntypedRef
  ctx.watch(child, 'ended', key)
  return { child, isHosted: false, isNamed: true, used: ctx.now(), ending: false, waiting: 0, gone: undefined }
}

/** To the actor of a key, which is made if there is none; when it is its turn. */
function send(
  ctx: Ctx,
  inner: AnyBehavior,
  settings: GroupSettings,
  key: string,
  pass: (actor: KeyedActor) => void,
): void | Promise<void> {
  const actor = ctx.state.live.get(key) ?? spawnActor(ctx, inner, settings, key)
  const now = (): void => {
    actor.used = ctx.now()
    ctx.state.passed++
    pass(actor)
  }
  // it may still be elsewhere, on a node that is lost: its end will be heard
  if (!actor.isHosted && isGone(ctx, actor.child)) actor.ending = true
  if (actor.ending || actor.waiting > 0) return whenResumed(actor, now)
  now()
}
