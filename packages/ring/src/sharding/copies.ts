// Copies of keyed actors, for those who read a hot key: each thread has its own, which answers what only reads, and is
// no older than was asked for.
//
//   reader ─▶ this thread's gateway ─ a copy that is new enough ─▶ answer
//                  └─ else it asks the actor for its state, once for all who wait
//
// Invariants: a copy's age counts from when it was asked for, so no answer is older than stated. A handler that would
// change or send something has changed a copy that is thrown away, and whoever has asked hears so.
import { type AnyBehavior, behavior, type Context, InvalidCall, type Ref, refusal } from '@troupe/actors'
import { behaviorNamed, clock, RecordedActor, keyed, lasting } from '@troupe/actors/hosting'
import { LOOK } from './passivation.ts'
import { shardGateway } from './shard-proxy.ts'

/** In the name of a group of copies. Plain data. */
export interface CopiesOf {
  readonly group: string
  readonly behavior: string
  /** ms */
  readonly within: number
}
interface Copy {
  readonly actor: RecordedActor
  /** ms by `clock`: when its state was asked for; -Infinity before the first. */
  at: number
  /** While it is asked for. */
  coming: Promise<void> | undefined
}
interface State {
  readonly of: CopiesOf
  inner: AnyBehavior | undefined
  readonly copies: Map<string, Copy>
}
type Ctx = Context<State, 'sweep'>
const NotReadonly = refusal<{ actor: string; method: string }>(
  'not-readonly',
  ({ actor, method }) => `${actor}: ${method} is not declared readonly, so a copy cannot answer it`,
)
/** ms without a reader after which a copy is let go, at least. */
const IDLE = 10_000

export const copyGateway = behavior(import.meta, {
  name: 'copies of keyed actors',
  state: (name: string): State => ({ of: JSON.parse(name) as CopiesOf, inner: undefined, copies: new Map() }),
  async started(ctx) {
    ctx.state.inner = await behaviorNamed(ctx, ctx.state.of.behavior)
    ctx.every(IDLE, 'sweep')
  },
  handlers: {
    async route(ctx, key: string, method: string, ...args: unknown[]): Promise<unknown> {
      const { options = {} } = ctx.state.inner as unknown as { options?: Record<string, { readonly?: boolean }> }
      if (options[method]?.readonly !== true) throw NotReadonly({ actor: `${ctx.state.of.group}/${key}`, method })
      const copy = await fresh(ctx, key)
      const at = { time: ctx.now(), seed: Math.floor(ctx.random() * 2 ** 31) }
      const { answer } = copy.actor.call(
        { method, args: copy.actor.unseal(copy.actor.seal(args)) as unknown[], asked: true },
        at,
      )
      if ('error' in answer) throw answer.error
      if ('late' in answer)
        throw new InvalidCall(
          `${ctx.state.of.group}/${key}: ${method} replies later, and copies cannot do that; ask the actor itself`,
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
      const before = clock(ctx) - Math.max(IDLE, of.within)
      for (const [key, { at, coming }] of copies) if (coming === undefined && at < before) copies.delete(key)
    },
  },
  options: { route: { interleave: true }, stopKey: { interleave: true } },
  supervision: { onFault: 'resume' },
})

async function fresh(ctx: Ctx, key: string): Promise<Copy> {
  const { copies, inner, of } = ctx.state
  let copy = copies.get(key)
  const ref = keyed(ctx, inner!, shardGateway, of.group).at(key)
  if (copy === undefined)
    copies.set(key, (copy = { actor: new RecordedActor(ctx, inner!, ref), at: -Infinity, coming: undefined }))
  if (clock(ctx) - copy.at <= of.within) return copy
  const known = copy
  copy.coming ??= look(ctx, ref, known).finally(() => (known.coming = undefined))
  await copy.coming
  return copy
}
type Looked = Ref<Record<string, () => unknown>>
async function look(ctx: Ctx, ref: Looked, copy: Copy): Promise<void> {
  const at = clock(ctx)
  const state = await lasting(ref).ask[LOOK]!() // others may wait for it, and longer than the first one
  copy.actor.restore({ state, timers: [], watches: [], made: 0 })
  copy.at = at
}
