// What a shard saves of keys whose behavior has a `checkpoint`, so that they survive the loss of its thread. An actor
// comes back from its own checkpoint. The shard saves which actor that is, and the states of passivated keys.
//
// Invariant: from the spawn of its actor on, a key's state is in that actor's checkpoint, or in the shard's record.
import type { Context } from '@troupe/actors'
import { keyCheckpoints } from '@troupe/actors/hosting'
import type { KeyedActor, UntypedRef } from './keys/keyed-actor.ts'

export interface KeptState {
  readonly state: unknown
}
export interface ShardKeys {
  readonly live: Map<string, KeyedActor>
  /** The states of passivated actors, by key. */
  readonly kept: Map<string, KeptState>
  /** True if the behavior has a checkpoint. Neither this nor `save` moves. */
  savesKeys?: boolean
  /** Saves what the shard has of a key, if it `savesKeys`. */
  save?: ((key: string, kept?: KeptState) => void) | undefined
}
type SavedKey = readonly [child: UntypedRef | undefined, kept: KeptState | undefined]

/** Lists what must be saved of a shard that arrives on a thread. */
export function savedKeys({ savesKeys, live, kept }: ShardKeys): Iterable<[string, SavedKey]> | undefined {
  if (savesKeys !== true) return undefined
  return new Set([...live.keys(), ...kept.keys()]).values().map(key => [key, [live.get(key)?.child, kept.get(key)]])
}

/** Sets `save`. */
export function startSaving(ctx: Context<ShardKeys>): void {
  const { state } = ctx
  const checkpoints = keyCheckpoints<SavedKey>(ctx)
  state.save = (key, kept = state.kept.get(key)) => {
    const child = state.live.get(key)?.child
    checkpoints.set(key, child === undefined && kept === undefined ? undefined : [child, kept])
  }
}

/** Gives a revived shard its keys back. Resolves with false if it had saved none. */
export async function restoreKeys(ctx: Context<ShardKeys, 'ended'>): Promise<boolean> {
  const saved = await keyCheckpoints<SavedKey>(ctx).revived()
  for (const [key, [child, kept]] of saved) {
    if (kept !== undefined) ctx.state.kept.set(key, kept)
    if (child === undefined) continue
    // An actor that has handed in its state was about to stop.
    const ending = kept !== undefined
    ctx.state.live.set(key, { child, isHosted: false, used: ctx.now(), ending })
    ctx.watch(child, 'ended', key)
    if (ending) child.stop().catch(() => {})
  }
  return saved.size > 0
}
