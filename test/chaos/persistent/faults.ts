// The faults of `pnpm chaos persistent`. Each ends by itself; the run then waits until all nodes are back.
//
// A fault that tests a protection waits for events, not for time. `late` holds a batch that is known to contain a
// transfer, and delivers it only after a new owner has made that transfer. So every run tests the fence.
import { setTimeout as sleep } from 'node:timers/promises'
import type { TcpProxy } from '../../../packages/actors/test/fixtures/tcp-proxy.ts'
import type { Processes } from '../processes.ts'
import { type Clients, MAX_REMINDER_DELAY_MS } from './clients.ts'
import { type ChaosStore, ProxiedPostgres, type StoreName } from './store.ts'

/** What a fault works with. */
export interface Stage {
  readonly store: ChaosStore
  readonly processes: Processes
  readonly clients: Clients
  readonly nodes: readonly string[]
  below(end: number): number
  /** Resolves when the node's present process has ended. */
  ended(node: string): Promise<void>
  /** Resolves when all nodes take calls. If they do not, the run has a violation that says `when`. */
  allReady(when: string): Promise<void>
  /** Resolves when the calls that are open at this moment have been answered, or after `ms`. */
  answered(ms: number): Promise<void>
}

interface Fault {
  readonly does: string
  readonly needsConnections?: true
  readonly run: (stage: Stage, node: string) => Promise<unknown>
}

/** Matches a batch in which an account tells another one. */
const TRANSFER = /"tells":/
/** Such a batch without the first commit of a key, which the existing row would stop even if no epoch were checked. */
const TRANSFER_OF_STORED_KEYS = /^(?![^]*"epoch":0)[^]*"tells":/
/** Longer than the others need to declare a node down, and than a node waits for a connection or a lock. */
const OUTAGE_MS = 4_000
const TAKEOVER_TIMEOUT_MS = 15_000

const proxyOf = ({ store }: Stage, node: string): TcpProxy => (store as ProxiedPostgres).proxies.get(node)!

async function end(stage: Stage, node: string, how: 'kill' | 'leave'): Promise<void> {
  const ended = stage.ended(node)
  if (stage.processes.strike(node, how, 0)) await ended
}

/** Stops a node until the others have its keys. `meanwhile` runs first. */
async function stop(stage: Stage, node: string, meanwhile?: () => Promise<void>): Promise<void> {
  const ended = stage.ended(node)
  const isStopped = stage.processes.strike(node, 'stop', Infinity)
  await meanwhile?.()
  if (!isStopped) return
  // a process that is stopped with SQLite's write lock holds up all others, so this may run out
  await Promise.all([sleep(OUTAGE_MS), stage.answered(2 * OUTAGE_MS)])
  stage.processes.resume(node)
  await Promise.race([ended, sleep(OUTAGE_MS, undefined, { ref: false })])
}

/** The node's batch waits for the lock when the node stops, and gets the lock when the node continues. */
async function lateOnSqlite(stage: Stage, node: string): Promise<void> {
  const { clients, store } = stage
  // Only the node's first batch waits. It must hold turns of stored keys, and not the claim of a key that wakes.
  clients.isPaused = true
  await sleep(MAX_REMINDER_DELAY_MS)
  await clients.burst()
  const locking = store.database.lock()
  while ((await Promise.race([locking, clients.burst()])) === undefined);
  void clients.burst()
  await sleep(300)
  await stop(stage, node, await locking)
  clients.isPaused = false
}

async function lateOnPostgres(stage: Stage, node: string): Promise<void> {
  await stage.clients.burst()
  const deliver = await proxyOf(stage, node).holdRequest(
    TRANSFER_OF_STORED_KEYS,
    AbortSignal.timeout(TAKEOVER_TIMEOUT_MS),
  )
  await end(stage, node, 'kill')
  await stage.answered(TAKEOVER_TIMEOUT_MS)
  await sleep(500) // the new owners write some more
  await deliver?.()
}

async function crash(stage: Stage, meanwhile?: () => Promise<void>): Promise<void> {
  const { server } = (stage.store as ProxiedPostgres).database
  await server.crash()
  await Promise.all([sleep(1_000), meanwhile?.()])
  await server.restart()
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  kill: { does: 'a node gets SIGKILL', run: (stage, node) => end(stage, node, 'kill') },
  leave: { does: 'a node leaves, and hands over its keys', run: (stage, node) => end(stage, node, 'leave') },
  stop: {
    does: 'a node gets SIGSTOP, and continues when it has lost its keys',
    run: (stage, node) => stop(stage, node),
  },
  late: {
    does: "a node's last batch reaches the store after its keys have new owners",
    run: (stage, node) => (stage.store instanceof ProxiedPostgres ? lateOnPostgres : lateOnSqlite)(stage, node),
  },
  locked: {
    does: 'another process locks the store, and is killed',
    async run({ store }) {
      const unlock = await store.database.lock()
      await sleep(OUTAGE_MS)
      await unlock()
    },
  },
  blackout: {
    does: 'all nodes get SIGKILL at once',
    async run(stage) {
      // A node that has learned late of its expulsion may still be restarting, and would be spared.
      await stage.allReady('before a blackout')
      await Promise.all(stage.nodes.map(node => end(stage, node, 'kill')))
    },
  },
  answers: {
    does: 'connections break after the commit, and before its answer (not on SQLite)',
    needsConnections: true,
    async run(stage) {
      for (let n = 0; n < 10; n++) {
        for (const node of stage.nodes) proxyOf(stage, node).loseAnswer(n % 2 === 0 ? TRANSFER : undefined)
        await sleep(stage.below(300))
      }
    },
  },
  silence: {
    does: "a node's connections go silent, and deliver after it has replaced them (not on SQLite)",
    needsConnections: true,
    async run(stage, node) {
      proxyOf(stage, node).silence()
      await sleep(OUTAGE_MS)
      await proxyOf(stage, node).deliverLate()
    },
  },
  crash: { does: 'the database crashes (not on SQLite)', needsConnections: true, run: stage => crash(stage) },
  'crash-kill': {
    does: 'a node gets SIGKILL while the database is down (not on SQLite)',
    needsConnections: true,
    run: (stage, node) => crash(stage, () => end(stage, node, 'kill')),
  },
}

export function faultsOn(store: StoreName): string[] {
  return Object.keys(FAULTS).filter(name => store !== 'sqlite' || !FAULTS[name]!.needsConnections)
}
