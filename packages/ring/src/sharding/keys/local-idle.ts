// A shard follows the `idle` with which the program of its current node has opened the group, so that a rolling update
// can change it. The node's region has that value.
import type { AnyBehavior, Context, Ref } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { groupOf, type GroupSettings, nameOnNode } from '../group.ts'
import type { OpenableRegion } from '../shard-region.ts'

/** The argument with which a shard's `sweep` first asks for the node's `idle`. */
export const ASK_FOR_IDLE = 'idle'

/** Resolves with undefined if this node has no region yet. Rejects if the region or the name registry is lost. */
export async function localIdle(
  ctx: Context,
  inner: AnyBehavior,
  settings: GroupSettings,
): Promise<number | undefined> {
  // by name, as the region's module imports the shard's
  const kind = { name: `shard keeper(${inner.name})` } as never
  const region: Ref<OpenableRegion> | undefined = await ctx.lookup(kind, nameOnNode(sites(ctx)[0]!.id, settings.group))
  return (await region?.ask.opened(groupOf(inner, settings), 'shard'))?.idle
}
