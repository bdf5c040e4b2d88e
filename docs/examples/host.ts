// `perKey(behavior, group)`: a host with one actor for each key, all behind one router.
import { behavior } from '@troupe/actors'
import type { AnyBehavior, Behavior, Context, Later, Ref, TroupeError } from '@troupe/actors'
import { behaviorNamed, deadLetter, decideRepeat, declareTraits, detached, direct } from '@troupe/actors/hosting'
import { findOrSpawn, hosted, isGone, keyed, namesIn, readCall, remainingTime } from '@troupe/actors/hosting'
import { rulesOf, writeCall } from '@troupe/actors/hosting'
import type { BehaviorNames, CallKey, Hosted, Keyed, RoutedCall, Router } from '@troupe/actors/hosting'

const KEEP_KEYS_MS = 300_000

type Actor = Ref<Record<string, (...args: unknown[]) => unknown>>
interface State {
  readonly group: string
  readonly names: BehaviorNames
  inner?: AnyBehavior
  readonly actors: Map<string, Actor>
  /** The first call of each idempotency key, the oldest first. */
  readonly calls: Map<string, { at: number; digest: string | undefined; reply: Promise<unknown> }>
}

/** Each node may spawn the result: all get the same group. */
export function perKey<B extends AnyBehavior>(inner: B, group: string): Hosted<Keyed<B>> {
  return hosted(async system => {
    await findOrSpawn(
      () => system.lookup(router, group),
      // Pinned, because its state holds promises and a behavior, which cannot move.
      () => system.spawn(router, { group, names: namesIn(inner) }, { name: group, pinned: true }),
    )
    return keyed(system, inner, proxy, group)
  })
}

/** Each thread starts a proxy with its first message to the group. */
const proxy = behavior(import.meta, {
  name: 'per-key proxy',
  state: (group: string) => ({ group, router: undefined as Ref<Router> | undefined }),
  async started(ctx): Promise<void> {
    ctx.state.router = await ctx.lookup(router, ctx.state.group)
  },
  handlers: {
    route(ctx, key: string, method: string, ...args: unknown[]): void {
      ctx.forward(ctx.state.router!, 'route', key, method, ...args)
      direct(ctx, [ctx.state.router]) // later messages go straight to the router
    },
    stopKey: (ctx, key: string, drain: boolean): void => ctx.forward(ctx.state.router!, 'stopKey', key, drain),
  },
})
declareTraits(proxy, { internal: true, idempotencyKeys: true })

const router = behavior(import.meta, {
  name: 'per-key router',
  state: (init: Pick<State, 'group' | 'names'>): State => ({ ...init, actors: new Map(), calls: new Map() }),
  async started(ctx): Promise<void> {
    ctx.elapsed() // starts its clock
    ctx.state.inner = await behaviorNamed(ctx, ctx.state.names)
  },
  handlers: {
    route(ctx, key: string, method: string, ...args: unknown[]): Later<unknown> | void {
      const call = readCall(method, args)
      if (call.key === undefined) return ctx.forward(actorOf(ctx, key), method, ...args)
      if (rulesOf(ctx.state.inner!, call.handler)?.readonly === true)
        return ctx.forward(actorOf(ctx, key), ...writeCall({ ...call, key: undefined })) // a read is never replayed
      const [reply, isTell] = [ctx.later<unknown>(), remainingTime(ctx) === Infinity]
      runOnce(ctx, key, call, call.key).then(
        value => reply.resolve(value),
        (error: TroupeError) => {
          if (isTell && error.ran !== 'yes') deadLetter(ctx, `${ctx.state.group}/${key}`, call.handler, 'lost')
          reply.reject(error)
        },
      )
      return reply
    },
    async stopKey(ctx, key: string, drain: boolean): Promise<void> {
      await ctx.state.actors.get(key)?.stop({ drain })
      ctx.state.actors.delete(key)
    },
  },
  supervision: { onFault: 'resume' }, // a restart would forget the actors and the calls
})
declareTraits<State>(router, {
  internal: true,
  inspection: {
    copies: ({ state: { group, inner, actors } }) =>
      inner && { group, behavior: inner.name, shardCount: 1, shards: [{ shard: 0, keys: actors.size }] },
    keyRef: async ({ by, state }, key) => keyed(by, state.inner!, proxy, state.group).at(key),
    keyBehavior: ({ state }) => state.inner!,
  },
})

function actorOf(ctx: Context<State>, key: string): Actor {
  const { group, inner, actors } = ctx.state
  if (!actors.has(key) || isGone(ctx, actors.get(key)!)) {
    const as = keyed(ctx, inner!, proxy, group).at(key)
    actors.set(key, ctx.spawn(inner as Behavior<[], unknown, unknown>, undefined, { as }) as Actor)
  }
  return actors.get(key)!
}

function runOnce(ctx: Context<State>, key: string, call: RoutedCall, callKey: CallKey): Promise<unknown> {
  const [{ calls }, now] = [ctx.state, ctx.elapsed()]
  for (const [old, { at }] of calls) {
    if (now - at <= KEEP_KEYS_MS) break
    calls.delete(old)
  }
  const id = JSON.stringify([key, call.handler, callKey.key])
  const known = calls.get(id)
  const first = known && { digest: known.digest, hasReply: true }
  const decision = decideRepeat(callKey, { first, remembersMs: Math.min(now, KEEP_KEYS_MS) })
  if (decision.action === 'refuse') return Promise.reject(decision.error)
  if (decision.action === 'replay') {
    if (decision.warning !== undefined) ctx.log.warn(decision.warning)
    return known!.reply
  }
  // Detached, because a repeat may need the reply after the first caller has given up.
  const actor = detached(actorOf(ctx, key)).with({ caller: call.caller, deadline: KEEP_KEYS_MS })
  const reply = actor.ask[call.handler]!(...call.args)
  calls.set(id, { at: now, digest: callKey.digest ?? callKey.softDigest, reply })
  reply.catch((error: TroupeError) => error.ran === 'no' && calls.delete(id))
  return reply
}

// ── The host ends here. A program uses it like any other. ──
import { createSystem, takes } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { anyone, door, gateway } from '@troupe/actors/http'
import * as z from 'zod'

export const note = behavior(import.meta, {
  name: 'note',
  state: () => ({ lines: [] as string[] }),
  handlers: { write: takes(z.string(), (ctx, line) => ctx.state.lines.push(line)) },
})

const system = await createSystem({ threads: 2 })
const diary = await system.spawn(perKey(note, 'diary'))
const once = diary.at('monday').with({ idempotencyKey: 'weather' })
console.log(await once.ask.write('rain'), await once.ask.write('rain'))

const api = gateway(system, { diary: door(diary, { calls: ['write'], allow: anyone }) })
const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '"sun"' }
console.log(await (await api.fetch(new Request('http://localhost/diary/monday/write', post))).json())

const { actors } = await (await inspect(system)).view('actors')
console.log(actors.map(({ label }) => label))
await system.close()

/* prints
1 1
2
[ 'diary/monday' ]
*/
