// The kinds of programs that the oracle runs. Each part lists its programs in a workspace, and runs some of them there.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { node } from '../harness/run.ts'
import { QUEUE_NAMES } from '../overload/workload-queues.ts'
import { SHAPES } from '../overload/workloads.ts'

/** What has become of one program. */
export interface Outcome {
  readonly program: string
  /** Undefined if it has passed. */
  readonly failure: string | undefined
}

export interface Part {
  list(workspace: string): Promise<string[]>
  run(workspace: string, programs: readonly string[]): Promise<Outcome[]>
}

const PROGRAM_LIMIT_MS = 180_000
const PART_LIMIT_MS = 3_600_000
/** For each queue and each shape. */
const WORKLOAD_SEEDS = 2

const outcomeOf = (program: string, failure: string | undefined): Outcome => ({ program, failure })

const examples: Part = {
  list: async cwd => globSync('docs/examples/{,http/}*.ts', { cwd }),
  async run(cwd, files) {
    const outcomes: Outcome[] = []
    for (const file of files) {
      const expected = /\n\/\* prints\n([^]*?)\*\/\n$/.exec(readFileSync(join(cwd, file), 'utf8'))?.[1]
      const failure = await node([file], { cwd, timeout: PROGRAM_LIMIT_MS }).then(
        ({ stdout, stderr }) => (stdout === expected && stderr === '' ? undefined : `it prints\n${stderr}${stdout}`),
        String,
      )
      outcomes.push(outcomeOf(file, failure))
    }
    return outcomes
  },
}

/** Runs a file that prints each program and its failure as a line of JSON. */
async function runInside(cwd: string, file: string, programs: readonly string[]): Promise<Outcome[]> {
  const env = { TROUPE_BUILT: 'yes' }
  const { stdout } = await node([file, ...programs], { cwd, env, timeout: PART_LIMIT_MS })
  const lines = stdout.trim().split('\n')
  return lines.map(line => outcomeOf(...(JSON.parse(line) as [string, string | undefined])))
}

const benchmarks: Part = {
  list: async cwd => (await runInside(cwd, 'bench/each-work.ts', [])).map(({ program }) => program),
  run: (cwd, works) => runInside(cwd, 'bench/each-work.ts', works),
}

const workloads: Part = {
  async list() {
    const count = WORKLOAD_SEEDS * SHAPES.length
    return QUEUE_NAMES.flatMap((queue, at) => Array.from({ length: count }, (_, n) => `${queue}/${at * count + n}`))
  },
  run: (cwd, names) => runInside(cwd, 'test/oracle/programs/workloads.ts', names),
}

export const PARTS: Readonly<Record<string, Part>> = { examples, benchmarks, workloads }
