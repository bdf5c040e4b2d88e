// Starts the replicas that a node has on its disk, when the node is up, or its store has failed: after a power cut of
// all, nobody else might know of them.
//
//   starter ─▶ the node's replicas ─▶ each replica that has a spec there ─▶ the group's supervisor, which sees to the rest
//
// Invariants: it founds nothing, and starts only what is there already. The replica of a key starts when it has
// something to do (wake-notes.ts), or else when it is called (revivedReplicas). The starter ends when nothing is left
// to start; until then it tries again, less and less often.
import { behavior, BehaviorUnavailable, type Context, TroupeError } from '@troupe/actors'
import { recoveryRole, resides, spawnRoot, startsWithNode, surroundings } from '@troupe/actors/hosting'
import { hasStore } from '../disk/open-store.ts'
import { startStored } from './group-status.ts'
import { nodeReplicasOf, STARTER } from './node-replicas.ts'
import { regrowthWatch } from './regrowth-watch.ts'
import type { ReplicaSpec } from './replica-spec.ts'
import { askStore, type ScheduledStart } from './store-queries.ts'

interface State {
  /** Those that it has still to start, the next one last; undefined before it has looked. */
  schedule: ScheduledStart[] | undefined
  /** Those that have not started, and when they are tried again, in ms since 1970. */
  failed: ReplicaSpec[]
  retryAt: number
  retryDelay: number
}
type StarterContext = Context<State, 'look'>

const [FIRST_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS] = [100, 30_000]
/** The clock of days may jump while it sleeps. */
const MAX_SLEEP_MS = 30_000
/** A group needs a leader by the time that its timer is due. */
const WAKE_AHEAD_MS = 1_000
/** There may be thousands: clients of a group that is opened now are not to wait for all others. */
const AT_ONCE = 8

const replicaStarter = behavior(import.meta, {
  name: STARTER,
  state: (): State => ({ schedule: undefined, failed: [], retryAt: 0, retryDelay: FIRST_RETRY_DELAY_MS }),
  started(ctx) {
    resides(ctx)
    const { dataDir } = surroundings(ctx)
    if (dataDir !== undefined && recoveryRole(dataDir) === 'source')
      spawnRoot(ctx, regrowthWatch, undefined, { pinned: true }).catch(() => {}) // the system closes
    if (dataDir !== undefined && hasStore(`${dataDir}/replicas`)) ctx.after(0, 'look')
    else ctx.stop()
  },
  handlers: {
    async look(ctx): Promise<void> {
      const { state } = ctx
      try {
        state.schedule ??= await scheduleHere(ctx)
      } catch (error) {
        if (!(error instanceof TroupeError)) throw error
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
startsWithNode(replicaStarter)

async function scheduleHere(ctx: StarterContext): Promise<ScheduledStart[]> {
  const onNode = await nodeReplicasOf(ctx, surroundings(ctx).node)
  return (await askStore(onNode, { for: 'schedule' })).toSorted((a, b) => b.at - a.at)
}
const startTime = (one: ScheduledStart | undefined): number => (one?.at ?? Infinity) - WAKE_AHEAD_MS

function nextRetryDelay(state: State): number {
  const { retryDelay } = state
  state.retryDelay = Math.min(2 * retryDelay, MAX_RETRY_DELAY_MS)
  return retryDelay
}
async function startDue(ctx: StarterContext, schedule: ScheduledStart[]): Promise<void> {
  const { state } = ctx
  const now = ctx.now()
  if (now >= state.retryAt) for (const spec of state.failed.splice(0)) schedule.push({ spec, at: 0 })
  const due: ReplicaSpec[] = []
  while (due.length < AT_ONCE && startTime(schedule.at(-1)) <= now) due.push(schedule.pop()!.spec)
  const started = await Promise.all(due.map(spec => isStarted(ctx, spec)))
  if (state.failed.length === 0 && started.includes(false)) state.retryAt = ctx.now() + nextRetryDelay(state)
  state.failed.push(...due.filter((_, at) => !started[at]))
}
/** Why it was not is told by the node, or the replica. */
async function isStarted(ctx: StarterContext, spec: ReplicaSpec): Promise<boolean> {
  try {
    // its node may have forgotten it while it slept
    const onNode = await nodeReplicasOf(ctx, surroundings(ctx).node)
    if ((await onNode.ask.seats(spec.group)).some(({ member }) => member === spec.member)) await startStored(ctx, spec)
    return true
  } catch (error) {
    // whoever imports it opens it, but nobody opens each key
    if (error instanceof BehaviorUnavailable) return spec.options.isKeyed !== true
    if (error instanceof TroupeError) return false
    throw error
  }
}
