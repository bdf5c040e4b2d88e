// The `exit` listeners that code adds on worker threads.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { defining, project, runIn } from '../loading/project.ts'

const WORK = `TROUPE\nimport { createServer } from 'node:net'
  const listen = () => void process.on('exit', code => console.log('exit', code))
  export const job = offload(import.meta, 'job', listen)
  export const serve = offload(import.meta, 'serve', (port, ticks) => new Promise(done => {
    listen()
    setInterval(() => ticks[0]++, 1)
    const server = createServer().listen(0, '127.0.0.1', () => done(server.address().port))
  }))
  export const forget = offload(import.meta, 'forget', () => void process.on('exit', listen).off('exit', listen))
  ${defining('cart', 'listen()')}`
const NEXT = `TROUPE\n${defining('cart', '0').replace('state:', 'version: 2, upgrade: state => state, state:')}`

function run(main: string, ...flags: string[]): ReturnType<typeof runIn> {
  const imports = `TROUPE\nimport { cart, forget, job, serve } from './work.js'`
  return runIn(project({ 'work.js': WORK, 'next.js': NEXT, 'main.js': `${imports}\n${main}` }), ...flags, 'main.js')
}

test.each([
  ['close()', 'await system.close()', 'process.exitCode = 3'],
  ['upgrade()', `await system.upgrade(new URL('next.js', import.meta.url))`, 'process.exit(3)'],
])('after %s, exit listeners of threads run once, when the process exits', async (_, end, exit) => {
  const main = `const system = await createSystem({ threads: 1, blockedAfter: 0 })
    await Promise.all([system.run(job), (await system.spawn(cart)).ask.get()])
    ${end}
    console.log('last line')
    process.on('exit', () => (process.exitCode = 0))
    ${exit}`
  expect(await run(main)).toEqual({ stdout: 'last line\nexit 3\nexit 3', stderr: '' })
})

test('close() ends the timers, ports and servers of a thread that has exit listeners', async () => {
  const main = `const system = await createSystem({ threads: 0 })
    const [{ port1, port2 }, ticks] = [new MessageChannel(), new Int32Array(new SharedArrayBuffer(4))]
    port1.on('message', () => {})
    const port = await system.run(serve, port2, ticks)
    await system.close()
    ticks[0] = 0
    const server = (await import('node:net')).createServer().listen(port, '127.0.0.1', () => server.close())
    setTimeout(() => console.log('ticks', ticks[0]), 50)`
  expect(await run(main)).toEqual({ stdout: 'ticks 0\nexit 0', stderr: '' })
})

test('close() keeps only threads with exit listeners, and warns beyond 16 of them', async () => {
  const main = `for (const work of [...Array(17).fill(job), forget]) {
      const system = await createSystem({ threads: 0, blockedAfter: 0 })
      await system.run(work)
      await system.close()
    }`
  const twoCores = `import os from 'node:os'; import module from 'node:module'; os.availableParallelism = () => 2; module.syncBuiltinESMExports()`
  const { stdout, stderr } = await run(main, '--import', `data:text/javascript,${twoCores}`)
  expect(stdout.split('\n')).toEqual(Array.from({ length: 16 }, () => 'exit 0'))
  expect(stderr).toContain("more than 16 ended threads have 'exit' listeners")
})

// A module that each thread imports, and that saves its own copy of the data.
const saving = (add: string): string => `TROUPE\nimport { writeFileSync } from 'node:fs'
  export const data = []
  export const save = () => process.${add}('exit', () => writeFileSync('saved', data.join()))
  export const job = offload(import.meta, 'job', () => void save())
  ${defining('cart', 'void save()')}`

test.each([
  ['on', 'await system.close()'],
  ['on', 'process.exit()'],
  ['prependListener', 'await system.close()'],
])("the main thread's listener (%s) saves last, after %s", async (add, end) => {
  const main = `TROUPE\nimport { cart, data, job, save } from './work.js'
    ${add === 'on' ? 'save()' : ''}
    const system = await createSystem({ threads: 1, blockedAfter: 0 })
    await Promise.all([system.run(job), (await system.spawn(cart)).ask.get()])
    ${add === 'on' ? '' : 'save()'}
    data.push('kept')
    ${end}`
  const folder = project({ 'work.js': saving(add), 'main.js': main })
  await runIn(folder, 'main.js')
  expect(readFileSync(join(folder, 'saved'), 'utf8')).toBe('kept')
})

