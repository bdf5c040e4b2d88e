// @troupe/actors/dashboard: see and mend a running cluster. Public names only.
export type { ActionInput, ActionName, ActionResult, LogLine, LogOptions } from '../inspect/api.ts'
export type { Target, ViewName, ViewQuery, ViewResult } from '../inspect/api.ts'
export { InspectError, type InspectErrorCode, type Inspector } from '../inspect/api.ts'
export { connect, type ConnectOptions } from '../inspect/client.ts'
export { type RunningDashboard, runningDashboards } from './running.ts'
export { markForRecovery } from '../system/cluster/recovery.ts'
export { type Dashboard, dashboard, inspect } from './dashboard.ts'
export type { DashboardOptions, InspectOptions } from './options.ts'
