// The report of a lock server: the holders and waiters of its locks, with their ages.
//
// Invariant: a report is a copy, taken at one moment.
import type { Lock, Request } from './lock.ts'
import { nodeIn } from './request-id.ts'

/**
 * The report of one lock: its `name`, its `permits`, its holders and its waiters. Ages and remaining leases are in ms.
 * `node` is the node that made the request; it is absent if that process is not a cluster node.
 */
export interface LockReport {
  readonly name: string
  readonly permits: number
  /** The holders, ordered by fencing token. `waiters` are in order of arrival. */
  readonly holders: readonly {
    token: bigint
    permits: number
    owner: string | undefined
    node?: string
    age: number
    left: number
  }[]
  readonly waiters: readonly {
    ticket: bigint
    permits: number
    owner: string | undefined
    node?: string
    age: number
  }[]
}
/** The result of `locks.ask.inspect()`. */
export interface ServerReport {
  /** How many locks are in use. */
  readonly locks: number
  /** How many requests hold a lock. */
  readonly holders: number
  /** How many requests wait. */
  readonly waiters: number
  /** The report of the lock named in `inspect`, or else those of the first 1,000 locks. */
  readonly listed: readonly LockReport[]
}

/** Reports a lock, with at most `limit` of its holders, and as many of its waiters. */
export function reportOf({ name, permits, holders, waiters }: Lock, now: number, limit = Infinity): LockReport {
  const describeRequest = ({ id, ticket, wants, owner, granted, asked, until }: Request) => ({ ticket, permits: wants, owner, ...nodeIn(id), age: now - (granted ?? asked), left: until - now }) // prettier-ignore
  return {
    name,
    permits,
    holders: [...Iterator.from(holders).take(limit)]
      .map(describeRequest)
      .map(({ ticket, ...rest }) => ({ token: ticket, ...rest })),
    waiters: [...Iterator.from(waiters).take(limit)].map(describeRequest).map(({ left: _left, ...rest }) => rest),
  }
}