test('a worker that is too busy to call its exit listeners before the main thread does not call them later', async () => {
  const main = `TROUPE
    const gate = new Int32Array(new SharedArrayBuffer(4))
    export const block = offload(import.meta, 'block', gate => {
      process.on('exit', () => console.log('too late'))
      Atomics.store(gate, 0, 1)
      Atomics.notify(gate, 0)
      Atomics.wait(gate, 0, 1)
    })
    const system = await createSystem({ threads: 0 })
    system.run(block, gate)
    await Atomics.waitAsync(gate, 0, 0).value
    process.on('exit', () => {
      Atomics.store(gate, 0, 2)
      Atomics.notify(gate, 0)
      Atomics.wait(gate, 0, 2, 300)
    })
    process.exit()`
  const { stdout, stderr } = await runIn(project({ 'main.js': main }), 'main.js')
  expect([stdout, stderr]).toEqual(['', expect.stringContaining('before a busy worker thread has finished')])
})

const HOLDER = `TROUPE
  import { createSocket } from 'node:dgram'
  import { once } from 'node:events'
  import { createServer } from 'node:net'
  import { DatabaseSync } from 'node:sqlite'
  import { Worker } from 'node:worker_threads'
  const databases = []
  const lock = file => {
    const database = new DatabaseSync(file)
    database.exec('pragma locking_mode = exclusive; create table if not exists t (n); insert into t values (1)')
    return database
  }
  const bind = handle => once(handle.unref(), 'listening').then(() => handle.address().port)
  export const takers = {
    udp: (port = 0) => bind(createSocket('udp4').bind(port, '127.0.0.1')),
    tcp: (port = 0) => bind(createServer().listen(port, '127.0.0.1')),
    moduleLock: (file = 'module.db') => databases.push(lock(file)) && file,
  }
  export async function hold(ticks) {
    process.on('exit', () => console.log('listener'))
    const tick = 'setInterval(ticks => ticks[0]++, 1, require("node:worker_threads").workerData)'
    await once(new Worker(tick, { eval: true, workerData: ticks }), 'online')
    return { udp: await takers.udp(), tcp: await takers.tcp(), moduleLock: takers.moduleLock() }
  }
  export const job = offload(import.meta, 'job', hold)
  export const holder = behavior(import.meta, { name: 'holder', state: () => 0, handlers: { hold: (_, ticks) => hold(ticks) } })`

describe.each([
  ['a host thread', '(await system.spawn(holder)).ask.hold(shared(ticks))'],
  ['a pool thread', 'system.run(job, ticks)'],
])('after close(), %s', (_, call) => {
  test.each([
    [undefined, 'held: moduleLock\nlistener'],
    ['at-thread-end', 'listener\nheld: nothing'],
    ['never', 'held: nothing'],
  ])('with exitListeners: %s has freed its sockets and workers', async (exitListeners, expected) => {
    const main = `TROUPE\nimport { shared } from '@troupe/actors'
      import { setTimeout as sleep } from 'node:timers/promises'
      import { holder, job, takers } from './work.js'
      const system = await createSystem(${JSON.stringify({ threads: 1, blockedAfter: 0, askDeadline: 60_000, exitListeners })})
      const ticks = new Int32Array(new SharedArrayBuffer(4))
      const taken = await ${call}
      await system.close()
      const held = []
      for (const [name, take] of Object.entries(takers)) try { await take(taken[name]) } catch { held.push(name) }
      await sleep(50)
      ticks[0] = 0
      await sleep(100)
      if (ticks[0] > 0) held.push('worker')
      console.log('held:', held.join() || 'nothing')`
    expect(await runIn(project({ 'work.js': HOLDER, 'main.js': main }), 'main.js')).toEqual({
      stdout: expected,
      stderr: '',
    })
  })
})

test("a thread that is kept for its exit listeners frees its actors' states", async () => {
  const main = `TROUPE
    import { getHeapStatistics } from 'node:v8'
    const listen = () => void process.on('exit', () => console.log(getHeapStatistics().used_heap_size < 60e6))
    export const large = behavior(import.meta, { name: 'large', state: () => new Array(1e7).fill(0.5), handlers: { listen } })
    const system = await createSystem({ threads: 1, blockedAfter: 0 })
    await (await system.spawn(large)).ask.listen()
    await system.close()`
  expect(await runIn(project({ 'main.js': main }), 'main.js')).toEqual({ stdout: 'true', stderr: '' })
})
