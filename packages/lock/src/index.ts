// @troupe/lock: locks with leases and fencing tokens. Public names only.
//
// Programs use lockServer, mutex, semaphore, readWrite and fenced. LockTable and its types are for custom lock servers.
export {
  type AcquireMore,
  type Grant,
  lockServer,
  type LockServerOptions,
  type State as LockServerState,
} from './lock-server.ts'
export {
  type AcquireOptions,
  type LockOptions,
  type LockServer,
  mutex,
  type Mutex,
  type PermitOptions,
  type ReadWrite,
  readWrite,
  semaphore,
} from './client.ts'
export type { LockPlatform } from './client-platform.ts'
export { fenced, type Fenced, type Guard, guard, type Pass } from './fenced.ts'
export type { Unfenced } from './guarded-ref.ts'
export type { HeldLock } from './held-lock.ts'
export { ALL, Lock, type Request } from './lock.ts'
export {
  Busy,
  LockCycle,
  LockGivenUp,
  LockLost,
  LockMismatch,
  LockReentered,
  LockRequestInvalid,
  LockTableFull,
  NoToken,
  StaleToken,
  WaitTimeout,
} from './lock-errors.ts'
export type { LockReport, ServerReport } from './lock-report.ts'
export {
  type Asked,
  type Effect,
  LockTable,
  type RefusedBecause,
  snapshotOf,
  type TableOptions,
  tableOf,
  type TableSnapshot,
} from './lock-table.ts'
export type { WaitStep } from './deadlock.ts'
