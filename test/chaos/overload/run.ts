// `pnpm chaos overload`: the table of test/overload on real processes and PostgreSQL, and then replicas.ts.
//
// Invariants:
// - Each cell has its own processes and schema. Its capacity is small by waiting, so that some can run at once.
// - A violation is a missed goal, or a node that the flood has cost its membership.
import { join } from 'node:path'
import { PostgresServer } from '../../../packages/actors/test/fixtures/postgres-server.ts'
import { ProcessCluster, TestProcess } from '../../harness/processes.ts'
import { type FloodResult, GOALS, missedGoals } from '../../overload/load.ts'
import { SLOW_ROW_MS, SUBJECTS } from '../../overload/subjects.ts'
import { PostgresDatabase } from '../../persistent/databases.ts'
import type { Options, Outcome } from '../main.ts'
import type { NodePlan, Order } from './process.ts'
import { floodReplicas } from './replicas.ts'

const CELLS_AT_ONCE = 3
const CELLS = Object.keys(SUBJECTS).flatMap(name => [`${name}/ref`, `${name}/door`])
/** What `--only` takes: a subject, one of its cells, or the floods of computing replicas. */
export const OVERLOAD_PARTS: readonly string[] = [...Object.keys(SUBJECTS), ...CELLS, 'replicas']

const NOTES = [
  '%: answers in time during a sudden flood with clients that retry, as a share of what it can do',
  'refusal: the median at 10x; normal: from the end of a flood to the last call that needed a retry',
]

export async function overload(options: Options): Promise<Outcome> {
  const { only, signal } = options
  const cells = CELLS.filter(cell => only.includes(cell) || only.includes(cell.split('/')[0]!))
  const outcomes = cells.length > 0 ? await runCells(cells, signal) : []
  if (only.includes('replicas') && !signal.aborted) outcomes.push(await floodReplicas(options))
  return {
    counts: Object.fromEntries(outcomes.flatMap(({ counts }) => Object.entries(counts))),
    notes: [...new Set(outcomes.flatMap(({ notes = [] }) => notes))],
    violations: outcomes.flatMap(({ violations }) => violations),
  }
}

async function runCells(cells: readonly string[], signal: AbortSignal): Promise<Outcome[]> {
  const server = await PostgresServer.start()
  const outcomes: Outcome[] = []
  const remaining = cells.entries()
  const work = async (): Promise<void> => {
    for (const [at, cell] of remaining) {
      if (signal.aborted) return
      const failed = (error: Error): Outcome => ({ counts: {}, violations: [`${cell}: ${error.message}`] })
      outcomes[at] = await runCell(cell, new PostgresDatabase(server)).catch(failed)
    }
  }
  await Promise.all(Array.from({ length: CELLS_AT_ONCE }, work))
  await server.close()
  return outcomes
}

async function runCell(cell: string, database: PostgresDatabase): Promise<Outcome> {
  const cluster = new ProcessCluster()
  try {
    await startNodes(cell, cluster, database)
    await throttle(database, SLOW_ROW_MS / 1_000)
    const ask = <T>(order: Order): Promise<T> => cluster.processes[0]!.ask<T>(order)
    const row: Record<string, number> = { 'can do /s': Math.round(1_000 * (await ask<number>('capacity'))) }
    const [violations, results]: [string[], FloodResult[]] = [[], []]
    for (const times of GOALS.keys()) {
      const result = await ask<FloodResult>(times)
      results.push(result)
      row[`% at ${times}x`] = Math.round(100 * result.answered)
      for (const missed of missedGoals(times, result, { allowsRetries: true }))
        violations.push(`${cell} at ${times}x: ${missed}; errors: ${JSON.stringify(result.errors)}`)
    }
    row['refusal ms'] = Math.round(results.at(-1)!.refusalMs)
    row['normal ms'] = Math.round(Math.max(...results.map(({ recoveryMs }) => recoveryMs)))
    if ((await ask('nodes')) !== cluster.names.length) violations.push(`${cell}: the cluster has lost a node`)
    return { counts: { [cell]: row }, notes: NOTES, violations }
  } finally {
    await cluster.end()
  }
}

async function startNodes(cell: string, cluster: ProcessCluster, { store }: PostgresDatabase): Promise<void> {
  const [name, way] = cell.split('/') as [string, string]
  const { nodes = 1, threads = 1 } = SUBJECTS[name]!
  const sockets = Array.from({ length: nodes }, (_, n) => `unix:${join(cluster.folder, `${n}.sock`)}`)
  const starts = sockets.map((listen, n) => {
    const node = { name: `node${n}`, listen, join: sockets, expect: nodes, within: 60_000 }
    const plan: NodePlan = { name, way, options: { threads, store, ...(nodes > 1 && { node }) } }
    return cluster.set(node.name, new TestProcess(new URL('process.ts', import.meta.url), [plan])).next()
  })
  await Promise.all(starts)
}

/** Makes the database write one key after another, if the cell uses it. */
async function throttle(database: PostgresDatabase, seconds: number): Promise<void> {
  if ((await database.query(`select where to_regclass('actor') is not null`)).length === 0) return
  const lock = `hashtext('${database.schema}'), 0`
  await database.execute(`
    create function slowly() returns trigger language plpgsql set lock_timeout = 0 as $$ begin
      perform pg_advisory_xact_lock(${lock}), pg_sleep(${seconds}); return null;
    end $$;
    create trigger slowly after insert or update on actor for each row execute function slowly()`)
}
