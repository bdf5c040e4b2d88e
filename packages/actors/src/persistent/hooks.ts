// How a persistent behavior of Troupe's own, such as a workflow, differs from that of a user.
import type { Stopping } from '../core/behaviors/definition.ts'
import type { IndexHook } from './indexes/indexer.ts'
import type { KeyData } from './key-data.ts'
import type { Describe } from './state/stored-state.ts'
import type { VisitRules } from './visit.ts'

export interface PersistenceHooks<State = never> {
  /** True if `started` may be what has ended a process, so that it runs on probation after a crash. */
  readonly suspectsStart: boolean
  /** True if the reminders that `started` sets are compared with the stored ones. */
  readonly comparesReminders: boolean
  /** True if the work that a turn starts belongs to that turn, and is taken back with it. */
  readonly followsWork: boolean
  /** True if reading the state again is enough after another process has used the key. Otherwise the actor restarts. */
  readonly reloadsInPlace: boolean
  /** Returns the columns that are stored beside each state. The version is that of the behavior by default. */
  readonly describe?: (state: State) => ReturnType<Describe>
  readonly index?: IndexHook<State>
  /** Lets another process serve calls while this one keeps the key awake. */
  readonly visits?: VisitRules
  /** Runs before `stopping`, outside any transaction. It is not called if the key is lost. */
  readonly beforeStop?: (keyData: KeyData, why: Stopping) => Promise<void> | void
}

export const USER_HOOKS: PersistenceHooks = {
  suspectsStart: true,
  comparesReminders: true,
  followsWork: true,
  reloadsInPlace: true,
}
