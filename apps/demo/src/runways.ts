// The runways: an airport has some, and no flight lands without a permit of one. Their semaphores are at one lock
// server.
//
// Invariants:
// - An airport asks for one runway at a time, for all its flights that wait for the same one. They land in a row, with
//   one permit: so there are fewer permits than flights, the fewer the more is going on.
// - A permit is given back when its flights have landed, so an airport never sees a pass that is older than all that
//   are in force.
// - Each request has an id, by which it can be given up, whatever has become of it.
import { type Ref, type System, thread } from '@troupe/actors'
import { type Grant, lockServer, type LockServer } from '@troupe/lock'

/** How many an airport has. */
const RUNWAYS = 3
/** ms for which one waits for a runway, and may have it: on a machine that has much else to do, flights queue. */
const WITHIN = 120_000

/** How many nodes it takes for the lock server to survive the loss of one. */
const REPLICAS = 3

/**
 * The lock server, hosted: by replicas on the first three nodes, where there are so many; else it stands on the first
 * thread, to which nothing happens.
 */
export async function openRunways(system: System, nodes: readonly string[] = []): Promise<Ref<LockServer>> {
  const options = { longest: WITHIN }
  if (nodes.length < REPLICAS) return await system.spawn(lockServer, options, { on: thread(0) })
  // Each thread with an airport loads this module, and only a cluster needs Paxos.
  const { replicated } = await import('@troupe/paxos')
  const hosted = replicated(lockServer, { durable: false, replicas: REPLICAS, nodes: nodes.slice(0, REPLICAS) })
  return await system.spawn(hosted, options)
}

const runwaysOf = (airport: number): string => `runways of ${airport}`

/** Resolves when a runway of that airport is free for this request. */
export function runway(locks: Ref<LockServer>, airport: number, id: string): Promise<Grant> {
  const more = { id, permits: RUNWAYS }
  return locks.with({ deadline: WITHIN }).ask.acquire(runwaysOf(airport), WITHIN, WITHIN, more)
}
export function vacate(locks: Ref<LockServer>, airport: number, { token }: Grant): void {
  locks.tell.release(runwaysOf(airport), token)
}
