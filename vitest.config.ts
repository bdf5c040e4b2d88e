// The packages' tests on one thread run first, then those on several beside the apps', then what spans the workspace
// (house rules, README, packing). The last one compiles, packs and starts processes, so it runs after the
// others and not beside them: they measure threads, and would be measuring the compiler. (The order starts at 1: Vitest
// 5.1 runs group 0 last where it has one worker.) Random programs and explorations find more the longer they search.
// `pnpm test` lets them search a little, and leaves out what cannot be short; `pnpm test:long` (mode `long`) runs that,
// and nothing else, for as long as it is worth in each CI run. Mode `longest` is what .ci/long runs beside that. In CI the
// counts go to a file too, from which .ci/run takes its last line. Tests run on the packages as they are built, unless they
// look inside (test/built.ts): so each project is up to three.
import { globSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { configDefaults, defineConfig } from 'vitest/config'
import { grounds } from './test/built.ts'

// What the tests' threads and processes have compiled is kept for the next ones: half of what it costs to start one.
process.env['NODE_COMPILE_CACHE'] ??= `${import.meta.dirname}/node_modules/.cache/compiled`

/**
 * Each order of the steps of small programs, rules that are broken until a program shows it, or a million calls: these cannot
 * be short.
 */
const exploring = [
  'packages/actors/test/{moving,channels,nodes}/explore.test.ts',
  'packages/actors/test/nodes/{{moves,lost-threads}.simulation,paths}.test.ts',
  'packages/actors/test/{moving/{simulation,losses},balance-model,checkpoints/simulation,nodes/membership{,-rules,-many}}.test.ts',
  'packages/ring/test/sharded-nodes.simulation.test.ts',
  'packages/paxos/test/{explore,overload}.test.ts',
]
/** Random programs: how many is said by the environment. */
const searching = [
  'packages/actors/test/{leaving,simulation,{balancing,forward,goroutines,upgrade}.simulation}.test.ts',
  'packages/actors/test/{offload-simulation,values.conformance,channels/streams}.test.ts',
  'packages/actors/test/nodes/{wire-fuzz,names.simulation}.test.ts',
  'packages/paxos/test/{simulation,store,decree,leaving,leader-gaps}.test.ts',
  'packages/lock/test/locks.simulation.test.ts',
  'packages/ring/test/{ring,plan,{copies,mergeable,sharded}.simulation}.test.ts',
]
/** The same on real threads. */
const searchingThreads = [
  'packages/actors/test/channels/{go-channels,go-runtime,select,properties,model}.test.ts',
  'packages/actors/test/{lanes,upgrade-many,moving/threads}.test.ts',
]
/** What `pnpm chaos` itself is tried by; .ci/long runs that for longer. */
const longest = ['test/chaos.test.ts']
/** What is left out by default, until something else is. */
const installed = configDefaults.exclude
/** What keeps threads and processes under fire, or starts many of them; and each benchmark, run once. */
const lasting = [
  'packages/actors/test/{thread-loss,flood,moving/chain,http/hostile,channels/found-forgotten}.test.ts',
  'packages/actors/test/nodes/{hostile,nats,nats-faults,nats-servers,remote-sites,processes-{errors,load,losses,near,paths,voters}}.test.ts',
  'packages/actors/test/events/{durable-faults,servers,sites}.test.ts',
  'packages/paxos/test/{replicas,replicated-nodes,backups,power-cuts,durable-events}.test.ts',
  'packages/ring/test/updating.test.ts',
  'apps/demo/test/{nodes,interrupted}.test.ts',
  'test/{chaos,likes,mixed,containers,keyed-events}.test.ts',
  'bench/*.test.ts',
]
const A_LITTLE = {
  SEEDS: '25',
  LEADERS: '2',
  SIMULATION_RUNS: '100',
  BALANCE_RUNS: '0.2',
  UPGRADES: '10',
  FRAMES: '100000',
  LOCK_SEEDS: '10',
  CHANNEL_RUNS: '0.2',
  ROUNDS: '400',
  LEAVING_SEEDS: '4',
  RING_RUNS: '10',
  GRAPHS: '400',
  COUNTERS: '2000',
  REPEATS: '3',
}
/**
 * Rooms that touch nothing outside, as test/house.ts has it, parts of others that start nothing, and the demo's parts.
 * One process after the other would take longer to start than their tests do.
 */
const pure = [
  'apps/*/src/*.test.ts',
  'packages/{paxos,ring,lock}/src/**/*.test.ts',
  'packages/actors/src/{client,core,metrics,testing}/**/*.test.ts',
  'packages/actors/src/runtime/codec/{codec,flat-records,record-shapes,releases,wire-*}.test.ts',
  'packages/actors/src/runtime/{hub/{members,peer,voice},lanes/{backlog,lane,lanes,shared-memory,thread-board}}.test.ts',
  'packages/actors/src/runtime/threads/{placement,queue-time,reports,watch}.test.ts',
]
/** What stays on one thread: by default Vitest would leave one core to others, which is half of two. */
const computing = [
  ...searching,
  'packages/actors/test/*.simulation.test.ts',
  'packages/actors/test/nodes/link-storm.test.ts',
  'packages/paxos/test/*.test.ts',
  'packages/lock/test/{table,*.simulation}*.test.ts',
  'packages/ring/test/{agreement,bounded-load,*.simulation}.test.ts',
]

const reporting = (name: string) => ({
  reporters: process.env['CI'] ? ['default', 'json'] : ['default'],
  outputFile: { json: `node_modules/.cache/${name}.json` },
})

/** For tests that wait, for events or for other processes, as long as they compute. */
const maxWorkers = Math.ceil(availableParallelism() * 1.5)

/** What holds between nodes, whatever carries it: once more over NATS. */
const overNats = {
  globalSetup: 'packages/actors/test/fixtures/nats-server.ts',
  testTimeout: 120_000,
  maxWorkers: '100%',
}

const workspace = {
  maxConcurrency: 2,
  maxWorkers,
  testTimeout: 180_000,
  hookTimeout: 180_000,
  sequence: { groupOrder: 3 },
}
/** What runs on the packages as users install them. */
const published = ['test/{package,examples,documents,readme}.test.ts']

const long = { testTimeout: 600_000, hookTimeout: 180_000, maxWorkers: '100%' } as const
const longProjects = [
  { ...long, name: 'search', include: [...exploring, ...searching, ...searchingThreads], sequence: { groupOrder: 1 } },
  {
    ...long,
    name: 'fire',
    include: lasting,
    exclude: [...longest, ...installed],
    maxConcurrency: 2,
    sequence: { groupOrder: 2 },
  },
  {
    ...overNats,
    ...long,
    name: 'nats',
    include: [
      'packages/actors/test/nodes/processes.test.ts',
      'packages/paxos/test/replicated-nodes.test.ts',
      'packages/ring/test/sharded-processes.test.ts',
      'packages/lock/test/stopped-process.test.ts',
    ],
    sequence: { groupOrder: 2 },
  },
]
const longestProjects = [
  { ...long, name: 'chaos', include: longest, maxConcurrency: 2 },
  {
    ...overNats,
    ...long,
    name: 'nats',
    include: ['packages/actors/test/nodes/processes-{load,losses}.test.ts', 'apps/demo/test/nodes.test.ts'],
  },
]
/**
 * Node.js loads the tests and the sources itself, and keeps what it has compiled: half of what Vite takes, where a test
 * loads many files. `import.meta.url` of a test file has a query then.
 */
const native = { experimental: { viteModuleRunner: false } }

const projects = [
  {
    name: 'pure',
    include: pure,
    ...native,
    isolate: false,
    testTimeout: 60_000,
    maxWorkers: '100%',
    sequence: { groupOrder: 1 },
  },
  {
    name: 'computing',
    include: computing,
    ...native,
    exclude: [...exploring, ...lasting],
    env: { ...A_LITTLE, ...wanted() },
    testTimeout: 120_000,
    maxWorkers: '100%',
    sequence: { groupOrder: 1 },
  },
  {
    name: 'packages',
    include: ['packages/*/{src,test}/**/*.test.ts'],
    exclude: [...pure, ...computing, ...exploring, ...lasting],
    env: { ...A_LITTLE, ...wanted() },
    testTimeout: 60_000,
    maxWorkers,
    sequence: { groupOrder: 2 },
  },
  {
    name: 'apps',
    include: ['apps/*/{src,test}/**/*.test.ts'],
    exclude: [...pure, ...lasting],
    testTimeout: 60_000,
    maxWorkers,
    sequence: { groupOrder: 2 },
  },
  {
    ...workspace,
    name: 'workspace',
    include: ['{test,bench}/**/*.test.ts'],
    exclude: [...published, ...lasting, ...installed],
  },
  {
    ...workspace,
    name: 'published',
    include: published,
    globalSetup: ['test/packed.ts', overNats.globalSetup],
  },
]

export default defineConfig(({ mode }) => {
  const name = mode === 'long' || mode === 'longest' ? `vitest-${mode}` : 'vitest'
  const chosen = { long: longProjects, longest: longestProjects }[mode] ?? projects
  return { test: { ...reporting(name), projects: chosen.flatMap(onItsGrounds) } }
})

interface Project {
  name: string
  include: string[]
  exclude?: string[]
  env?: Record<string, string>
  globalSetup?: string | string[]
}
/** The project once for each ground that its tests run on. */
function onItsGrounds(test: Project): object[] {
  const { include, exclude = installed, env, globalSetup = [] } = test
  const files = new Set(globSync(include, { cwd: import.meta.dirname, exclude }))
  return grounds.flatMap(({ name, tests, conditions }) => {
    const here = tests.filter(file => files.has(file))
    if (here.length === 0) return []
    const options = conditions.map(condition => `--conditions=${condition}`).join(' ')
    const changed = {
      name: `${test.name} on ${name}`,
      include: here,
      env: { ...env, NODE_OPTIONS: options }, // for processes that tests start
      ...(test.name === 'packages' && name === 'sources' && native), // 300 files for each test
      expect: { poll: { timeout: 30_000 } }, // by default it is a second, which a busy machine takes for nothing
      globalSetup: [conditions.length > 0 ? 'test/built.ts' : [], globalSetup].flat(),
      server: { deps: { external: [/\/packages\/\w+\/dist\//] } },
    }
    // the last two are Vitest's own
    const resolve = { conditions: [...conditions, 'node', 'development|production'] }
    return [{ extends: false, test: { ...test, ...changed }, ssr: { resolve } }]
  })
}

/** What whoever runs them has set goes ahead of what is said here. */
function wanted(): Record<string, string> {
  return Object.fromEntries(
    Object.keys(A_LITTLE).flatMap(name => (process.env[name] === undefined ? [] : [[name, process.env[name]]])),
  ) as Record<string, string>
}
