// The kinds of programs that the oracle runs. Each part lists its programs in a workspace, and runs some of them there.
import { globSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { tierOf } from '../harness/kinds.ts'
import { node } from '../harness/run.ts'
import { QUEUE_NAMES } from '../overload/workload-queues.ts'
import { SHAPES } from '../overload/workloads.ts'

/** What has become of one check. A file of tests has many, and any other program has one. */
export interface Outcome {
  readonly program: string
  readonly name: string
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
/** These read, pack or check out the repository, which the workspace is not. */
const OF_THE_REPOSITORY = /^test\/(repository|documents|mixed|oracle|wire)\/|oldest-ws/

const outcomeOf = (program: string, failure: string | undefined): Outcome => ({ program, name: program, failure })
const importFrom = (workspace: string, file: string): Promise<unknown> =>
  import(pathToFileURL(join(workspace, file)).href)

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

interface VitestReport {
  readonly testResults: readonly {
    readonly name: string
    readonly message: string
    readonly assertionResults: readonly { fullName: string; status: string; failureMessages: string[] }[]
  }[]
}

/** The tests that use public names only. `mode` is one of vitest.config.ts, which runs these tiers. */
const testsIn = (mode: string, tiers: readonly string[]): Part => ({
  async list(workspace) {
    const { outsiders } = (await importFrom(workspace, 'test/harness/built.ts')) as { outsiders: string[] }
    const packs = (file: string): boolean => readFileSync(join(workspace, file), 'utf8').includes("inject('packed')")
    return outsiders.filter(file => tiers.includes(tierOf(file)) && !OF_THE_REPOSITORY.test(file) && !packs(file))
  },
  async run(cwd, files) {
    const output = join(cwd, `report-${Date.now()}.json`)
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--mode', mode, '--reporter=json', `--outputFile=${output}`]
    const error = await node([...args, ...files], { cwd, env: { SEEDS: '5' }, timeout: PART_LIMIT_MS }).catch(String)
    if (globSync(output).length === 0) throw new Error(`Vitest has written no report: ${JSON.stringify(error)}`)
    const { testResults } = JSON.parse(readFileSync(output, 'utf8')) as VitestReport
    return testResults.flatMap(({ name, message, assertionResults }) => {
      const program = relative(cwd, name)
      const tests = assertionResults.filter(({ status }) => status === 'passed' || status === 'failed')
      return [
        outcomeOf(program, message || undefined),
        ...tests.map(test => ({ program, name: `${program} > ${test.fullName}`, failure: test.failureMessages[0] })),
      ]
    })
  },
})

export const PARTS: Readonly<Record<string, Part>> = {
  examples,
  benchmarks,
  workloads,
  tests: testsIn('test', ['quick', 'medium']),
  'slow-tests': testsIn('slow', ['slow']),
}
