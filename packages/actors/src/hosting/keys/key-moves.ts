// Lets a shard that has moved fetch the actors of its keys, with one request for many (core/moving/key-batches.ts).
import type { AnyRef } from '../../api/ref.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import { isWorthRetrying } from '../../core/moving/evacuation.ts'
import { FIRST_REMOTE_THREAD } from '../../core/platform.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { receiver, type Sends } from '../host.ts'
import { carriedBy } from '../../core/moving/carried-keys.ts'

/** How many actors `fetchKeys` takes at once. */
export const MAX_BATCH_KEYS = 256

/** `retry`: some keys may come at a later attempt. `evacuating`: their thread is sending all its actors away by itself. */
export type FetchOutcome = 'done' | 'retry' | 'evacuating'

/** Moves children of the calling shard to its thread. */
export async function fetchKeys(ctx: Sends, children: readonly AnyRef[]): Promise<FetchOutcome> {
  const { core } = receiver(ctx)
  const { calls, platform, routes, limits } = core
  const isElsewhere = ({ address }: ActorRef): boolean => {
    const cell = core.directory.at(routes.of(address))
    return cell === undefined || cell.extra?.moving !== undefined
  }
  let refs = (children as unknown as ActorRef[]).filter(isElsewhere)
  let needsRetry = false
  // Each request goes to the thread of its first actor, which names the actors that it does not have.
  while (refs.length > 1) {
    const answer = await calls.moveKeys(refs, platform.now() + limits.askDeadline).catch(() => undefined)
    if (answer === 'evacuating') return answer
    if (answer === undefined || answer.absent.length >= refs.length) break
    needsRetry ||= answer.needsRetry
    refs = answer.absent.map(at => refs[at]!)
  }
  const moves = await Promise.allSettled(refs.map(({ address }) => core.move(address, platform.thread)))
  return needsRetry || moves.some(isWorthRetrying) ? 'retry' : 'done'
}

/** In a shard's `snapshot`: true if the shard is moving to another node. Pass any ref of this thread. */
export function isPackedForBatches(ref: AnyRef): boolean {
  const { packing } = (ref as unknown as ActorRef).address.core
  const cell = packing?.purpose === 'move' ? (packing.cell as Cell) : undefined
  return cell !== undefined && cell.extra!.moving!.requests[0]!.to >= FIRST_REMOTE_THREAD
}
/** In a shard's `snapshot`: true if this child travels inside the shard, and so gets a new ref. */
export function isCarried(child: AnyRef): boolean {
  const { core, cell } = (child as unknown as ActorRef).address
  return carriedBy.get(core.packing?.cell as Cell)?.has(cell as Cell) === true
}
/** In the `started` hook of a shard that has moved: yields the keys that it has carried, with their new refs. */
export function* carriedKeys(ctx: Sends): Generator<[key: string, child: AnyRef]> {
  const shard = receiver(ctx).cell as Cell
  for (const { address, extra } of carriedBy.get(shard) ?? []) yield [extra!.as!.key, new ActorRef(address, shard)]
}
