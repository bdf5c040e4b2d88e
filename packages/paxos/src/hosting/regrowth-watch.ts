// Runs on the node whose disk a cluster was recovered from, and notifies the other nodes when all groups have their
// replicas again. Until then, they must not create a group while this node is down, as it may have the only replica
// (founders.ts).
//
// Invariants:
// - Each node stores the notice, which holds until the next recovery.
// - A node that comes up later is notified, too.
import { behavior, type Context, type Timer, TroupeError } from '@troupe/actors'
import { declareTraits, environmentOf, pinToNode, sites } from '@troupe/actors/hosting'
import { retryLog } from '@troupe/actors/internal'
import { REGROWN } from './storage/data-nodes.ts'
import { updateNode } from './placement/data-node-sync.ts'
import { statusOf } from './group-status.ts'
import { nodeReplicasOf } from './node-replicas.ts'
import { askStore } from './storage/store-queries.ts'

interface State {
  /** The groups, rebuilt from one surviving disk, that may still lack a replica; undefined before the first check. */
  groups: string[] | undefined
  /** The running nodes that have been notified that all recovered groups have their replicas again. */
  told: string[]
  retry: Timer | undefined
}
type WatchContext = Context<State, 'check'>

const CHECK_INTERVAL_MS = 250
const TASK = 'check the replicas of recovered groups'

export const regrowthWatch = behavior(import.meta, {
  name: 'regrowth watch',
  state: (): State => ({ groups: undefined, told: [], retry: undefined }),
  started(ctx) {
    pinToNode(ctx)
    sites(ctx, 'check')
    ctx.after(0, 'check')
  },
  handlers: {
    async check(ctx): Promise<void> {
      ctx.cancel(ctx.state.retry)
      try {
        if (await haveAllRegrown(ctx)) return await notifyNodes(ctx)
        retryLog(ctx).succeeded(TASK)
      } catch (error) {
        if (!(error instanceof TroupeError)) throw error // a node is lost or busy
        retryLog(ctx).failed(TASK, error)
      }
      ctx.state.retry = ctx.after(CHECK_INTERVAL_MS, 'check')
    },
  },
  options: { check: { deadline: Infinity } },
  supervision: { onFault: 'resume' },
})
declareTraits(regrowthWatch, { label: 'replica recovery monitor', internal: true })

async function haveAllRegrown(ctx: WatchContext): Promise<boolean> {
  const groups = (ctx.state.groups ??= await groupsToWatch(ctx))
  while (groups.length > 0 && !(await isGrowing(ctx, groups.at(-1)!))) groups.pop()
  return groups.length === 0
}
async function groupsToWatch(ctx: WatchContext): Promise<string[]> {
  const onNode = await nodeReplicasOf(ctx)
  if ((await askStore(onNode, { for: 'data nodes' }))?.list.isRegrown === true) return []
  return (await askStore(onNode, { for: 'schedule' })).map(({ spec }) => spec.group)
}
/**
 * True if a group that was rebuilt from one surviving disk may still lack replicas. Its replica is always marked on
 * disk to start at once (wake-notes.ts), so a replica with that mark counts as growing unless its status shows
 * otherwise.
 */
async function isGrowing(ctx: WatchContext, group: string): Promise<boolean> {
  const onNode = await nodeReplicasOf(ctx)
  if (!(await askStore(onNode, { for: 'schedule', group })).some(({ at }) => at === 0)) return false
  const [replica] = await onNode.ask.running(group)
  const status = replica && (await statusOf(ctx, replica.ref))
  return typeof status !== 'object' || status.growsTo !== undefined
}
async function notifyNodes(ctx: WatchContext): Promise<void> {
  const { state } = ctx
  const { node, others } = environmentOf(ctx)
  const up = [node!, ...others]
  state.told = state.told.filter(name => up.includes(name))
  const tell = async (name: string): Promise<void> => {
    await updateNode(ctx, name, { add: REGROWN })
    state.told.push(name)
  }
  await Promise.all(up.filter(name => !state.told.includes(name)).map(tell))
}
