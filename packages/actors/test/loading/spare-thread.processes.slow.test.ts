// The spare thread starts for goroutines that keep the other threads busy, and for nothing else.
import { expect, test } from 'vitest'
import { project, runIn } from './project.ts'

const machine = (cores: number): string =>
  `Object.assign(require('node:os'), { availableParallelism: () => ${cores}, totalmem: () => 2 ** 36 })
  process.constrainedMemory = () => 0
  globalThis.workers = []
  require('node:diagnostics_channel').subscribe('worker_threads', ({ worker }) => workers.push(worker))`
const WORK = `import { behavior, goroutine, select } from '@troupe/actors'
  /** Keeps its thread busy until \`count\` of its kind run at the same time, or for \`ms\`. */
  export const meet = goroutine(import.meta, 'meet', async (ctx, { buffer }, count, ms = 20_000) => {
    const arrived = new Int32Array(buffer)
    Atomics.add(arrived, 0, 1)
    for (const until = Date.now() + ms; Atomics.load(arrived, 0) < count; Atomics.wait(arrived, 1, 0, 1))
      if (Date.now() > until) return false
    return true
  })
  export const idle = goroutine(import.meta, 'idle', async (ctx, from, list) => [(await from.receive()).value, list])
  /** Computes for \`ms\`, and returns its thread. The other arguments are the channels that make it a stage. */
  export const stage = goroutine(import.meta, 'stage', async (ctx, ms) => {
    for (const until = Date.now() + ms; Date.now() < until; );
    return process.getBuiltinModule('node:worker_threads').threadId
  })
  /** Passes on the values of \`from\`, or else two of its own, and returns its thread. */
  export const relay = goroutine(import.meta, 'relay', async (ctx, { setUpMs = 0, ms = 0, from = [1, 2], to }) => {
    block(setUpMs)
    for await (const value of from) {
      block(ms)
      await to.send(value)
    }
    to.close()
    return process.getBuiltinModule('node:worker_threads').threadId
  })
  export const drain = goroutine(import.meta, 'drain', async (ctx, from, ms = 0) => {
    for await (const _ of from) block(ms)
    return process.getBuiltinModule('node:worker_threads').threadId
  })
  async function work(ctx, quit, jobs) {
    const next = () => select({ job: jobs.receiving(), quit: quit.receiving() })
    const first = next()
    await Promise.resolve().then(() => {})
    block(8) // as on a loaded machine, where the thread gets no core while its select tries the channels
    for (let got = await first; !got.done; got = await next()) block(40)
    return process.getBuiltinModule('node:worker_threads').threadId
  }
  export const hash = goroutine(import.meta, 'hash', (...args) => work(...args))
  export const zip = goroutine(import.meta, 'zip', (...args) => work(...args))
  const block = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
  export const counter = behavior(import.meta, {
    name: 'counter',
    state: () => ({ count: 0 }),
    handlers: { add: ctx => ++ctx.state.count, crash: () => process.exit(1) },
  })`

/** Prints what the body prints, and then the number of workers. */
async function outputOf(cores: number, options: string, body: string): Promise<string> {
  const cwd = project({
    'machine.cjs': machine(cores),
    'work.js': WORK,
    'main.js': `import { createSystem, pool, shared } from '@troupe/actors'
      import { setTimeout as sleep } from 'node:timers/promises'
      import { counter, drain, hash, idle, meet, relay, stage, zip } from './work.js'
      const system = await createSystem({ askDeadline: 60_000, blockedAfter: 0, endBlockedAfter: 0, ${options} })
      const [gate, jobs] = [shared(new Uint8Array(8)), system.channel({ capacity: 8 })]
      const times = (count, make) => Array.from({ length: count }, make)
      ${body}
      console.log(workers.length)
      await system.close()`,
  })
  const { stdout, stderr } = await runIn(cwd, '-r', './machine.cjs', 'main.js')
  return stdout + stderr
}
/** Leaves an idle goroutine on a thread that has gone to sleep. */
const WARM = `system.go(idle(system.channel()))
  await (await system.spawn(counter)).ask.add()
  await sleep(500)`

test.each([
  ['goAll', 2, 'await system.goAll(times(2, () => meet(gate, 2)))'],
  ['go', 2, 'await Promise.all(times(2, () => system.go(meet(gate, 2)).done))'],
  ['goAll', 4, 'await system.goAll(times(4, () => meet(gate, 4)))'],
])('busy goroutines of %s get a thread for each of %i cores', async (_, cores, results) => {
  expect(await outputOf(cores, '', `console.log((${results}).every(Boolean))`)).toBe(`true\n${cores}`)
})

