// Which tests run, and how. The name of a file says its kind and tier (test/harness/kinds.ts). Its imports say whether it runs on
// the sources or on the built packages (test/harness/built.ts). The mode says which files run, and how far searches go.
//
// Tests that stay on one thread run first, then those with threads and processes, then those of the whole workspace. The
// last group compiles and packs, which would disturb tests that watch threads. (The order starts at 1: Vitest 5.1 runs
// group 0 last if it has one worker.)
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { grounds, withImports } from './test/harness/built.ts'
import { isWhollyDeferred, RULES } from './test/harness/deferred.ts'
import { kindOf, staysOnThread, tierOf } from './test/harness/kinds.ts'

// The compile cache halves the time in which the tests' threads and processes start.
process.env['NODE_COMPILE_CACHE'] ??= `${import.meta.dirname}/node_modules/.cache/compiled`

/** How far random searches go in `pnpm test:all`. Each file has a larger default, and the environment overrides both. */
const SHORT_SEARCH = {
  SEEDS: '25',
  LEADERS: '2',
  SIMULATION_RUNS: '100',
  BALANCE_RUNS: '0.2',
  UPGRADES: '10',
  FRAMES: '100000',
  FUZZ_RUNS: '100',
  LOCK_SEEDS: '10',
  CHANNEL_RUNS: '0.2',
  ROUNDS: '400',
  LEAVING_SEEDS: '4',
  RING_RUNS: '10',
  GRAPHS: '400',
  COUNTERS: '2000',
  REPEATS: '3',
  WEEKS: '2',
}
/** The counts that are lower still in `pnpm test` and in CI. */
const LOWER_COUNTS = {
  SEEDS: '5',
  SIMULATION_RUNS: '30',
  UPGRADES: '3',
  LOCK_SEEDS: '3',
  RING_RUNS: '3',
  ROUNDS: '100',
  GRAPHS: '100',
  WEEKS: '1',
}
const QUICK_SEARCH = { ...SHORT_SEARCH, ...LOWER_COUNTS }

const textOf = (file: string): string => readFileSync(join(import.meta.dirname, file), 'utf8')
const isQuick = (file: string): boolean => tierOf(file) === 'quick'
const isMedium = (file: string): boolean => tierOf(file) === 'medium'
const isSlow = (file: string): boolean => tierOf(file) === 'slow'
const isDefault = (file: string): boolean => isQuick(file) || isMedium(file)
function readsAnyOf(counts: object, file: string): boolean {
  const read = new RegExp(`process\\.env\\['(${Object.keys(counts).join('|')})'\\]`)
  return withImports(file).some(one => (one === file || !one.includes('/src/')) && read.test(textOf(one)))
}
/** Whether the environment says how far the file searches. */
const isSearch = (file: string): boolean => isDefault(file) && readsAnyOf(SHORT_SEARCH, file)
const hasFewerSeedsInCi = (file: string): boolean => isDefault(file) && readsAnyOf(LOWER_COUNTS, file)
/** Tests that share what `beforeAll` has started may build on earlier ones, so `test:deferred` skips none of them. */
const runsWhole = (file: string): boolean =>
  hasFewerSeedsInCi(file) || (RULES.has(file) && textOf(file).includes('beforeAll('))
const runsInPart = (file: string): boolean => RULES.has(file) && !runsWhole(file)

