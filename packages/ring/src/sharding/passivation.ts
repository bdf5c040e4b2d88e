// Passivation: an idle key's actor stops, and its shard keeps the state until the next message. The behavior gets two
// more handlers: one returns the state and stops the actor, the other returns the state for read caches. An actor with
// work in progress declines passivation.
//
// Invariants:
// - The behavior's handlers see its own state, without a wrapper.
// - Returning the state is the actor's last action. Later messages wait for the next incarnation, which starts from it.
// - Only behaviors with a `checkpoint` keep their state: they declare that it can be plain data and is worth keeping.
import type { AnyBehavior, Behavior, Context } from '@troupe/actors'
import { composed, declareTraits } from '@troupe/actors/hosting'
import {
  isWorking,
  stateGettersAndPrototypesOf,
  stateOfParent,
  stopAsIdle,
  restoreGettersAndPrototypes,
} from '@troupe/actors/internal'
import { definitionOf } from './definition.ts'
import type { KeptState, ShardKeys } from './saved-keys.ts'

/** The init of a passivatable actor. The field names are fixed, as the init moves between nodes with the actor. */
export interface PassivatableInit {
  readonly init: unknown
  /** The state that the key's previous incarnation left when it was passivated. */
  readonly kept: KeptState | undefined
}
type Handlers = Record<string, (ctx: Context, ...args: never[]) => unknown>
/**
 * The name of the handler that returns the state and stops the actor. The '~' avoids a clash with a user's handlers.
 * Other releases call it by this name.
 */
export const PASSIVATE = '~rest'
/** The name of the handler that returns the state for a read cache. Other releases call it by this name. */
export const READ_STATE = '~look'

export function hasCheckpoint(inner: AnyBehavior): boolean {
  return definitionOf(inner).checkpoint !== undefined
}

/**
 * Converts a state saved by version `from` of the behavior to the current version. Throws if the behavior has no
 * `upgrade`, or if that throws.
 */
export function upgradeSavedState(inner: AnyBehavior, from: number, saved: unknown): unknown {
  const { name, version, upgrade, snapshot } = definitionOf(inner)
  if (upgrade === undefined) throw new Error(`version ${version} of '${name}' has no upgrade(fromVersion, old)`)
  const state = upgrade(from, saved)
  return snapshot === undefined ? state : snapshot(state)
}

export const passivatable = composed<undefined, Behavior<[PassivatableInit], unknown, Handlers>>(
  import.meta,
  'attended',
  inner => {
    const {
      state,
      handlers,
      snapshot,
      restore,
      upgrade,
      started,
      stopping,
      options,
      mailbox,
      supervision,
      checkpoint,
    } = definitionOf(inner)
    const toPlain = (current: unknown): unknown => (snapshot === undefined ? current : snapshot(current))
    return {
      state: ({ init, kept }: PassivatableInit) => {
        if (kept === undefined) return state(init)
        const build = (): unknown => (restore === undefined ? kept.state : restore(kept.state))
        return restoreGettersAndPrototypes(kept.shape, build, () => state(init))
      },
      handlers: {
        ...handlers,
        [PASSIVATE](ctx: Context) {
          if (isWorking(ctx)) return undefined
          const shape = stateGettersAndPrototypesOf(ctx)
          const kept: KeptState = { state: toPlain(ctx.state), ...(shape && { shape }) }
          // the actor's checkpoint ends before its shard gets this reply
          ;(stateOfParent(ctx) as ShardKeys | undefined)?.save?.(ctx.key!, kept)
          stopAsIdle(ctx)
          return kept
        },
        [READ_STATE]: (ctx: Context) => toPlain(ctx.state),
      },
      ...{ snapshot, restore, upgrade, started, stopping, mailbox, supervision, checkpoint },
      options: { ...options, [READ_STATE]: { readonly: true } },
    } as never
  },
)
// The shard has given its only copy of the state away.
declareTraits(passivatable, { label: '', retriesStart: ({ kept }: PassivatableInit) => kept !== undefined })
