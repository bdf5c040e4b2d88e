// When a process with an open system exits: with `allowExitOnIdle`, and after the server of a shared system has closed.
import { expect, test } from 'vitest'
import { project, runIn } from '../loading/project.ts'

const WORK = `TROUPE
  import { setTimeout } from 'node:timers/promises'
  // Not ref'd, so that only the system can keep the process alive.
  const pause = (ms = 150) => setTimeout(ms, undefined, { ref: false })
  export const job = offload(import.meta, 'job', () => pause())
  export const sleeper = goroutine(import.meta, 'sleeper', async (ctx, ms, out) => {
    await ctx.sleep(ms)
    await out?.send('value')
  })
  export const slow = behavior(import.meta, {
    name: 'slow',
    state: () => 0,
    started: () => pause(),
    stopping: () => pause(),
    handlers: { work: () => pause() },
  })
  export const counter = behavior(import.meta, {
    name: 'counter',
    state: () => ({ count: 0 }),
    stopping: ctx => console.log('stopping at', ctx.state.count),
    handlers: {
      async add(ctx) { await pause(20); ctx.state.count++ },
      pass(ctx, to, left) { ctx.state.count++; if (left > 1) to.tell.pass(ctx.self, left - 1) },
      pipe: ctx => void ctx.pipe(pause(), 'add'),
      repeat: ctx => void ctx.every(20, 'get'),
      get: ctx => ctx.state.count,
    },
  })
  export const owner = behavior(import.meta, {
    name: 'owner',
    state: () => ({}),
    handlers: { begin: (ctx, ms) => void ctx.go(reporter(ms), { localName: 'job', kind: 'job' }) },
  })
  export const reporter = goroutine(import.meta, 'reporter', (ctx, ms) => ctx.sleep(ms).then(() => console.log('finished')))
  export const cell = behavior(import.meta, {
    name: 'cell',
    state: () => ({ value: 0 }),
    handlers: { set(ctx, value) { ctx.state.value = value }, print: (_, text) => console.log(text) },
  })`

async function linesOf(main: string, warning = /^$/): Promise<string[]> {
  const imports = `TROUPE\nimport { cell, counter, job, owner, sleeper, slow } from './work.js'`
  const { stdout, stderr } = await runIn(project({ 'work.js': WORK, 'main.js': `${imports}\n${main}` }), 'main.js')
  expect(stderr.trim()).toMatch(warning)
  return stdout.split('\n')
}
const creating = (options: string): string =>
  `const system = await createSystem({ allowExitOnIdle: true, askDeadline: 60_000, blockedAfter: 0, ${options} })`
const CLOSE_SERVER = `const server = (await import('node:http')).createServer()
  await new Promise(done => server.listen(0, '127.0.0.1', () => setImmediate(() => server.close(done))))`
/** Runs each step after the system has released the process, and prints the step if `beforeExit` comes during it. */
const STEP = `let current
  process.on('beforeExit', () => current && console.log('released during', String(current)))
  async function step(work) {
    await new Promise(done => setTimeout(done, 100))
    const result = await (current = work)()
    current = undefined
    return result
  }`

test.each([0, 1])('with %i threads, whatever the program awaits keeps the process alive', async threads => {
  const main = `${creating(`threads: ${threads}`)}\n${STEP}
    const ref = await step(() => system.spawn(slow))
    await step(() => ref.with({ deadline: Infinity }).ask.work())
    await step(() => ref.move(thread(0)))
    await step(() => ref.stop())
    await step(() => system.run(job))
    await step(() => system.run(job))
    await step(() => system.goAll([sleeper(150)]))
    const task = system.go(sleeper(400))
    await step(() => task.done)
    const channel = system.channel()
    system.go(sleeper(400, channel.sender))
    await step(() => channel.receive())
    await system.spawn(counter)`
  expect(await linesOf(main)).toEqual(['stopping at 0'])
})

test('a node with a store, groups, a lock and a dashboard serves its program, and then exits', async () => {
  const main = `import { pool } from '@troupe/actors'
    import { dashboard } from '@troupe/actors/dashboard'
    import { keysOf, persistent, transaction } from '@troupe/actors/persistent'
    import { lockServer, mutex } from '@troupe/lock'
    import { replicated } from '@troupe/paxos'
    ${creating(`threads: 1, dataDir: 'data', node: { name: 'one', cluster: 'idle-' + process.pid }`)}\n${STEP}
    await step(() => dashboard(system, { port: 0, host: '127.0.0.1' }))
    const cells = await step(() => system.spawn(sharded(persistent(cell))))
    await step(() => cells.at('a').ask.set(1))
    await step(() => transaction(system, [cells.at('a'), cells.at('b')], (_, b) => b.ask.set(2)))
    await step(() => Array.fromAsync(keysOf(cells)))
    await step(async () => (await system.spawn(pool(slow, { size: 2 }))).ask.work())
    const locks = await step(() => system.spawn(replicated(lockServer, { replicas: 1 })))
    await step(() => mutex(locks, 'door').acquire())
    await step(() => system.backup('backup'))
    cells.at('c').tell.print('told')`
  expect((await linesOf(main)).filter(line => !line.includes('http://'))).toEqual(['told'])
})

