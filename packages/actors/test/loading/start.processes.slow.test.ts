// What a program pays at its start: the code that each thread loads, and the threads that start.
import { globSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { node } from '../../../../test/harness/run.ts'
import { project, runIn } from './project.ts'

/** By default, a system has 6 host threads on this machine. */
const MACHINE = `Object.assign(require('node:os'), { availableParallelism: () => 7, totalmem: () => 2 ** 36 })
  process.constrainedMemory = () => 0
  globalThis.workers = []
  require('node:diagnostics_channel').subscribe('worker_threads', ({ worker }) => workers.push(worker))`
/** Prints each file that a thread loads, with the number of workers that this thread has started by then. */
const LOAD_LOG = `const { isMainThread } = require('node:worker_threads')
  require('node:module').registerHooks({
    load(url, context, next) {
      const by = !isMainThread ? 'worker' : globalThis.isImported ? 'system' : 'import'
      if (url.includes('/actors/dist/')) require('node:fs').writeSync(1, JSON.stringify([by, url, workers.length]) + '\\n')
      return next(url, context)
    },
  })`
const actors = (version: number): string => `import { behavior, offload, thread } from '@troupe/actors'
  import { writeSync } from 'node:fs'
  export const double = offload(import.meta, 'double', n => 2 * n)
  export const counter = behavior(import.meta, {
    name: 'counter',
    version: ${version},
    upgrade: state => state,
    state: farewell => ({ count: 0, farewell }),
    handlers: {
      add: ctx => ++ctx.state.count,
      version: () => ${version},
      viaChild: (ctx, on) => ctx.spawn(counter, undefined, { on: thread(on) }).ask.add(),
      crash: () => process.exit(1),
    },
    stopping: ({ state }) => void (state.farewell && writeSync(1, state.farewell + '\\n')),
  })`

const program = (options: string, body: string): string =>
  project({
    'machine.cjs': MACHINE,
    'log.cjs': LOAD_LOG,
    'actors.js': actors(1),
    'next.js': actors(2),
    'main.js': `import { after, behavior, createSystem, pool, select, thread } from '@troupe/actors'
      import { counter, double } from './actors.js'
      globalThis.isImported = true
      const system = await createSystem({ askDeadline: 60_000, ${options} })
      const event = name => new Promise(done => system.on(name, done))
      ${body}
      await system.close()`,
  })
async function outputOf(options: string, body: string, ...flags: string[]): Promise<string> {
  const { stdout, stderr } = await runIn(program(options, body), '-r', './machine.cjs', ...flags, 'main.js')
  return stdout + stderr
}
const NO_WATCHDOG = 'blockedAfter: 0, endBlockedAfter: 0'

describe('the code of a plain start', () => {
  async function loadsOf(options: string, body: string) {
    const lines = (await outputOf(`${NO_WATCHDOG}, ${options}`, body, '-r', './log.cjs')).split('\n')
    const files = lines.map(line => {
      const [by, url, workers] = JSON.parse(line) as [string, string, number]
      const path = fileURLToPath(url)
      const sources = globSync(`${path}.map`).flatMap(map => JSON.parse(readFileSync(map, 'utf8')).sources as string[])
      return { by, workers, sources, kB: statSync(path).size / 1000 }
    })
    const of = (by: string) => files.filter(file => file.by === by)
    return {
      files,
      kB: (by: string) => of(by).reduce((sum, { kB }) => sum + kB, 0),
      matching: (by: string, pattern: RegExp) =>
        of(by).flatMap(({ sources }) => sources.filter(one => pattern.test(one))),
    }
  }
  const CORE = /core\/(thread\/|moving\/|failover\/|names\/|supervision\/lifecycle|context\/context)/
  const ON_DEMAND =
    /src\/(inspect|persistent|workflow|http|store\/sql|runtime\/hub)\/|store\/contract|codec\/wire-|remote-lanes|links\/session|membership\/members|system\/cluster\/cluster|upgrade\/rollout/

  test('neither the import nor a thread of run loads the core', async () => {
    const { kB, matching } = await loadsOf('', 'await system.run(double, 1)')
    expect(matching('system', CORE)).not.toEqual([])
    expect([...matching('import', CORE), ...matching('worker', CORE)]).toEqual([])
    expect(matching('import', /msgpackr/)).toEqual([])
    expect(kB('import')).toBeLessThan(370)
    expect(kB('worker')).toBeLessThan(650)
  })

  test('no thread loads the code for other nodes, rollouts or inspectors', async () => {
    const { kB, matching } = await loadsOf('', 'await (await system.spawn(counter)).ask.add()')
    expect(matching('worker', CORE)).not.toEqual([])
    for (const by of ['import', 'system', 'worker']) expect(matching(by, ON_DEMAND)).toEqual([])
    expect(kB('worker')).toBeLessThan(1_705)
    expect(kB('import') + kB('system')).toBeLessThan(1_830)
  })

  test.each([
    ['off', 'no', 0],
    ['on', 'each', 3],
  ])('with balance %s, %s thread loads the code that balances actors over threads', async (balance, _, files) => {
    const body = 'for (const on of [1, 2]) await (await system.spawn(counter, undefined, { on: thread(on) })).ask.add()'
    const { matching } = await loadsOf(`threads: 2, balance: '${balance}'`, body)
    const counts = ['import', 'system', 'worker'].map(by => matching(by, /balance\/(eager|rounds|sampling)\.ts/).length)
    expect(counts).toEqual([0, files, 2 * files])
  })

  const CLUSTER =
    /core\/(cluster\/|channels\/moves\/(handover|drain)|thread\/(forgetting|calls\/(cluster|stall)-calls))/

  test('no thread loads the code of the cluster for a named actor, its move and the close, without the option node', async () => {
    const body = `await (await system.spawn(counter, undefined, { name: 'one', on: thread(1) })).move(thread(2))
      await (await system.lookup(counter, 'one')).ask.add()`
    const { matching } = await loadsOf('threads: 2', body)
    expect(matching('worker', /names\/name-table/)).toHaveLength(2)
    for (const by of ['import', 'system', 'worker']) expect(matching(by, CLUSTER)).toEqual([])
  })

  test('with the option node, the main thread and the workers load the code of the cluster', async () => {
    const { matching } = await loadsOf(
      `threads: 1, node: { name: 'a', cluster: 'loads-' + process.pid }`,
      'await (await system.spawn(counter)).ask.add()',
    )
    for (const by of ['system', 'worker']) expect(matching(by, CLUSTER)).not.toEqual([])
  })

  test('a given number of threads starts before the main thread loads the core', async () => {
    const { files } = await loadsOf('threads: 2', '')
    expect(files.find(({ by, sources }) => by === 'system' && sources.some(one => CORE.test(one)))?.workers).toBe(2)
  })

  test('a start that fails ends the workers that it has started', async () => {
    const body = `await createSystem({ threads: 2, tracing: { module: 'file:///missing.js' } }).catch(() => {})
      console.log(workers.map(worker => worker.threadId))`
    expect(await outputOf('threads: 0', body)).toBe('[ -1, -1 ]')
  })

  test('select works without a system', async () => {
    const main = `import { after, select } from '@troupe/actors'\nconsole.log(await select({ late: after(1) }))`
    expect((await runIn(project({ 'main.js': main }), 'main.js')).stdout).toContain('late')
  })

  test.each([
    [{}, true],
    [{ NODE_DISABLE_COMPILE_CACHE: '1' }, false],
  ])('with %j, the main thread fills the compile cache: %s', async (variables, isFilled) => {
    const cwd = program('threads: 0', '')
    const env = { NODE_OPTIONS: process.env['NODE_OPTIONS'], NODE_COMPILE_CACHE: undefined, TMPDIR: cwd, ...variables }
    await node(['main.js'], { cwd, env })
    expect(globSync(join(cwd, 'troupe-compile-cache-*/*/*')).length > 0).toBe(isFilled)
  })
})

describe('default host threads', () => {
  test('do not start for run, and neither does the watchdog', async () => {
    const body = `await system.run(double, 1)
      await select({ watchdogIsDue: after(600) })
      await system.close()
      console.log(workers.length)`
    expect(await outputOf('', body)).toBe('1')
  })

  test('start in growing batches', async () => {
    const body = `for (let n = 0; n < 5; n++) await system.spawn(counter), process.stdout.write(workers.length + ' ')`
    expect(await outputOf(NO_WATCHDOG, body)).toBe('1 4 4 4 6')
  })

  test.each([
    ['a child of another thread', 'await first.ask.viaChild(6)', '1'],
    ['a move', 'await first.ask.add(), await first.move(thread(6)).then(() => first.ask.add())', '1 2'],
    ['a pool', 'await (await system.spawn(pool(counter))).ask.add()', '1'],
    [
      'a sharded group',
      `await (await system.spawn((await import('@troupe/ring')).sharded(counter))).at('a').ask.add()`,
      '1',
    ],
    ['an upgrade', `await system.upgrade(import.meta.resolve('./next.js')).then(() => first.ask.version())`, '2'],
  ])('start for %s', async (_, printed, expected) => {
    expect(await outputOf('', `const first = await system.spawn(counter)\nconsole.log(${printed})`)).toBe(expected)
  })

  test('do not hold up the replacement of a lost thread', async () => {
    const body = `const first = await system.spawn(counter)
      first.tell.crash()
      await Promise.all([event('threadLost'), event('threadReplaced')])
      console.log(await first.ask.add())`
    expect(await outputOf('', body)).toBe('1')
  })

  test('a close stops the actors of a thread that has started during the close', async () => {
    const body = `
      const { spawnRoot } = await import('@troupe/actors/internal')
      const stopping = async ctx => void (await spawnRoot(ctx, counter, 'stopped', { on: thread(6) }))
      const last = behavior(import.meta, { name: 'last', state: () => 0, handlers: {}, stopping })
      await system.spawn(last, undefined, { on: thread(0) })`
    expect(await outputOf('', body)).toBe('stopped')
  })

  test('a close settles the spawns that wait for their threads', async () => {
    const body = `const spawns = [1, 2].map(() => system.spawn(counter).then(() => 'ActorStopped', error => error.name))
      await system.close()
      console.log(...(await Promise.all(spawns)))`
    expect(await outputOf('', body)).toBe('ActorStopped ActorStopped')
  })

  test.each([
    ['an actor on the main thread', 'await system.spawn(counter, undefined, { on: thread(0) })', '1'],
    ['an actor on a worker', 'await system.spawn(counter)', '2'],
    ['a listener of threadBlocked', `event('threadBlocked')`, '1'],
  ])('the watchdog starts for %s', async (_, cause, workers) => {
    const body = `${cause}\nawait select({ watchdogIsDue: after(600) })\nconsole.log(workers.length)`
    expect(await outputOf('', body)).toBe(workers)
  })
})
