// A replicated lock server that also tells its time, for a mixed cluster.
import { type System, wrapper } from '@troupe/actors'
import { lockServer, mutex, semaphore } from '@troupe/lock'
import { replicas, replicated } from '@troupe/paxos'

const timed = wrapper(import.meta, {
  name: 'timed',
  state: () => ({}),
  around: (_ctx, call, next) => next(call),
  handlers: { now: ctx => ctx.now() },
})
const server = replicated(timed(lockServer))

/** Calls the server in a loop for `busyMs`. Returns by how many ms its clock is then behind. */
export async function lag(system: System, busyMs: number): Promise<number> {
  const locks = await system.spawn(server)
  for (const until = Date.now() + busyMs; Date.now() < until;) await locks.ask.now()
  return Date.now() - (await locks.ask.now())
}
/** Waits for a lock, and never renews or releases it. Returns when it was granted. */
export async function acquire(system: System, name: string, lease: number): Promise<number> {
  await mutex(await system.spawn(server), name, { renew: false }).acquire({ lease })
  return Date.now()
}
export async function runningReplicas(system: System): Promise<number> {
  return (await replicas(await system.spawn(server)).inspect()).replicas.length
}
/** Takes a permit of a semaphore of this size, and keeps it. Returns false if none is free. */
export async function takePermit(system: System, permits: number): Promise<boolean> {
  return (
    (await semaphore(await system.spawn(server), 'permits', permits, { renew: false }).tryAcquire({
      lease: 60_000,
    })) !== undefined
  )
}
