// The runways: each airport has a semaphore at one lock server, and no flight lands without a permit.
//
// Invariants:
// - An airport requests one runway at a time, for all its flights that wait for the same destination. They land under
//   one permit, so the busier the airports are, the fewer permits each flight needs.
// - A permit is released after its flights have landed, so an airport never sees a token older than all valid permits.
// - Each request has an id, by which it can be cancelled in any state.
import { type Ref, type System, thread } from '@troupe/actors'
import { type Grant, lockServer, type LockServer } from '@troupe/lock'

/** The number of runways of each airport. */
export const RUNWAYS = 3
/** How long an airport may wait for a runway, and may hold it. It is long because flights queue on a busy machine. */
const RUNWAY_TIMEOUT_MS = 120_000

/** How many nodes it takes for the lock server to survive the loss of one. */
const REPLICAS = 3

/**
 * Spawns the lock server: replicated on the first three nodes if there are that many, and otherwise on the main thread,
 * which the demo never crashes.
 */
export async function openRunways(system: System, nodes: readonly string[] = []): Promise<Ref<LockServer>> {
  const options = { longest: RUNWAY_TIMEOUT_MS }
  if (nodes.length < REPLICAS) return await system.spawn(lockServer, options, { on: thread(0) })
  // Each thread with an airport loads this module, and only a cluster needs Paxos.
  const { replicated } = await import('@troupe/paxos')
  const hosted = replicated(lockServer, { durable: false, replicas: REPLICAS, nodes: nodes.slice(0, REPLICAS) })
  return await system.spawn(hosted, options)
}

/** The name of an airport's semaphore, given its number or its code. */
export const runwaysOf = (airport: number | string): string => `runways of ${airport}`

/** Acquires a runway of that airport under the request id `id`, and resolves with the permit. */
export function runway(locks: Ref<LockServer>, airport: number, id: string): Promise<Grant> {
  const more = { id, permits: RUNWAYS }
  return locks
    .with({ deadline: RUNWAY_TIMEOUT_MS })
    .ask.acquire(runwaysOf(airport), RUNWAY_TIMEOUT_MS, RUNWAY_TIMEOUT_MS, more)
}
export function vacate(locks: Ref<LockServer>, airport: number, { token }: Grant): void {
  locks.tell.release(runwaysOf(airport), token)
}
