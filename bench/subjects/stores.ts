// Prepares the subjects with a store: installs the large peers, and starts PostgreSQL.

import { OURS, type Prepared, type Work } from '../harness/runner.ts'
import type { Plan } from '../harness/measure.ts'
import { runnableWorks } from '../peers/on-demand.ts'
import { findPostgres, POSTGRES_URL, startPostgres } from '../peers/postgres.ts'

export const NO_POSTGRES = 'PostgreSQL is not installed (Debian has it in postgresql)'
const NEED_POSTGRES = new Set([OURS, 'plain SQL', 'DBOS', 'pg-boss', 'troupe, step limit', 'troupe, small queue'])

export async function prepareStores(works: readonly Work[], plan: Plan): Promise<Prepared> {
  const programs = findPostgres()
  const runnable = await runnableWorks(works, plan, name =>
    programs === undefined && NEED_POSTGRES.has(name) ? NO_POSTGRES : undefined,
  )
  const server = programs === undefined ? undefined : await startPostgres(programs)
  return { ...runnable, env: server ? { [POSTGRES_URL]: server.url } : {}, close: () => server?.stop() }
}