test('an extra thread is started for a second worker goroutine, but not for a stage of an unbuffered pipeline', async () => {
  const body = `const threadsOf = async (...calls) => new Set(await system.goAll(calls)).size
    const pipeline = ([a, b] = times(2, () => system.channel())) => [stage(300, { a }), stage(0, b, a), stage(0, jobs, system.channel(), b)]
    const work = system.channel()
    console.log(await threadsOf(...pipeline()), workers.length)
    console.log(await threadsOf(stage(500, work), stage(0, work)), await threadsOf(...pipeline()))`
  expect(await outputOf(2, '', body)).toBe('1 1\n2 1\n2')
})

test('the stages of an unbuffered pipeline share a thread unless they compute for each value', async () => {
  const body = `const threadsOf = async make => new Set(await system.goAll(make(system.channel(), system.channel()))).size
    const fed = chan => (Promise.all(times(6, () => chan.send(0))).then(() => chan.close()), chan)
    console.log(
      await threadsOf(a => [relay({ setUpMs: 400, to: a }), drain(a)]),
      await threadsOf((a, b) => [relay({ setUpMs: 100, from: fed(a), to: b }), drain(b)]),
      await threadsOf(quit => [hash(quit, fed(jobs)), zip(quit, jobs)]),
      await threadsOf((a, b) => [relay({ ms: 80, from: fed(a), to: b }), drain(b, 80)]),
      await threadsOf(a => [relay({ ms: 100, to: a }), drain(a, 100)]),
    )`
  expect(await outputOf(2, '', body)).toBe('1 1 2 2 2\n2')
})

test.each([
  ['that only receive from one channel', 2, 'stage(500, chan.receiver), meet(gate, 1, 0, chan.receiver)'],
  ['that only send to one channel', 2, 'stage(500, chan.sender), meet(gate, 1, 0, chan.sender)'],
  ['of a pipeline, if there are more than two cores', 3, 'stage(900, chan), stage(900, chan, next), stage(0, next)'],
])('the extra worker thread that is reserved for goroutines starts for goroutines %s', async (_, cores, calls) => {
  const body = `const [chan, next] = times(2, () => system.channel())\nawait system.goAll([${calls}])`
  expect(await outputOf(cores, '', body)).toBe(`${cores}`)
})

test('a system with the option threads starts no spare thread', async () => {
  const body = 'console.log(...await system.goAll(times(2, () => meet(gate, 3, 200))))'
  expect(await outputOf(2, 'threads: 1', body)).toBe('false false\n1')
})

test('goroutines that wait share a thread, and get their arguments as they were at the start', async () => {
  const body = `${WARM}
    const list = [1, new Uint8Array(100_000)]
    const tasks = times(2, () => system.go(idle(jobs, list)))
    list.push(2)
    list[1].fill(9)
    await sleep(200)
    for (const job of ['a', 'a']) await jobs.send(job)
    for (const [job, got] of await Promise.all(tasks.map(({ done }) => done))) console.log(job, got.length, got[1][0])`
  expect(await outputOf(2, '', body)).toBe('a 2 0\na 2 0\n1')
})

test('a goroutine whose start is deferred can be named, stopped and refused at once', async () => {
  const body = `${WARM}
    const [named, stopped] = times(2, () => system.go(idle(jobs)))
    console.log(/^idle#1/.test(named.id))
    await stopped.stop()
    console.log(await stopped.done.catch(error => error.name))
    try { system.go(idle(jobs, () => {})) } catch (error) { console.log(error.name) }
    const controller = new AbortController()
    const group = system.goAll(times(3, () => idle(jobs)), { signal: controller.signal })
    controller.abort()
    console.log(await group.catch(error => error.name))`
  expect(await outputOf(2, '', body)).toBe('true\nActorStopped\nNotSendable\nAborted\n1')
})

test('a close ends the goroutines whose start is deferred', async () => {
  const body = `${WARM}
    const ends = times(2, () => system.go(idle(jobs)).done.catch(() => 'ended'))
    await system.close()
    console.log(...await Promise.all(ends))`
  expect(await outputOf(2, '', body)).toBe('ended ended\n1')
})

test('actors, pools, shards and the replacement of a lost thread do not start the spare thread', async () => {
  const body = `const { sharded } = await import('@troupe/ring')
    const first = await system.spawn(counter)
    await Promise.all(times(4, () => system.spawn(counter)))
    await (await system.spawn(pool(counter))).ask.add()
    await (await system.spawn(sharded(counter))).at('a').ask.add()
    first.tell.crash()
    await Promise.all(['threadLost', 'threadReplaced'].map(name => new Promise(done => system.on(name, done))))
    await first.ask.add()
    console.log(workers.length, ...await system.goAll(times(2, () => meet(gate, 2))))`
  expect(await outputOf(2, '', body)).toBe('2 true true\n3')
})
