// The worker that `createSystem` starts before a call needs it. Programs tell workers apart by Node's `threadId`.
import { describe, expect, test } from 'vitest'
import { project, runIn } from './project.ts'

const REPORT = `() => [threadId, getEnvironmentData('key')?.value, process.env.LATE, process.argv[2], typeof gc].join()`
const DEFINITIONS = {
  actor: `export const one = behavior(import.meta, { name: 'one', state: () => 0, handlers: { get: ${REPORT} } })
    export const call = async system => (await system.spawn(one)).ask.get()`,
  run: `export const one = offload(import.meta, 'one', ${REPORT})
    export const call = system => system.run(one)`,
  nothing: 'export const call = undefined',
}
const WORKER_THREADS = `import { getEnvironmentData, setEnvironmentData, threadId, Worker } from 'node:worker_threads'`
const PRINT_STARTED = `console.log(new Worker('', { eval: true, execArgv: [] }).threadId - 1)`

interface Program {
  readonly before?: string
  readonly options?: string
  readonly flags?: readonly string[]
}
async function outputOf(defined: keyof typeof DEFINITIONS, body: string, program: Program = {}): Promise<string> {
  const { before = '', options = '', flags = [] } = program
  const cwd = project({
    'preload.cjs': `require('node:fs').writeSync(1, 'preload ')`,
    'definitions.js': `TROUPE\n${WORKER_THREADS}\n${DEFINITIONS[defined]}`,
    'main.js': `TROUPE\n${WORKER_THREADS}
      import { setTimeout as sleep } from 'node:timers/promises'
      import { call } from './definitions.js'
      const running = () => process.report.getReport().workers.length
      ${before}
      const system = await createSystem({ blockedAfter: 0, endBlockedAfter: 0, ${options} })
      ${body}`,
  })
  const { stdout, stderr } = await runIn(cwd, ...flags, 'main.js')
  return stdout + stderr
}
const CALL = 'console.log(await call(system))\nawait system.close()'

describe.each(['actor', 'run'] as const)('the worker thread that is prestarted for the first %s', defined => {
  test('starts with the system, and serves the first call', async () => {
    expect(await outputOf(defined, `${PRINT_STARTED}\n${CALL}`)).toBe('1\n1,,,,undefined')
  })

  test('has environment data that was set after createSystem', async () => {
    expect(await outputOf(defined, `setEnvironmentData('key', { value: 'new' })\n${CALL}`)).toBe('2,new,,,undefined')
  })

  test('has the resource limits of its kind of thread', async () => {
    const limits = 'resourceLimits: { maxOldGenerationSizeMb: 200 }'
    const body = `await call(system)
      console.log(process.report.getReport().workers[0].javascriptHeap.memoryLimit < 2 ** 29)
      await system.close()`
    expect(await outputOf(defined, body, { options: defined === 'run' ? `offload: { ${limits} }` : limits })).toBe(
      'true',
    )
  })
})

test.each([
  ['process.env', '', `process.env.LATE = 'new'`, '2,,new,,undefined'],
  ['process.argv', '', `process.argv.push('new')`, '2,,,new,undefined'],
  ["V8's flags", '', `process.getBuiltinModule('node:v8').setFlagsFromString('--expose-gc')`, '2,,,,function'],
  [
    'an object in environment data',
    `const data = {}; setEnvironmentData('key', data)`,
    `data.value = 1`,
    '2,1,,,undefined',
  ],
  ["the listeners of 'worker'", '', `process.on('worker', () => console.log('seen'))`, 'seen\n2,,,,undefined'],
])(
  'the first worker thread reflects a change of %s that is made after createSystem',
  async (_, before, change, expected) => {
    expect(await outputOf('actor', `${change}\n${CALL}`, { before })).toBe(expected)
  },
)

test('a worker thread that createSystem prestarts still serves the first call if the system is slow to start', async () => {
  const before = `process.getBuiltinModule('node:module').registerHooks({
    load(url, context, next) {
      if (url.endsWith('open-system.js')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100)
      return next(url, context)
    },
  })`
  expect(await outputOf('actor', `await sleep(1)\n${CALL}`, { before })).toBe('1,,,,undefined')
})

test.each([
  ['shows no environment data', `Object.defineProperty(MessagePort.prototype, 'postMessage', { writable: false })`],
  [
    'shows a copy of the environment data',
    `let post = MessagePort.prototype.postMessage
    const copying = target => function (message, ...rest) {
      return target.call(this, message?.environmentData ? { ...message, environmentData: new Map(message.environmentData) } : message, ...rest)
    }
    Object.defineProperty(MessagePort.prototype, 'postMessage', { get: () => copying(post), set: to => (post = to) })`,
  ],
])('the worker thread that createSystem prestarts is not used if the runtime %s', async (_, before) => {
  const body = `setEnvironmentData('key', { value: 'new' })\n${CALL}`
  expect(await outputOf('actor', body, { before })).toBe('2,new,,,undefined')
})

test.each<[string, keyof typeof DEFINITIONS, Program, string]>([
  ['that defines nothing', 'nothing', {}, '0'],
  ['with threads: 0', 'run', { options: 'threads: 0' }, '0'],
  ['with a preload', 'actor', { flags: ['-r', './preload.cjs'] }, 'preload 0'],
  ['that listens for workers', 'actor', { before: `process.on('worker', () => {})` }, '0'],
])('createSystem prestarts no worker thread in a program %s', async (_, defined, program, expected) => {
  expect(await outputOf(defined, `${PRINT_STARTED}\nawait system.close()`, program)).toBe(expected)
})

describe('a worker thread that createSystem starts in advance, and that no call uses', () => {
  test('ends by itself, and a later call gets a new one', async () => {
    expect(await outputOf('actor', `await sleep(1_100)\nwhile (running() > 0) await sleep(100)\n${CALL}`)).toBe(
      '2,,,,undefined',
    )
  })

  test('has ended when close resolves', async () => {
    expect(await outputOf('run', 'await sleep(300)\nawait system.close()\nconsole.log(running())')).toBe('0')
  })

  test('has ended when createSystem rejects', async () => {
    const before = `await createSystem({ tracing: { module: 'file:///missing.js' } }).catch(() => sleep(300))
      console.log(running())`
    expect(await outputOf('actor', 'await system.close()', { before })).toBe('0')
  })

  test('does not keep the process alive', async () => {
    const body = `process.once('beforeExit', async () => { ${CALL} })`
    expect(await outputOf('actor', body, { options: 'allowExitOnIdle: true' })).toBe('1,,,,undefined')
  })

  test('does not hide a deadlock', async () => {
    const body = `system.on('log', () => {})
      await system.channel().receive().catch(error => console.log(error.message))
      await system.close()`
    expect(await outputOf('actor', body)).toContain('all goroutines are asleep')
  })
})
