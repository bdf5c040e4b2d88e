// The processes and locks of a PostgreSQL store (process-tables.ts). Each call is one statement.
import {
  type Beat,
  type LockAnswer,
  type LockBatch,
  lockMs,
  type LockPlace,
  PROCESS_RETENTION_MS,
  type ProcessTables,
  type Renewal,
  type Renewed,
  standingIn,
} from '../../process-tables.ts'
import type { Pool } from './pool.ts'
import type { Session } from './session.ts'

type KeyReport = Pick<LockAnswer, 'epoch' | 'hasMessages'> & { readonly queue: readonly LockPlace[] }

/** `schema` is quoted. */
export function postgresProcesses(schema: string, pool: Pool, session: Session): ProcessTables {
  return {
    async renew(renewal: Renewal): Promise<Renewed | undefined> {
      if (session.isFormat1) return undefined
      return await pool.result(
        `call ${schema}.renew_process($1, $2)`,
        [JSON.stringify(renewal), PROCESS_RETENTION_MS],
        { isUrgent: true },
      )
    },
    async beats(cluster: string): Promise<Beat[] | undefined> {
      if (session.isFormat1) return undefined
      return await pool.query({ text: `select id, beat from ${schema}.process where cluster = $1`, values: [cluster] })
    },
    async lock(batch: LockBatch): Promise<LockAnswer[]> {
      const requests = batch.requests.map(request => ({ ...request, ms: lockMs(request) }))
      const values = [JSON.stringify({ ...batch, requests })]
      const reports = await pool.result<KeyReport[]>(`call ${schema}.lock_keys($1)`, values)
      return reports.map(({ queue, ...report }) => ({ ...standingIn(queue, batch), ...report }))
    },
  }
}
