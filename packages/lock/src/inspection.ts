// What the dashboard and the command line show of a lock server, and how they break a lock.
//
// Invariant: a lock is broken by releasing it with its holder's token. So the next holder gets a higher token, and the
// old one learns of its loss when it renews its lease.
import type { Ref } from '@troupe/actors'
import type { InspectedLocks, Inspection } from '@troupe/actors/hosting'
import { reportOf } from './lock-report.ts'
import type { LockTable } from './lock-table.ts'
import type { Lock } from './lock.ts'

/** How many holders, and how many waiters, of one lock are listed. */
const MAX_LISTED_REQUESTS = 100

export const lockInspection: Inspection<{ readonly table: LockTable }> = {
  locks({ state: { table }, elapsed }, search, limit) {
    const [contended, others]: [Lock[], Lock[]] = [[], []]
    const wanted = search.toUpperCase()
    let total = 0
    for (const lock of table.locks.values()) {
      if (wanted !== '' && !lock.name.toUpperCase().includes(wanted)) continue
      total++
      if (lock.waiters.count > 0) contended.push(lock)
      else if (others.length < limit) others.push(lock)
    }
    const listed = [...contended.toSorted((a, b) => b.waiters.count - a.waiters.count), ...others].slice(0, limit)
    return { total, locks: listed.map(lock => describeLock(lock, elapsed)) }
  },
  async breakLock({ state: { table }, ref }, name, token) {
    const server = ref as unknown as Ref<{ release(name: string, token: bigint): boolean }>
    const tokens = Array.from(table.locks.get(name)?.holders ?? [], ({ ticket }) => ticket)
    const released = tokens
      .filter(one => token === undefined || one === token)
      .map(one => server.ask.release(name, one))
    return (await Promise.all(released)).filter(Boolean).length
  },
}

function describeLock(lock: Lock, now: number): InspectedLocks['locks'][number] {
  const { name, permits, holders, waiters } = reportOf(lock, now, MAX_LISTED_REQUESTS)
  const describe = (request: { owner: string | undefined; node?: string; permits: number; age: number }) => {
    const { owner = null, node = null, age } = request
    return { owner, node, permits: request.permits, ageMs: Math.max(0, Math.round(age)) }
  }
  return {
    lock: name,
    permits,
    holders: holders.map(one => ({
      ...describe(one),
      token: String(one.token),
      leaseLeftMs: Math.max(0, Math.round(one.left)),
    })),
    waiters: waiters.map(describe),
    waiterCount: lock.waiters.count,
  }
}
