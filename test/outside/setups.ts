// The set-ups in which users run Troupe, one row each: what is installed, which files there are, what is run, and what
// it must print, or what it must say when it fails. main.ts makes them.
//
// Invariants: a set-up that can work runs the README's first program, or a program of programs/ that says the same in
// the form that the set-up needs. One that cannot ends at once, with a text that names what to write. A row that waits
// for ever fails.
import { guides } from './guides.ts'

export interface SetUp {
  readonly name: string
  /** A sample that takes little time: CI runs these each time. */
  readonly smoke?: true
  /** The version of Node.js, from npm; the workspace's own by default. */
  readonly node?: string
  /** Its `node` is Node.js 22 for Windows, under Wine. It runs only if it is asked for. */
  readonly windows?: true
  /** The page whose first program it runs, in place of README.md. */
  readonly page?: string
  /** npm packages beside Troupe's; `usual` by default, so that most set-ups share one installation. */
  readonly install?: readonly string[]
  /** `type` in package.json; 'module' by default, as the README asks for. */
  readonly type?: 'commonjs'
  /**
   * From programs/, by the name that it gets. README's first program is there always: `first.ts`, and `first.js`
   * without its types.
   */
  readonly files?: Readonly<Record<string, string>>
  /** A shell command. */
  readonly run: string
  readonly env?: Readonly<Record<string, string | undefined>>
  /** Only root can imitate it, and only on Linux. */
  readonly asRoot?: true
  /** What it prints, or a part of that; by default what the README's first program prints, and nothing else. */
  readonly prints?: string | RegExp
  /** The README's first program runs, and what it prints comes among other lines. */
  readonly amid?: true
  /** It cannot work: part of what it says then. */
  readonly fails?: RegExp
}

const [TSX, ESBUILD, VITE, VITEST, TYPESCRIPT, JEST] = [
  'tsx@4.23.16',
  'esbuild@0.28.2',
  'vite@8.4.5',
  'vitest@5.1.1',
  'typescript@5.9.3',
  'jest@30.5.2',
]
export const usual: readonly string[] = [TSX, ESBUILD]
const TS_NODE = ['ts-node@10.9.2', TYPESCRIPT]
/** As a tsconfig.json for Node.js has it; its types are those of another test. */
const TS_NODE_ENV = {
  TS_NODE_COMPILER_OPTIONS: '{ "module": "nodenext", "moduleResolution": "nodenext", "target": "es2023" }',
  TS_NODE_TRANSPILE_ONLY: '1',
}
const SWC = ['@swc-node/register@1.12.1', '@swc/core@1.16.31', TYPESCRIPT]
const NEXT = ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1']
const YARN = '@yarnpkg/cli-dist@4.18.1'

const SUM = 'sum: 2'
const COUNTER = { 'counter.js': 'counter.js' }
const inVitest = (counter: string): Readonly<Record<string, string>> => ({
  'counter.js': counter,
  'step.js': 'step.js',
  'counter.test.js': 'vitest.test.js',
  'vitest.config.js': 'vitest.config.js',
})
const esbuild = (options: string): string =>
  `esbuild first.js --bundle --platform=node --format=esm --outfile=out/first.js --log-level=error ${options} && node out/first.js`
const IS_BUNDLED = /@troupe\/actors is bundled into the program.* mark @troupe\/actors as external/
/** A site with one route, which asks an actor. `$1`: what next.config.js says. */
const next = (config: string): string =>
  `mkdir -p app/count && mv route.js counter.js app/count && mv layout.js app && echo 'export default ${config}' > next.config.js && next build && node serve.js`
const NEXT_FILES = {
  ...COUNTER,
  'route.js': 'next-route.js',
  'layout.js': 'next-layout.js',
  'serve.js': 'next-serve.js',
}

/** A user id that has no name, and no folder. */
const NAMELESS = 'setpriv --reuid 54321 --regid 54321 --clear-groups'
const NODE_PRINTS = 'sum: 2 square: 9\nblocked'
const NODE_FILES = { ...COUNTER, 'node.js': 'node.js' }
const NO_HOME = { HOME: undefined, XDG_RUNTIME_DIR: undefined }

const METRICS = [
  '@opentelemetry/api@1.10.0',
  '@opentelemetry/sdk-metrics@3.1.2',
  '@opentelemetry/exporter-prometheus@0.302.0',
]
const OPTIONAL = [...METRICS, 'ws@8.23.4', 'zod@4.6.7']

/** A shield relies on the runtime's AsyncLocalStorage, and a request to end on its AbortSignal. */
const background = (name: string, command: string): SetUp => ({
  name: `${name}-background`,
  files: { 'background.js': 'background.js' },
  run: `${command} background.js`,
  prints: 'up\ndown, up\n1 true, 2 false, 3 false\ndown\n1, 2, 3\nActorStopped',
})

