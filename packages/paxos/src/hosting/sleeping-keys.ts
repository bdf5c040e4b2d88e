// Looks after the keys that sleep on a node's disk. It stops their replicas, and starts them again when a timer is due.
// It also times the rounds of the node's monitor (maintenance/monitor.ts), which wakes keys for repairs.
//
// Invariants:
// - To the protocol, sleep is an orderly stop and a restart. A call that arrives meanwhile is retried by its proxy.
// - The node that stops a replica also schedules its start, so the loss of the supervisor loses no timer.
// - The schedule is on disk (storage/wake-notes.ts). If this actor loses its timers, a starter reads it again.
import { behavior, type Context, node, type Ref, type Timer, TroupeError } from '@troupe/actors'
import { behaviorNamed, declareTraits, findOrSpawn, pinToNode, sites } from '@troupe/actors/hosting'
import { clock, retryLog, spawnRoot } from '@troupe/actors/internal'
import { inBackground } from './admission.ts'
import { startStored } from './group-status.ts'
import { ignoreNodeFailure } from './maintenance/census.ts'
import { monitorReplicas, type MonitorState } from './maintenance/monitor.ts'
import { localNode, nodeReplicasOf, SLEEPING_KEYS_NAME, STARTER_NAME } from './node-replicas.ts'
import { askStore } from './storage/store-queries.ts'
import { WAKE_AHEAD_MS } from './storage/wake-notes.ts'

interface State {
  /** The timer that wakes each sleeping key, by the name of its group. */
  readonly timers: Map<string, Timer>
  readonly monitor: MonitorState
  /** The monitor's next round. `at` is in ms by `clock`. */
  round: { readonly at: number; readonly timer: Timer } | 'running' | undefined
}
type SleepContext = Context<State, 'wake' | 'repair'>

const RETRY_DELAY_MS = 5_000
/** Changes of the nodes come in bursts, which share one round of the monitor. */
const CHANGE_DELAY_MS = 100

const sleepingKeys = behavior(import.meta, {
  name: SLEEPING_KEYS_NAME,
  state: (): State => ({
    timers: new Map(),
    monitor: { isCaughtUp: false, isOutdated: false, repair: undefined, pending: 0, stalledRounds: 0 },
    round: undefined,
  }),
  async started(ctx, why) {
    pinToNode(ctx)
    sites(ctx, 'repair')
    if (ctx.state.round === 'running') ctx.state.round = undefined
    scheduleRound(ctx, CHANGE_DELAY_MS)
    if (why === 'spawned' || why === 'moved') return
    await spawnRoot(ctx, await behaviorNamed(ctx, STARTER_NAME), undefined, { pinned: true })
  },
  handlers: {
    /** Stops a key's replica on this node. Returns false if the key has got work at the last moment. */
    async sleep(ctx, group: string, idle: number | undefined): Promise<boolean> {
      scheduleWake(ctx, group, RETRY_DELAY_MS) // in case one of the next steps fails
      const wakeAt = await stopReplica(ctx, group, idle).catch(ignoreNodeFailure)
      if (wakeAt === undefined) return false
      const ms = wakeAt - ctx.now() - WAKE_AHEAD_MS
      scheduleWake(ctx, group, Math.max(0, ms))
      return ms > 0
    },
    wake(ctx, group: string): Promise<void> {
      ctx.state.timers.delete(group)
      return inBackground(ctx, 'wake', () => wake(ctx, group))
    },
    /** Runs the monitor's round that is `due`, or else schedules one, as the nodes or their replicas have changed. */
    repair(ctx, due?: 'due'): void {
      if (due !== undefined) return void runRound(ctx)
      ctx.state.monitor.isOutdated = true
      scheduleRound(ctx, CHANGE_DELAY_MS)
    },
  },
  options: {
    sleep: { interleave: true },
    wake: { interleave: true, deadline: Infinity },
    repair: { deadline: Infinity },
  },
  supervision: { onFault: 'resume' },
})
export type SleepingKeys = typeof sleepingKeys
declareTraits(sleepingKeys, { label: 'replica monitor', internal: true, expendable: ['sleep', 'wake', 'repair'] })

/** Returns the actor that looks after a node's sleeping keys, and spawns it if there is none. */
export function sleepingKeysOf(by: Pick<Context, 'lookup'>, name = localNode(by)): Promise<Ref<SleepingKeys>> {
  return findOrSpawn(
    () => by.lookup(sleepingKeys, name),
    () => spawnRoot(by, sleepingKeys, undefined, { name, on: node(name), pinned: true }),
  )
}

/** Returns when the replica must start again, in ms since 1970. */
async function stopReplica(ctx: SleepContext, group: string, idle: number | undefined): Promise<number> {
  const registry = await nodeReplicasOf(ctx)
  for (const { ref } of await registry.ask.running(group)) await ref.stop({ drain: false })
  return await askStore(registry, { for: 'sleep', group, idle })
}
function scheduleWake(ctx: SleepContext, group: string, ms: number): void {
  const { timers } = ctx.state
  ctx.cancel(timers.get(group))
  if (ms === Infinity) timers.delete(group)
  else timers.set(group, ctx.after(ms, 'wake', group))
}
async function wake(ctx: SleepContext, group: string): Promise<void> {
  const task = 'wake a replicated key'
  try {
    for (const spec of await (await nodeReplicasOf(ctx)).ask.seats(group)) await startStored(ctx, spec)
    retryLog(ctx).succeeded(task, group)
  } catch (error) {
    if (!(error instanceof TroupeError)) throw error
    retryLog(ctx).failed(task, error, group)
    scheduleWake(ctx, group, RETRY_DELAY_MS)
  }
}

function scheduleRound(ctx: SleepContext, ms: number): void {
  const { state } = ctx
  if (state.round === 'running') return
  if (state.round !== undefined && state.round.at <= clock(ctx) + ms) return
  ctx.cancel(state.round?.timer)
  state.round = { at: clock(ctx) + ms, timer: ctx.after(ms, 'repair', 'due') }
}
/** Runs outside of a turn, as a repair may take minutes and must not delay a stop or an upgrade. */
async function runRound(ctx: SleepContext): Promise<void> {
  const { state, signal } = ctx
  const [task, log] = ['count the replicas of the cluster', retryLog(ctx)]
  state.round = 'running'
  state.monitor.isOutdated = false
  let delay = RETRY_DELAY_MS
  try {
    delay = await monitorReplicas(ctx, state.monitor)
    log.succeeded(task)
  } catch (error) {
    if (!signal.aborted) log.failed(task, error)
  }
  if (signal.aborted) return
  state.round = undefined
  scheduleRound(ctx, state.monitor.isOutdated ? CHANGE_DELAY_MS : delay)
}
