// Runs the worker pools of bench/programs/pool, and times each from the start of its process to the end.
//
// Invariants:
// - The size of a job with steps is its time on this machine. All contenders of a run get the same jobs.
// - A trial fails unless its sum equals that of a plain loop.
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { type Figures, type Plan, scaled, type Trials } from '../harness/measure.ts'
import { requireOf } from '../peers/on-demand.ts'
import { countWords, pageOf, scoreOf } from '../programs/pool/words/work.ts'
import { jobOf, type Load, work } from '../programs/pool/work.ts'
import { FOLDER_VARIABLE } from './programs.ts'

interface Pool {
  readonly label: string
  /** Undefined for the pool that counts words, whose jobs have a fixed size. */
  readonly jobMicroseconds?: number
  readonly isUneven?: boolean
}
interface Input {
  readonly load: Load
  readonly sum: number
}

/** The time that one thread computes for all jobs of a pool. */
const WORK_MS = 2_000
export const POOLS: Readonly<Record<string, Pool>> = {
  'pool-5us': { label: 'jobs of 5 µs', jobMicroseconds: 5 },
  'pool-27us': { label: 'jobs of 27 µs', jobMicroseconds: 27 },
  'pool-130us': { label: 'jobs of 130 µs', jobMicroseconds: 130 },
  'pool-1300us': { label: 'jobs of 1.3 ms', jobMicroseconds: 1_300 },
  'pool-uneven': { label: 'uneven jobs, 130 µs on average', jobMicroseconds: 130, isUneven: true },
  'pool-words': { label: 'word counts, as objects of some 400 keys' },
}
/** Each contender's file in bench/programs/pool. */
const PROGRAMS: Readonly<Record<string, string>> = {
  troupe: 'troupe',
  'troupe, select': 'troupe-select',
  'troupe, main feeds': 'troupe-main-feeds',
  'one thread': 'single',
  piscina: 'piscina',
  multithreading: 'multithreading',
}
const TIMEOUT_MS = 80_000

/** Measures this machine's speed. The fastest of many runs counts, as some are not compiled yet or lose their core. */
function stepsPerMicrosecond(): number {
  const steps = 500_000
  const times = Array.from({ length: 100 }, (_, id) => {
    const startedAt = performance.now()
    work({ id, user: '', steps })
    return performance.now() - startedAt
  })
  return steps / (1_000 * Math.min(...times))
}

function stepsInput(jobMicroseconds: number, isUneven: boolean, speed: number, plan: Plan): Input {
  const count = scaled(plan, (1_000 * WORK_MS) / jobMicroseconds)
  const load: Load = { count, steps: Math.round(speed * jobMicroseconds), isUneven }
  let sum = 0
  for (let job = 0; job < count; job++) sum += work(jobOf(job, load)).score
  return { load, sum }
}

/** Takes as many pages as this machine counts in the time of a pool. */
function wordsInput(plan: Plan): Input {
  const until = performance.now() + scaled(plan, WORK_MS)
  let [count, sum] = [0, 0]
  do sum += scoreOf(countWords(pageOf(count++)))
  while (performance.now() < until)
  return { load: { count, steps: 0, isUneven: false }, sum }
}

/** Sizes the jobs of these pools for this machine, and stores them with the sum that each trial must have. */
export function writeInputs(folder: string, ids: readonly string[], plan: Plan): void {
  const speed = stepsPerMicrosecond()
  for (const id of ids) {
    const { jobMicroseconds, isUneven = false } = POOLS[id]!
    const input = jobMicroseconds === undefined ? wordsInput(plan) : stepsInput(jobMicroseconds, isUneven, speed, plan)
    writeFileSync(join(folder, id), JSON.stringify(input))
  }
}

export function poolTrials(contender: string): Trials {
  async function trial(id: string): Promise<Figures> {
    const folder = process.env[FOLDER_VARIABLE]
    if (folder === undefined) throw new Error(`${id} needs its input: run pnpm bench pool --only ${id}`)
    const { load, sum } = JSON.parse(readFileSync(join(folder, id), 'utf8')) as Input
    const programs = POOLS[id]!.jobMicroseconds === undefined ? 'pool/words' : 'pool'
    const args = [join(folder, programs, `${PROGRAMS[contender]}.js`), JSON.stringify(load)]
    if (contender === 'multithreading') args.push(pathToFileURL(requireOf(contender).resolve(contender)).href)
    const startedAt = performance.now()
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: TIMEOUT_MS })
    const ms = performance.now() - startedAt
    if (stdout.trim() !== String(sum))
      throw new Error(`the sum is ${stdout.trim().slice(0, 40)}, but ${sum} in a plain loop`)
    return { ms }
  }
  return Object.fromEntries(Object.keys(POOLS).map(id => [id, () => trial(id)]))
}