test('a returned stream and a workflow step keep the process alive, but a sleeping workflow does not', async () => {
  const main = `import { moved } from '@troupe/actors'
    import { workflow } from '@troupe/actors/persistent'
    const pause = () => new Promise(done => setTimeout(done, 150).unref())
    export const open = offload(import.meta, 'open', () => moved(ReadableStream.from([pause()])))
    export const order = workflow(import.meta, {
      name: 'order',
      async run(ctx) {
        await ctx.step('print', () => pause().then(() => console.log('step')))
        await ctx.sleep(1e9)
      },
    })
    ${creating(`dataDir: 'data'`)}\n${STEP}
    await step(async () => Array.fromAsync(await system.run(open)))
    await step(async () => (await system.spawn(sharded(order))).at('a').ask.start())`
  expect(await linesOf(main)).toEqual(['step'])
})

test('tells and piped work are finished first, but timers and goroutines are not waited for', async () => {
  const main = `${creating('threads: 2')}
    const [a, b] = await Promise.all([1, 2].map(on => system.spawn(counter, undefined, { on: thread(on) })))
    system.go(sleeper(1e9))
    for (const ref of [a, b]) {
      for (let count = 0; count < 9; count++) ref.tell.add()
      ref.tell.pipe()
      ref.tell.repeat()
    }
    a.tell.pass(b, 4_000)`
  expect(await linesOf(main)).toEqual(['stopping at 2010', 'stopping at 2010'])
})

test('allowExitOnIdle waits for a piped goAll, but not for a piped receive beside it', async () => {
  const main = `export const batch = behavior(import.meta, { name: 'batch', state: () => 0, handlers: {
        start(ctx) { ctx.pipe(ctx.channel().receive(), 'save'); ctx.pipe(ctx.goAll([sleeper(800)]), 'save') },
        save: () => console.log('saved'),
      } })
      ${creating('threads: 0')}
      await (await system.spawn(batch)).ask.start()
      const begun = performance.now()
      process.on('exit', () => performance.now() - begun > 5_000 && console.log('has waited for the receive'))`
  expect(await linesOf(main, /^.* dropped 1 pending pipe \(1 for batch.save\);.*$/)).toEqual(['saved'])
})

test("the program's own beforeExit listener can still use a shared system", async () => {
  const main = `const actors = sharedSystem(import.meta, { threads: 0, allowExitOnIdle: true }, system => system.spawn(counter))
    const ref = await actors()
    process.once('beforeExit', () => setTimeout(() => ref.tell.add(), 50))`
  expect(await linesOf(main)).toEqual(['stopping at 1'])
})

test('after a server has closed, a shared system stays for an awaited goroutine, but not for busy actors', async () => {
  const main = `const system = await sharedSystem(import.meta, { threads: 1 }, system => system)()
    ${CLOSE_SERVER}\n${STEP}
    await step(() => system.go(sleeper(2_000)).done)
    const ref = await system.spawn(counter)
    ref.tell.pass(ref, Infinity)`
  const lines = await linesOf(main, /^.* dropped 1 message \(1 for counter.pass\);.*$/)
  expect(lines).toEqual([expect.stringMatching(/^stopping at/)])
})

test('a closed server exits although its program reads a channel that nothing can write to', async () => {
  const main = `const system = await sharedSystem(import.meta, { threads: 1 }, system => system)()
    process.on('SIGTERM', () => {})
    system.channel().receive().catch(error => console.log(error.name))
    ${CLOSE_SERVER}`
  expect(await linesOf(main)).toEqual(['SystemClosed'])
})

test('a server that a signal has closed exits despite endless waits, once its own shutdown is done', async () => {
  const main = `const system = await sharedSystem(import.meta, { threads: 0 }, system => system)()
    const channel = system.channel()
    system.go(sleeper(1e9, channel.sender)).done.catch(() => {})
    channel.receive().catch(error => console.log(error.name))
    process.on('SIGTERM', async () => {
      console.log(process.listenerCount('SIGTERM'))
      ${CLOSE_SERVER}
      await system.go(sleeper(4_000)).done
      console.log('done')
    })
    setImmediate(() => process.kill(process.pid, 'SIGTERM'))`
  expect(await linesOf(main)).toEqual(['1', 'done', 'SystemClosed'])
})

test('shared systems never remain the only listeners of a signal', async () => {
  const main = `const all = [1, 2].map(() => sharedSystem(import.meta, { threads: 0 }, () => {}))
    for (const actors of all) await actors()
    const print = () => console.log(process.listenerCount('SIGINT'))
    const close = () => Promise.all(all.map(actors => actors.close()))
    print()
    for (const end of [() => process.off('SIGINT', print), () => process.removeAllListeners('SIGINT'), close]) {
      process.on('SIGINT', print)
      await new Promise(setImmediate)
      await end()
      print()
    }`
  expect(await linesOf(main)).toEqual(['0', '0', '0', '1'])
})

test('with allowExitOnIdle: false, a shared system outlives a closed server', async () => {
  const main = `await sharedSystem(import.meta, { threads: 0, allowExitOnIdle: false }, () => {})()
    ${CLOSE_SERVER}
    setTimeout(() => (console.log('alive'), process.exit()), 1_500).unref()`
  expect(await linesOf(main)).toEqual(['alive'])
})

test('an idle exit does not wait for a supervised goroutine', async () => {
  const main = `${creating('threads: 0')}
    await (await system.spawn(owner)).ask.begin(12_000)
    console.log('begun')`
  expect(await linesOf(main)).toEqual(['begun'])
})

test("a shared system's close() in a signal listener lets a supervised goroutine finish", async () => {
  const main = `const actors = sharedSystem(import.meta, { threads: 0 }, system => system.spawn(owner))
    process.on('SIGTERM', () => actors.close())
    await (await actors()).ask.begin(1_000)
    process.kill(process.pid, 'SIGTERM')`
  expect(await linesOf(main)).toEqual(['finished'])
})
