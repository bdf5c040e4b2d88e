// Passivation: an idle key's actor ends, and its shard keeps its state until the next message. For that the behavior
// gets two handlers more: one gives the state away and ends the actor, the other shows the state, for copies elsewhere.
// An actor that has work in progress when it is asked gives nothing away, and goes on.
//
// Invariants: its handlers see the behavior's own state, and nothing between. What it gives away is the last that it
// does: whatever comes from then on waits for the next one, which begins with that. Only behaviors with a `checkpoint`
// are passivated: they say that their state can be plain data, and is worth it. It has no checkpoint itself: whoever is
// lost with a thread must not come back beside the one that its shard makes anew.
import type { AnyBehavior, Behavior, Context } from '@troupe/actors'
import { composed, isWorking } from '@troupe/actors/hosting'

/** What one begins with. */
export interface Begun {
  readonly init: unknown
  /** As an earlier one of its key has left it. */
  readonly kept: { readonly state: unknown } | undefined
}
type Handlers = Record<string, (ctx: Context, ...args: never[]) => unknown>
/** No other handler can be named so: these are no words. Other releases know them. */
export const [PASSIVATE, LOOK] = ['~rest', '~look']

export function hasCheckpoint(inner: AnyBehavior): boolean {
  return (inner as { checkpoint?: unknown }).checkpoint !== undefined
}

/** What an older version of it has left, as this one would have. Throws where it does not take that. */
export function upgraded(inner: AnyBehavior, from: number, left: unknown): unknown {
  const { name, version, upgrade, snapshot } = inner as unknown as Parts
  if (upgrade === undefined) throw new Error(`version ${version} of '${name}' has no upgrade(fromVersion, old)`)
  const state = upgrade(from, left)
  return snapshot === undefined ? state : snapshot(state)
}

export const passivatable = composed<undefined, Behavior<[Begun], unknown, Handlers>>(
  import.meta,
  'attended',
  inner => {
    const { state, handlers, snapshot, restore, upgrade, started, stopping, options, mailbox, supervision } =
      inner as unknown as Parts
    const plain = (own: unknown): unknown => (snapshot === undefined ? own : snapshot(own))
    const made = {
      state: ({ init, kept }: Begun) => {
        if (kept === undefined) return state(init)
        return restore === undefined ? kept.state : restore(kept.state)
      },
      handlers: {
        ...handlers,
        [PASSIVATE](ctx: Context) {
          if (isWorking(ctx)) return undefined
          const state = plain(ctx.state)
          ctx.stop()
          return { state }
        },
        [LOOK]: (ctx: Context) => plain(ctx.state),
      },
      ...{ snapshot, restore, upgrade, started, stopping, mailbox, supervision },
      options: { ...(options as object | undefined), [LOOK]: { readonly: true } },
    }
    // what a behavior does not have must not be there at all
    return Object.fromEntries(Object.entries(made).filter(([, part]) => part !== undefined)) as typeof made as never
  },
)
interface Parts {
  readonly name: string
  readonly version: number
  readonly state: (init: unknown) => unknown
  readonly handlers: Handlers
  readonly snapshot?: (state: unknown) => unknown
  readonly restore?: (plain: unknown) => unknown
  readonly upgrade?: (fromVersion: number, old: unknown) => unknown
  readonly [other: string]: unknown
}
