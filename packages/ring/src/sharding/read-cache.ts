// Read caches for hot keys, behind `copies()`. Each thread caches an actor's state and runs `readonly` handlers on it.
//
//   reader ─▶ this thread's cache ─ entry is fresh enough ─▶ reply
//                  └─ otherwise it fetches the actor's state, once for all waiting readers
//
// Invariants:
// - An entry's age counts from when the state was requested, so no reply is older than `within`.
// - A handler that changes state or sends something affects only an entry that is discarded, and its caller gets an
//   error.
import { type AnyBehavior, behavior, type Context, InvalidCall, type Ref, refusal } from '@troupe/actors'
import {
  behaviorNamed,
  declareTraits,
  detached,
  handlerOf,
  keyed,
  RecordedActor,
  rulesOf,
} from '@troupe/actors/hosting'
import { clock } from '@troupe/actors/internal'
import { READ_STATE } from './passivation.ts'
import { shardProxy } from './shard-proxy.ts'

/**
 * Identifies a read cache for a sharded group. Encoded as JSON, this is the name under which each thread's cache actor
 * runs.
 */
export interface CacheSpec {
  readonly group: string
  readonly behavior: string
  /** The maximum age of a cached state, in ms. */
  readonly within: number
}
interface CacheEntry {
  readonly actor: RecordedActor
  /** When the cache requested this state from the real actor, in ms by `clock`; -Infinity before the first fetch. */
  at: number
  /** The fetch in progress, if any. */
  coming: Promise<void> | undefined
}
interface State {
  readonly of: CacheSpec
  inner: AnyBehavior | undefined
  readonly copies: Map<string, CacheEntry>
}
type Ctx = Context<State, 'sweep'>
const NotReadonly = refusal<{ actor: string; method: string }>(
  'not-readonly',
  ({ actor, method }) => `${actor}: ${method} is not declared readonly, so a copy cannot answer it`,
)
/** A cache entry is evicted after at least this long without a refresh. */
const EVICT_AFTER_MS = 10_000

export const readCache = behavior(import.meta, {
  name: 'copies of keyed actors',
  state: (name: string): State => ({ of: JSON.parse(name) as CacheSpec, inner: undefined, copies: new Map() }),
  async started(ctx) {
    ctx.state.inner = await behaviorNamed(ctx, { name: ctx.state.of.behavior })
    ctx.every(EVICT_AFTER_MS, 'sweep')
  },
  handlers: {
    async route(ctx, key: string, method: string, ...args: unknown[]): Promise<unknown> {
      const handler = handlerOf(ctx, method)
      if (rulesOf(ctx.state.inner!, handler)?.readonly !== true)
        throw NotReadonly({ actor: `${ctx.state.of.group}/${key}`, method: handler })
      const entry = await freshEntry(ctx, key)
      const at = { time: ctx.now(), seed: Math.floor(ctx.random() * 2 ** 31) }
      const { answer } = entry.actor.call(
        { method, args: entry.actor.unseal(entry.actor.seal(args)) as unknown[], asked: true },
        at,
      )
      if ('error' in answer) throw answer.error
      if ('late' in answer)
        throw new InvalidCall(
          `${ctx.state.of.group}/${key}: ${handler} replies later, and copies cannot do that; ask the actor itself`,
        )
      return answer.value
    },
    stopKey(ctx, key: string): never {
      throw new InvalidCall(
        `${ctx.state.of.group}/${key}: a copy cannot be stopped; stop the actor through its own ref`,
      )
    },
    sweep(ctx) {
      const { copies, of } = ctx.state
      const before = clock(ctx) - Math.max(EVICT_AFTER_MS, of.within)
      for (const [key, { at, coming }] of copies) if (coming === undefined && at < before) copies.delete(key)
    },
  },
  options: { route: { interleave: true }, stopKey: { interleave: true } },
  supervision: { onFault: 'resume' },
})
declareTraits(readCache, { label: 'read cache', internal: true })

async function freshEntry(ctx: Ctx, key: string): Promise<CacheEntry> {
  const { copies, inner, of } = ctx.state
  let entry = copies.get(key)
  const ref = keyed(ctx, inner!, shardProxy, of.group).at(key)
  if (entry === undefined)
    copies.set(key, (entry = { actor: new RecordedActor(ctx, inner!, ref), at: -Infinity, coming: undefined }))
  if (clock(ctx) - entry.at <= of.within) return entry
  const known = entry
  entry.coming ??= fetchState(ctx, ref, known).finally(() => (known.coming = undefined))
  await entry.coming
  return entry
}
type StateSource = Ref<Record<string, () => unknown>>
async function fetchState(ctx: Ctx, ref: StateSource, entry: CacheEntry): Promise<void> {
  const at = clock(ctx)
  // detached from the current ask's deadline: other readers may share this fetch, and may have later deadlines
  const state = await detached(ref).ask[READ_STATE]!()
  entry.actor.restore({ state, timers: [], watches: [], made: 0 })
  entry.at = at
}
