// Starts the replicas on a node's disk when the node comes up or its store has failed. After a power failure of all
// nodes, nothing else might start them. Each replica then spawns its group's supervisor, which does the rest.
//
// Invariants:
// - The starter founds no group, and starts only replicas that exist on disk.
// - The replica of a key starts when it has work to do (wake-notes.ts), or else when it is called
//   (`findOrStartReplicas`).
// - The starter retries with backoff, and stops when nothing is left to start.
import { behavior, BehaviorUnavailable, type Context, TroupeError } from '@troupe/actors'
import { declareTraits, environmentOf, pinToNode } from '@troupe/actors/hosting'
import { backoffMs, recoveryRole, retryLog, spawnRoot, startsWithNode } from '@troupe/actors/internal'
import { hasStore } from '../disk/open-store.ts'
import { startStored } from './group-status.ts'
import { nodeReplicasOf, STARTER_NAME } from './node-replicas.ts'
import { regrowthWatch } from './regrowth-watch.ts'
import type { ReplicaSpec } from './replica-spec.ts'
import { WAKE_AHEAD_MS } from './storage/wake-notes.ts'
import { askStore, type ScheduledStart } from './storage/store-queries.ts'

interface State {
  /** The replicas still to start, the next one last. Undefined until the store has been read. */
  schedule: ScheduledStart[] | undefined
  /** The replicas that failed to start. They are retried at `retryAt`, in ms since 1970. */
  failed: ReplicaSpec[]
  retryAt: number
  retries: number
}
type StarterContext = Context<State, 'look'>

/** The delay before a failed start is first retried. */
const FIRST_RETRY_DELAY_MS = 100
/** The delay between retries doubles up to this limit. */
const MAX_RETRY_DELAY_MS = 30_000
/**
 * The actor that starts stored replicas on schedule wakes at least this often, as the wall clock may jump meanwhile.
 */
const MAX_SLEEP_MS = 30_000
/** Limits concurrent starts, so that a group that is opened now does not wait behind thousands of others. */
const MAX_CONCURRENT_STARTS = 8

const replicaStarter = behavior(import.meta, {
  name: STARTER_NAME,
  state: (): State => ({ schedule: undefined, failed: [], retryAt: 0, retries: 0 }),
  started(ctx, why) {
    pinToNode(ctx)
    if (why === 'moved') return
    const { dataDir } = environmentOf(ctx)
    if (dataDir !== undefined && recoveryRole(dataDir) === 'source')
      spawnRoot(ctx, regrowthWatch, undefined, { pinned: true }).catch(() => {}) // fails only if the system is closing
    if (dataDir !== undefined && hasStore(`${dataDir}/replicas`)) ctx.after(0, 'look')
    else ctx.stop()
  },
  handlers: {
    async look(ctx): Promise<void> {
      const { state } = ctx
      try {
        state.schedule ??= await loadSchedule(ctx)
      } catch (error) {
        if (!(error instanceof TroupeError)) throw error
        retryLog(ctx).failed('open the stored replicas', error)
        return void ctx.after(nextRetryDelay(state), 'look') // the store cannot be opened yet
      }
      await startDue(ctx, state.schedule)
      const next = Math.min(startTime(state.schedule.at(-1)), state.failed.length > 0 ? state.retryAt : Infinity)
      if (next === Infinity) ctx.stop()
      else ctx.after(Math.min(Math.max(0, next - ctx.now()), MAX_SLEEP_MS), 'look')
    },
  },
  options: { look: { deadline: Infinity } },
  supervision: { onFault: 'resume' },
})
declareTraits(replicaStarter, { label: 'replica starter', internal: true })
startsWithNode(replicaStarter)

async function loadSchedule(ctx: StarterContext): Promise<ScheduledStart[]> {
  const onNode = await nodeReplicasOf(ctx)
  return (await askStore(onNode, { for: 'schedule' })).toSorted((a, b) => b.at - a.at)
}
const startTime = (start: ScheduledStart | undefined): number => (start?.at ?? Infinity) - WAKE_AHEAD_MS
const nextRetryDelay = (state: State): number => backoffMs(FIRST_RETRY_DELAY_MS, state.retries++, MAX_RETRY_DELAY_MS)

async function startDue(ctx: StarterContext, schedule: ScheduledStart[]): Promise<void> {
  const { state } = ctx
  const now = ctx.now()
  if (now >= state.retryAt) for (const spec of state.failed.splice(0)) schedule.push({ spec, at: 0 })
  const due: ReplicaSpec[] = []
  while (due.length < MAX_CONCURRENT_STARTS && startTime(schedule.at(-1)) <= now) due.push(schedule.pop()!.spec)
  const started = await Promise.all(due.map(spec => tryStart(ctx, spec)))
  if (state.failed.length === 0 && started.includes(false)) state.retryAt = ctx.now() + nextRetryDelay(state)
  state.failed.push(...due.filter((_, at) => !started[at]))
}
/**
 * Starts a stored replica, and returns false if that should be retried.
 */
async function tryStart(ctx: StarterContext, spec: ReplicaSpec): Promise<boolean> {
  try {
    // the node may have deleted the replica while the starter slept
    const onNode = await nodeReplicasOf(ctx)
    if ((await onNode.ask.seats(spec.group)).some(({ member }) => member === spec.member)) await startStored(ctx, spec)
    return true
  } catch (error) {
    // if the behavior is not loaded, retry only for a keyed actor: any other group is started by the program that opens
    // it
    if (error instanceof BehaviorUnavailable && spec.options.isKeyed !== true) return true
    if (!(error instanceof TroupeError)) throw error
    retryLog(ctx).failed('start a stored replica', error, spec.group)
    return false
  }
}
