// @troupe/actors/dashboard: see and mend a running cluster. Public names only.
export * from './api.ts'
export { connect, type ConnectOptions } from './client.ts'
export { type RunningDashboard, runningDashboards } from './running.ts'
