// What a lock server tells of itself: who holds and who waits, and for how long.
//
// Invariants: what is listed is a copy, of one moment. A request's node is a part of its id, so that servers and replicas of
// every release keep it, and store the same state.
import type { Lock, Request } from './lock.ts'

/**
 * One lock: its `name`, its `permits`, who holds it and who waits. Ages and remaining leases are in ms. `node` is where the
 * lock was asked for; it is absent if that process is no node, or has release 8.
 */
export interface LockReport {
  readonly name: string
  readonly permits: number
  /** In the order of their tokens, or of their tickets. */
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
/** What `locks.ask.inspect()` gives. */
export interface ServerReport {
  /** How many locks are in use. */
  readonly locks: number
  /** How many requests hold a lock. */
  readonly holders: number
  /** How many requests wait. */
  readonly waiters: number
  /** The lock that was asked for, or the first 1,000. */
  readonly listed: readonly LockReport[]
}

export function requestId(unique: string, node: string | undefined): string {
  return node === undefined ? unique : `${unique} on ${node}`
}
function nodeIn(id: unknown): { node?: string } {
  const node = / on ([\w.-]{1,64})$/.exec(String(id))?.[1]
  return node === undefined ? {} : { node }
}

export function reportOf({ name, permits, holders, waiters }: Lock, now: number): LockReport {
  const one = ({ id, ticket, wants, owner, granted, asked, until }: Request) => ({ ticket, permits: wants, owner, ...nodeIn(id), age: now - (granted ?? asked), left: until - now }) // prettier-ignore
  return {
    name,
    permits,
    holders: [...holders].map(one).map(({ ticket, ...rest }) => ({ token: ticket, ...rest })),
    waiters: [...waiters].map(one).map(({ left: _left, ...rest }) => rest),
  }
}
