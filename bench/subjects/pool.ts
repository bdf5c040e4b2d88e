// Subject "pool": Go's worker pool as a whole process, beside one thread, Piscina and the npm package `multithreading`.
import { rmSync } from 'node:fs'
import type { Plan } from '../harness/measure.ts'
import { type Goal, OURS, type Prepared, type Subject, type Work } from '../harness/runner.ts'
import { runnableWorks } from '../peers/on-demand.ts'
import { POOLS, writeInputs } from '../workloads/pool.ts'
import { FOLDER_VARIABLE } from '../workloads/programs.ts'
import { compilePrograms } from './programs.ts'

const PEERS = ['one thread', 'piscina', 'multithreading']
const VARIANTS = ['troupe, select', 'troupe, main feeds']
/** Three rounds suffice, as a trial takes seconds and varies little. */
const ROUNDS = 3

const within = (times: number, against: string): Goal => ({ kind: 'ratio', against, atLeast: 1 / times })

function work(id: string, others: readonly string[], ...goals: Goal[]): Work {
  const figure = { key: 'ms', work: POOLS[id]!.label, unit: 'ms', better: 'less', goals } as const
  return { id, contenders: [OURS, ...others], figures: [figure], rounds: ROUNDS }
}

async function prepare(works: readonly Work[], plan: Plan): Promise<Prepared> {
  const runnable = await runnableWorks(works, plan, () => undefined)
  const folder = await compilePrograms()
  const ids = works.map(({ id }) => id)
  writeInputs(folder, ids, plan)
  return { ...runnable, env: { [FOLDER_VARIABLE]: folder }, close: () => rmSync(folder, { recursive: true }) }
}

export const pool: Subject = {
  name: 'pool',
  works: [
    { ...work('pool-5us', PEERS), rounds: 1 }, // Piscina takes many times as long as one thread here
    work('pool-27us', PEERS, within(1.15, 'one thread'), within(1, 'piscina')),
    work('pool-130us', [...VARIANTS, ...PEERS], within(0.9, 'one thread'), within(1, 'piscina')),
    work('pool-1300us', PEERS, within(0.9, 'one thread')),
    work('pool-uneven', ['one thread', 'piscina'], within(0.9, 'one thread')),
    work('pool-words', ['one thread']),
  ],
  prepare,
}