interface Mode {
  runs(file: string): boolean
  /** Cuts searches short. A mode without it also gives each test ten minutes. */
  readonly counts?: Readonly<Record<string, string>>
  /** Runs only the tests that test/deferred.txt keeps in CI, or only the others. */
  readonly selection?: 'kept' | 'deferred'
  readonly globalSetup?: string
  /** A setup file that rewrites sources as they load. All tests then run on the sources. */
  readonly loader?: string
}
const NATS_SERVER = 'packages/actors/test/fixtures/nats-server.ts'
const MODES: Record<string, Mode> = {
  quick: { runs: isQuick, counts: QUICK_SEARCH },
  mutants: {
    runs: file => isDefault(file) && staysOnThread(file),
    counts: QUICK_SEARCH,
    loader: 'test/tools/mutant-loader.ts',
  },
  test: { runs: isDefault, counts: SHORT_SEARCH },
  slow: { runs: isSlow },
  search: { runs: isSearch },
  long: { runs: file => !isDefault(file) || isSearch(file) },
  /** The nodes of the files that you name connect over NATS. */
  nats: { runs: () => true, globalSetup: NATS_SERVER },
}
/** Modes whose parts have different settings, but share one build. With `quick`, they cover `test` and `slow`. */
const COMBINED_MODES: Record<string, Record<string, Mode>> = {
  ci: {
    medium: { runs: file => isMedium(file) && !isWhollyDeferred(file), counts: QUICK_SEARCH, selection: 'kept' },
    slow: { runs: file => isSlow(file) && !isWhollyDeferred(file), counts: {}, selection: 'kept' },
  },
  deferred: {
    whole: { runs: file => isDefault(file) && runsWhole(file), counts: SHORT_SEARCH },
    medium: { runs: file => isMedium(file) && runsInPart(file), counts: SHORT_SEARCH, selection: 'deferred' },
    'whole slow': { runs: file => isSlow(file) && runsWhole(file) },
    slow: { runs: file => isSlow(file) && runsInPart(file), selection: 'deferred' },
  },
}

/** Node.js loads the files itself and caches what it compiles, in half the time of Vite. Their URLs get a query. */
const NATIVE = { experimental: { viteModuleRunner: false } }
const STAY_ON_THREAD = 'test/harness/stay-on-thread.ts'
const ON_ONE_THREAD = { ...NATIVE, setupFiles: [STAY_ON_THREAD], maxWorkers: '100%', groupOrder: 1 }
/** The cheapest worker that gives a file modules of its own: a thread that neither compiles nor can mock. */
const LIGHT_WORKER = {
  pool: 'threads',
  experimental: { ...NATIVE.experimental, nodeLoader: false },
  setupFiles: ['test/harness/cacheable-urls.mjs', STAY_ON_THREAD],
}
/** These tests wait for events about as long as they compute. */
const WAITING = { maxWorkers: Math.ceil(availableParallelism() * 1.5) }
const OF_WORKSPACE = { ...WAITING, maxConcurrency: 2, groupOrder: 3, testTimeout: 180_000 }

const GROUPS = {
  // a process for each of these files would take longer to start than its tests take
  unit: { ...ON_ONE_THREAD, isolate: false, testTimeout: 60_000 },
  // these cannot share a worker: several files define an `account`, and what is loaded changes the course of a seed
  computing: { ...ON_ONE_THREAD, ...LIGHT_WORKER, testTimeout: 120_000 },
  // Node.js's own loader does not replace the modules of built packages
  mocking: { ...ON_ONE_THREAD, experimental: {}, testTimeout: 120_000 },
  packages: { ...WAITING, groupOrder: 2, testTimeout: 60_000 },
  workspace: OF_WORKSPACE,
  published: { ...OF_WORKSPACE, globalSetup: ['test/harness/packed.ts', NATS_SERVER] },
}
type Group = keyof typeof GROUPS

