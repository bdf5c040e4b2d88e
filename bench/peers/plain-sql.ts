// The counter without any framework: one prepared UPDATE for each call, through the pool of `pg`.
//
// Each statement is a transaction of its own. The server lets concurrent ones share a sync of its log.

import pg from 'pg'
import type { Trials } from '../harness/measure.ts'
import { CALLERS, counterKey, writesPerSecond } from '../workloads/stored.ts'
import { postgresUrl } from './postgres.ts'

const CONNECTIONS = 32

export const trials: Trials = {
  async 'persistent-refs'(plan) {
    const pool = new pg.Pool({ connectionString: await postgresUrl(), max: CONNECTIONS })
    const table = `counter_${process.pid}`
    await pool.query(`create table ${table} (key text primary key, count int not null)`)
    const keys = Array.from({ length: CALLERS }, (_, n) => counterKey(n))
    await pool.query(`insert into ${table} select unnest($1::text[]), 0`, [keys])
    const text = `update ${table} set count = count + 1 where key = $1 returning count`
    return await writesPerSecond(plan, async key => {
      const { rows } = await pool.query<{ count: number }>({ name: 'add', text, values: [key] })
      return rows[0]!.count
    })
  },
}
