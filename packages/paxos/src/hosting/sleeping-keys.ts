// Looks after the keys that sleep on a node's disk. It stops their replicas, and starts them again when a timer is due
// or when a node comes up that lacks their data. A replica that starts spawns its supervisor, which does the repair.
//
// Invariants:
// - To the protocol, sleep is an orderly stop and a restart. A call that arrives meanwhile is retried by its proxy.
// - The node that stops a replica also schedules its start, so the loss of the supervisor loses no timer.
// - The schedule is on disk (storage/wake-notes.ts). If this actor loses its timers, a starter reads it again.
import { behavior, type Context, node, type Ref, type Timer, TroupeError } from '@troupe/actors'
import {
  behaviorNamed,
  declareTraits,
  findOrSpawn,
  pinToNode,
  retry,
  retryLog,
  sites,
  spawnRoot,
  supports,
} from '@troupe/actors/hosting'
import { inBackground } from './admission.ts'
import { startStored } from './group-status.ts'
import { localNode, nodeReplicasOf, STARTER_NAME } from './node-replicas.ts'
import { askStore, type KeyProgress } from './storage/store-queries.ts'
import { WAKE_AHEAD_MS } from './storage/wake-notes.ts'

interface State {
  /** The timer that wakes each sleeping key, by the name of its group. */
  readonly timers: Map<string, Timer>
  /** By the id of each other node: the keys of which it lacks data, and which have not been woken yet. */
  readonly lagging: Map<string, KeyProgress[]>
  nextRepair: Timer | undefined
}
type SleepContext = Context<State, 'wake' | 'repair'>

const RETRY_DELAY_MS = 5_000
/** How many keys one query to another node compares. */
const KEYS_PER_QUERY = 1_000
/** How many keys are woken for repair at a time, and how long the next ones wait for them. */
const KEYS_PER_REPAIR = 16
const REPAIR_WAIT = { every: 200, within: 5_000 }

const sleepingKeys = behavior(import.meta, {
  name: 'sleeping keys',
  state: (): State => ({ timers: new Map(), lagging: new Map(), nextRepair: undefined }),
  async started(ctx, why) {
    pinToNode(ctx)
    sites(ctx, 'repair')
    ctx.after(0, 'repair')
    if (why === 'spawned' || why === 'moved') return
    await spawnRoot(ctx, await behaviorNamed(ctx, STARTER_NAME), undefined, { pinned: true })
  },
  handlers: {
    /** Stops a key's replica on this node. Returns false if the key has got work at the last moment. */
    async sleep(ctx, group: string, idle: number | undefined): Promise<boolean> {
      scheduleWake(ctx, group, RETRY_DELAY_MS) // in case one of the next steps fails
      const registry = await nodeReplicasOf(ctx)
      for (const { ref } of await registry.ask.running(group)) await ref.stop()
      const ms = (await askStore(registry, { for: 'sleep', group, idle })) - ctx.now() - WAKE_AHEAD_MS
      scheduleWake(ctx, group, Math.max(0, ms))
      return ms > 0
    },
    wake(ctx, group: string): Promise<void> {
      ctx.state.timers.delete(group)
      return inBackground(ctx, 'wake', () => wake(ctx, group))
    },
    async repair(ctx): Promise<void> {
      const { state } = ctx
      ctx.cancel(state.nextRepair)
      const others = sites(ctx).filter(site => !site.self && supports(site.release, 'sleepingKeys'))
      for (const id of state.lagging.keys()) if (!others.some(site => site.id === id)) state.lagging.delete(id)
      const delays = others.filter(site => site.state === 'up').map(({ id, name }) => repairSome(ctx, id, name))
      const delay = Math.min(...(await Promise.all(delays)))
      if (delay < Infinity) state.nextRepair = ctx.after(delay, 'repair')
    },
  },
  options: {
    sleep: { interleave: true },
    wake: { interleave: true, deadline: Infinity },
    repair: { deadline: Infinity },
  },
  supervision: { onFault: 'resume' },
})
declareTraits(sleepingKeys, { label: 'sleeping replicated keys', internal: true, expendable: ['sleep'] })

/** Returns the actor that looks after a node's sleeping keys, and spawns it if there is none. */
export function sleepingKeysOf(by: Pick<Context, 'lookup'>, name = localNode(by)): Promise<Ref<typeof sleepingKeys>> {
  return findOrSpawn(
    () => by.lookup(sleepingKeys, name),
    () => spawnRoot(by, sleepingKeys, undefined, { name, on: node(name), pinned: true }),
  )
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

/** Wakes some of the keys of which a node lacks data. Returns the ms until the next ones are due. */
async function repairSome(ctx: SleepContext, id: string, name: string): Promise<number> {
  const { lagging } = ctx.state
  try {
    if (!lagging.has(id)) {
      const shared = await askStore(await nodeReplicasOf(ctx), { for: 'keys', sharedWith: name })
      lagging.set(id, await laggingOn(ctx, name, shared))
    }
    const keys = lagging.get(id)!
    // calls, or a third node, may have repaired some meanwhile
    const some = await laggingOn(ctx, name, keys.slice(-KEYS_PER_REPAIR))
    await Promise.all(some.map(([group]) => wake(ctx, group)))
    keys.splice(-KEYS_PER_REPAIR)
    await retry({ ...REPAIR_WAIT, signal: ctx.signal }, async () => (await laggingOn(ctx, name, some)).length === 0)
    return keys.length > 0 ? 0 : Infinity
  } catch (error) {
    if (!(error instanceof TroupeError)) throw error
    return RETRY_DELAY_MS // the node is busy, or has not opened its store yet
  }
}
async function laggingOn(ctx: SleepContext, name: string, all: readonly KeyProgress[]): Promise<KeyProgress[]> {
  const lagging: KeyProgress[] = []
  for (let from = 0; from < all.length; from += KEYS_PER_QUERY) {
    const keys = all.slice(from, from + KEYS_PER_QUERY)
    lagging.push(...(await askStore(await nodeReplicasOf(ctx, name), { for: 'lagging', keys })))
  }
  return lagging
}
