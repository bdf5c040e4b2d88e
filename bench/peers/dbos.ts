// DBOS: a library that stores each step of a workflow in PostgreSQL, from the calling thread.
//
// Settings: a pool of 32 connections, as plain SQL has; no admin server and no telemetry. All else is the default.

import type { Trials } from '../harness/measure.ts'
import { runsPerSecond, STEPS } from '../workloads/stored.ts'
import { requireOf } from './on-demand.ts'
import { postgresUrl } from './postgres.ts'

/** The part of DBOS's API that is used here. Its own types are not in the workspace. */
interface Dbos {
  registerWorkflow<F>(run: F, options: { name: string }): F
  runStep<T>(work: () => Promise<T>, options: { name: string }): Promise<T>
  withNextWorkflowID<T>(id: string, start: () => Promise<T>): Promise<T>
  setConfig(config: object): void
  launch(): Promise<void>
}
const { DBOS } = requireOf('DBOS')('@dbos-inc/dbos-sdk') as { DBOS: Dbos }

const steps = DBOS.registerWorkflow(
  async (count: number) => {
    let sum = 0
    for (let n = 0; n < count; n++) sum += await DBOS.runStep(async () => n, { name: `step ${n}` })
    return sum
  },
  { name: 'steps' },
)

export const trials: Trials = {
  async 'workflows-refs'(plan) {
    DBOS.setConfig({
      name: 'bench',
      systemDatabaseUrl: await postgresUrl(),
      systemDatabasePoolSize: 32,
      runAdminServer: false,
      enableOTLP: false,
      logLevel: 'error',
    })
    await DBOS.launch()
    return await runsPerSecond(plan, id => DBOS.withNextWorkflowID(id, () => steps(STEPS)))
  },
}
