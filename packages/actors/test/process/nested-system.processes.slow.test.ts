// A system cannot start on one of Troupe's threads. A call gets an error there, and a program's top level halts.
import { expect, test } from 'vitest'
import { defining, project, runIn } from '../loading/project.ts'

/** Each thread also runs `main`, which reaches its `createSystem` while a call is open. */
const program = (body: string): string =>
  project({
    'main.js': `TROUPE\nimport { resource } from '@troupe/actors'
      import { setTimeout as sleep } from 'node:timers/promises'
      import { isMainThread } from 'node:worker_threads'
      const called = Promise.withResolvers()
      const shared = sharedSystem(import.meta, {}, () => {})
      const now = () => createSystem().catch(error => error.message)
      const later = () => (called.resolve(), sleep(1).then(now))
      const library = resource('library', { open: later })
      export const job = offload(import.meta, 'job', later)
      export const opener = offload(import.meta, 'opener', () => library.of())
      export const task = goroutine(import.meta, 'task', later)
      export const nested = behavior(import.meta, {
        name: 'nested',
        state: () => 0,
        handlers: { now, later, shared: () => shared().catch(error => error.message) },
      })
      async function main() {
        if (!isMainThread) await called.promise
        const system = await createSystem({ threads: 1, askDeadline: 60_000, blockedAfter: 0 })
        const ref = await system.spawn(nested)
        ${body}
        process.exit()
      }
      main().catch(console.error)`,
  })
const REFUSAL = expect.stringContaining('a handler, a goroutine or an offloaded function cannot create a system')

test('createSystem rejects in handlers, goroutines, offloaded functions and resources', async () => {
  const cwd = program(`const calls = [ref.ask.now(), ref.ask.later(), system.go(task()).done, system.run(job)]
    for (const call of calls) console.log(await call)
    console.log(await system.run(opener))
    console.log(await ref.ask.shared())`)
  const { stdout, stderr } = await runIn(cwd, 'main.js')
  expect(stderr).toBe('')
  expect(stdout.split('\n')).toEqual([...Array(5).fill(REFUSAL), expect.stringContaining('only on the main thread')])
})

test('the promise of a system that a library has created at its top level rejects in a call', async () => {
  const cwd = project({
    'library.js': `TROUPE
      const created = createSystem({ threads: 0 })
      const derived = created.then(system => system.channel())
      export const use = () => Promise.all([created, derived].map(async promise => {
        try { await promise } catch (error) { return error.message }
      }))`,
    'main.js': `TROUPE\nimport { use } from './library.js'
      export const job = offload(import.meta, 'job', use)
      ${defining('user', 'use()')}
      const system = await createSystem({ threads: 1, askDeadline: 60_000, blockedAfter: 0 })
      console.log(JSON.stringify([...await system.run(job), ...await (await system.spawn(user)).ask.get()]))
      process.exit()`,
  })
  expect(JSON.parse((await runIn(cwd, 'main.js')).stdout)).toEqual(Array(4).fill(REFUSAL))
})

test('where async context is costly, as on Node.js 22, a handler that has awaited gets a warning instead', async () => {
  const cwd = program(`console.log(await ref.ask.now())
    console.log(await system.run(job))
    ref.tell.later()
    console.log((await new Promise(done => system.on('log', done))).text)`)
  const { stdout, stderr } = await runIn(cwd, '--no-async-context-frame', 'main.js')
  expect([stdout.split('\n'), stderr]).toEqual([[REFUSAL, REFUSAL, REFUSAL], ''])
})