/** What depends on the operating system and the runtime: threads, the disk, and sockets between processes. */
function onPlatform(name: string, command: string, shared: Partial<SetUp> = {}): SetUp[] {
  const rows: SetUp[] = [
    { name: `${name}-readme`, run: `${command} first.ts` },
    { name: `${name}-threads`, files: NODE_FILES, run: `${command} node.js`, prints: NODE_PRINTS },
    background(name, command),
    {
      name: `${name}-disk`,
      files: { ...COUNTER, 'disk.js': 'disk.js' },
      run: `${command} disk.js`,
      prints: '1 1 2 3 4\n2 2 4 6 8\nin-use\n2 2 4 6 8',
    },
    {
      name: `${name}-two-nodes`,
      files: { ...COUNTER, 'two-nodes.js': 'two-nodes.js' },
      run: `${command} two-nodes.js`,
      prints:
        /^taken: true\nmoved: 2\nthreads are connected\ndown: .*nobody answers there.*\nback: 3000000\nafter it has left: 3000001\n$/,
    },
  ]
  return rows.map(row => ({ ...row, ...shared, install: [...OPTIONAL, ...(shared.install ?? [])] }))
}

export const setups: readonly SetUp[] = [
  // Node.js
  { name: 'node', smoke: true, run: 'node first.js' },
  { name: 'node-types', run: 'node first.ts' },
  { name: 'node-watch', run: 'timeout 15 node --watch first.js; true', amid: true },
  { name: 'node-24', node: '24', run: 'node first.js' },
  { name: 'node-22', node: '22', run: 'node first.js' },
  { ...background('node-22', 'node'), node: '22' },
  { name: 'node-22.13', node: '22.13.0', run: 'node first.js' },
  {
    name: 'node-20',
    smoke: true,
    node: '20',
    run: 'node first.js',
    fails: /needs Node\.js 22\.13 or newer; this is 20\./,
  },
  {
    name: 'cluster-of-22-and-26',
    node: '22',
    files: { 'pair.js': 'pair.js' },
    run: 'OTHER_NODE=$(which node) $WORKSPACE_NODE pair.js',
    prints: /^26 and 22: Map\(1\) \{ 'some' => \[ 1n, 1970.*\nof another realm\nnot-sendable/,
  },

  {
    name: 'module-that-waits',
    files: { 'main.js': 'waits.js' },
    run: 'node main.js',
    fails: /main\.js has not finished loading on another thread within 60 s: an await at its top level/,
  },

  ...guides.map(({ name, page }) => ({
    name: `node-22-${name}`,
    page,
    node: '22',
    install: [...OPTIONAL, 'pino@10.4.0'],
    run: 'node first.ts',
  })),

  // Operating systems, and other runtimes
  ...onPlatform('linux', 'node'),
  ...onPlatform('windows', 'node', { windows: true }),
  ...onPlatform('bun', 'bun', { install: ['bun@1.5.0'], env: { DO_NOT_TRACK: '1' } }),
  ...onPlatform('deno', 'deno run --allow-all', { install: ['deno@2.9.6'], env: { DENO_NO_UPDATE_CHECK: '1' } }),

  // TypeScript
  { name: 'tsx', smoke: true, run: 'tsx first.ts' },
  { name: 'tsx-22', node: '22', run: 'tsx first.ts' },
  { name: 'ts-node', install: TS_NODE, env: TS_NODE_ENV, run: 'node --loader ts-node/esm first.ts' },
  { name: 'swc-node', install: SWC, run: 'node --import @swc-node/register/esm-register first.ts' },

  // CommonJS
  {
    name: 'commonjs',
    smoke: true,
    type: 'commonjs',
    files: { 'main.js': 'commonjs.js' },
    run: 'node main.js',
    prints: SUM,
  },
  { name: 'commonjs-readme', type: 'commonjs', run: 'node first.js', fails: /set "type": "module"/ },
  { name: 'commonjs-tsx', type: 'commonjs', files: { 'main.ts': 'commonjs.ts' }, run: 'tsx main.ts', prints: SUM },
  {
    name: 'commonjs-ts-node',
    type: 'commonjs',
    install: TS_NODE,
    env: TS_NODE_ENV,
    files: { 'main.ts': 'commonjs.ts' },
    run: 'node --require ts-node/register main.ts',
    prints: SUM,
  },
  {
    name: 'commonjs-ts-node-command',
    type: 'commonjs',
    install: TS_NODE,
    env: TS_NODE_ENV,
    files: { 'main.ts': 'commonjs.ts' },
    run: 'ts-node main.ts',
    prints: SUM,
  },

  // Test runners
  {
    name: 'vitest',
    smoke: true,
    install: [VITEST],
    files: inVitest('counter.js'),
    run: 'vitest run',
    prints: /1 passed/,
  },
  {
    name: 'vitest-without-extension',
    install: [VITEST],
    files: inVitest('extensionless.js'),
    run: 'vitest run',
    prints: /1 passed/,
  },
  {
    name: 'vitest-alias',
    install: [VITEST],
    files: inVitest('aliased.js'),
    run: 'vitest run',
    prints: /1 passed/,
  },
  {
    name: 'jest',
    install: [JEST],
    files: { ...COUNTER, 'counter.test.js': 'jest.test.js' },
    run: 'NODE_OPTIONS=--experimental-vm-modules jest 2>&1',
    prints: /1 passed/,
  },
  {
    name: 'jest-fake-timers',
    install: [JEST, 'pg@8.23.1'], // The store is PostgreSQL if PG_URL is set.
    files: { 'fake-time.js': 'fake-time.js', 'fake-time.test.js': 'jest-fake-time.test.js' },
    run: `export NODE_OPTIONS=--experimental-vm-modules; jest 2>&1 && jest --config '{"fakeTimers":{"enableGlobally":true}}' 2>&1`,
    prints: /2 passed/,
  },

  // Bundlers
  { name: 'esbuild', smoke: true, run: esbuild('--external:@troupe/actors') },
  { name: 'esbuild-one-file', smoke: true, run: esbuild(''), fails: IS_BUNDLED },
  {
    name: 'vite',
    install: [VITE],
    run: 'vite build --ssr first.js --outDir out && node out/first.js',
    amid: true,
  },
  {
    name: 'vite-one-file',
    install: [VITE],
    run: `echo 'export default { ssr: { noExternal: true } }' > vite.config.js && vite build --ssr first.js --outDir out && node out/first.js`,
    fails: IS_BUNDLED,
  },
  {
    name: 'next',
    install: NEXT,
    files: NEXT_FILES,
    run: next('{ serverExternalPackages: ["@troupe/actors"] }'),
    prints: /\{"sum":2\}/,
  },
  {
    name: 'next-gateway',
    install: NEXT,
    files: { 'route.js': 'next-gateway.js', 'layout.js': 'next-layout.js', 'serve.js': 'next-gateway-serve.js' },
    run: `mkdir -p 'app/api/[...path]' && mv route.js 'app/api/[...path]' && mv layout.js app && echo 'export default { serverExternalPackages: ["@troupe/actors", "@troupe/ring"] }' > next.config.js && next build && node serve.js`,
    prints: /call: 1\nform: 5\nfeed: 1\nkeys: 200 429 200/,
  },
  { name: 'next-bundled', install: NEXT, files: NEXT_FILES, run: next('{}'), fails: IS_BUNDLED },

  // Yarn's Plug'n'Play: packages stay in their archives
  {
    name: 'yarn',
    install: [YARN],
    files: NODE_FILES,
    run: [
      'touch yarn.lock',
      'export YARN_ENABLE_TELEMETRY=0 YARN_ENABLE_GLOBAL_CACHE=0 YARN_NPM_REGISTRY_SERVER=$(npm config get registry | sed "s,/$,,")',
      'yarn add "@troupe/actors@file:$(ls $TARBALLS/troupe-actors-*.tgz)"',
      'yarn node node.js',
    ].join(' && '),
    prints: new RegExp(NODE_PRINTS),
  },

  // What containers are like
  { name: 'no-home', smoke: true, files: NODE_FILES, run: 'node node.js', env: NO_HOME, prints: NODE_PRINTS },
  {
    name: 'nameless-user',
    asRoot: true,
    node: '26',
    files: NODE_FILES,
    run: `${NAMELESS} node node.js`,
    env: NO_HOME,
    prints: NODE_PRINTS,
  },
  {
    name: 'read-only',
    asRoot: true,
    run: `unshare --mount sh -c 'mount -o remount,bind,ro / && ! touch written 2>/dev/null && node first.js'`,
  },
  {
    name: 'read-only-node',
    asRoot: true,
    files: NODE_FILES,
    run: `unshare --mount sh -c 'mount -o remount,bind,ro / && node node.js'`,
    env: NO_HOME,
    fails: /set XDG_RUNTIME_DIR to one that this process may write to/,
  },
  { name: 'one-processor', run: 'taskset --cpu-list 0 node first.js' },
  {
    name: 'little-memory',
    files: { 'memory.js': 'memory.js' },
    run: 'node --max-old-space-size=128 --import ./memory.js first.js',
    amid: true,
    prints: /below 256 MB: true/,
  },
]
