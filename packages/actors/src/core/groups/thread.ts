// The part of a thread's core that actor groups depend on.
//
// `Core` (core/thread/core.ts) implements it, so core/groups need not import the layers above it.
import type { Group, Groups } from './groups.ts'
import type { LeaseGate } from './lease-gate.ts'
import type { StateChecks } from './state-checks.ts'
import type { Suspects } from '../failover/suspects.ts'
import type { ContextThread } from '../context/thread.ts'
import type { Address } from '../actors/address.ts'
import type { KeyedGroup } from '../actors/keyed-ref.ts'
import type { Context } from '../context/context.ts'

export interface GroupThread extends ContextThread {
  readonly core: GroupThread
  readonly groups: Groups
  readonly routes: ContextThread['routes'] & { locate(address: Address, epoch: number): void }
  /** The class of `ctx`, for hosts that extend it. */
  readonly contextClass: typeof Context
  readonly leaseGate: LeaseGate
  readonly stateChecks: StateChecks
  readonly suspects: Suspects
  readonly calls: ContextThread['calls'] & { send(thread: number, operation: 'logOnce', args: unknown): void }
  sleep(ms: number): Promise<void>
}

/** Narrows the group of a ref to `Group`, the only implementation of `KeyedGroup`. */
export function groupOf(group: KeyedGroup): Group {
  return group as Group
}