function groupOf(file: string): Group {
  if (staysOnThread(file) && textOf(file).includes('vi.mock(')) return 'mocking'
  if (staysOnThread(file)) return file.includes('/src/') ? 'unit' : 'computing'
  if (/^(packages|apps)\//.test(file)) return 'packages'
  return textOf(file).includes("inject('packed')") ? 'published' : 'workspace'
}

/** A mode without counts runs all tests of threads and processes in one group, with one worker for each core. */
const LAST_GROUP = 4

function project(
  prefix: string,
  mode: Mode,
  group: Group,
  ground: (typeof grounds)[number],
  include: string[],
): object {
  const { groupOrder, ...settings } = GROUPS[group]
  const { conditions } = ground
  const test = {
    ...settings,
    ...(group === 'packages' && conditions.length === 0 && NATIVE), // each of these tests loads 300 files
    ...(mode.counts === undefined && { testTimeout: 600_000, maxWorkers: '100%', maxConcurrency: 2 }),
    ...(include.some(isSlow) && { maxConcurrency: 2 }),
    setupFiles: [
      'setupFiles' in settings ? settings.setupFiles : [],
      'test/harness/seed.ts',
      mode.selection === undefined ? [] : 'test/harness/select-tests.ts',
      mode.loader ?? [],
    ].flat(),
    provide: { selection: mode.selection },
    name: `${prefix}${group} on ${ground.name}`,
    include,
    sequence: { groupOrder: mode.counts === undefined && groupOrder > 1 ? LAST_GROUP : groupOrder },
    env: {
      ...Object.fromEntries(Object.entries(mode.counts ?? {}).filter(([name]) => !(name in process.env))),
      NODE_OPTIONS: conditions.map(condition => `--conditions=${condition}`).join(' '), // for processes that tests start
      ...(include.every(isDefault) && { TROUPE_CHECKED_CODEC: '1' }), // slow and long tests run the ordinary codec
    },
    hookTimeout: 180_000,
    expect: { poll: { timeout: 30_000 } }, // the default of one second is nothing on a busy machine
    globalSetup: [
      conditions.length > 0 ? 'test/harness/built.ts' : [],
      'globalSetup' in settings ? settings.globalSetup : (mode.globalSetup ?? []),
    ].flat(),
    server: { deps: { external: [/\/packages\/\w+\/dist\//] } },
  }
  // the last two conditions are Vitest's own
  return { extends: false, test, ssr: { resolve: { conditions: [...conditions, 'node', 'development|production'] } } }
}

/** Starts a group with its tests of processes, which take longest, above all on the sources. Else a core idles at its end. */
class ProcessesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId, project }: TestSpecification): number => {
      const inGroup = kindOf(moduleId) !== 'processes' ? 2 : project.name.endsWith('on sources') ? 0 : 1
      return 3 * project.config.sequence.groupOrder + inGroup
    }
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
  }
}

function projectsOf(mode: Mode, prefix = ''): object[] {
  const onSources = { name: 'sources', tests: grounds.flatMap(ground => ground.tests), conditions: [] }
  return (mode.loader === undefined ? grounds : [onSources]).flatMap(ground => {
    const groups = Map.groupBy(
      ground.tests.filter(file => mode.runs(file)),
      groupOf,
    )
    return Array.from(groups, ([group, files]) => project(prefix, mode, group, ground, files))
  })
}

function projectsNamed(name: string): object[] {
  const [mode, parts] = [MODES[name], COMBINED_MODES[name]]
  if (mode !== undefined) return projectsOf(mode)
  if (parts !== undefined) return Object.entries(parts).flatMap(([label, part]) => projectsOf(part, `${label} `))
  throw new Error(`there is no mode '${name}'; there are ${Object.keys({ ...MODES, ...COMBINED_MODES }).join(', ')}`)
}

export default defineConfig(({ mode: name }) => {
  const projects = projectsNamed(/^(development|production)$/.test(name) ? 'test' : name) // knip uses Vite's modes
  const sequence = { sequencer: ProcessesFirst }
  const onScreen = name === 'quick' ? 'test/harness/one-screen.ts' : 'default'
  const experimental = name === 'quick' ? { diagnostics: false } : {}
  // .ci/run reads the counts and the times from this report
  const reporters = process.env['CI'] ? [onScreen, 'json'] : [onScreen]
  const outputFile = { json: `node_modules/.cache/vitest-${name}.json` }
  return { test: { reporters, outputFile, experimental, projects, sequence } }
})
