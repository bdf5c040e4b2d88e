// Compares a process before Troupe is imported, while a plain system runs, and after its close. Each difference here has
// its line in src/system/README.md.
import { expect, test } from 'vitest'
import { defining, project, runIn } from '../loading/project.ts'

const SNAPSHOT = `import { hasSubscribers } from 'node:diagnostics_channel'
  import Module from 'node:module'
  import timers from 'node:timers'
  const { stdout, stderr, env } = process
  const holders = { globalThis, process, env, stdout, stderr, console, Module, extensions: Module._extensions, timers, Error, Date, Symbol, Promise }
  for (const { name, prototype } of [Object, Array, Function, Promise, Error]) holders[name + '.prototype'] = prototype
  const CHANNELS = ['tracing:module.require:start', 'tracing:module.import:start', 'tracing:net.server.listen:asyncEnd']

  function snapshot() {
    const facts = new Map([['max listeners', process.getMaxListeners()]])
    for (const [name, holder] of Object.entries(holders))
      for (const key of Reflect.ownKeys(holder)) {
        // Node.js turns a lazy global into a value at its first use. Listeners are compared below.
        if (key === '_eventsCount' || key === '_maxListeners') continue
        const { value, get } = Object.getOwnPropertyDescriptor(holder, key)
        facts.set(name + '.' + String(key), holder === globalThis && !/Storage$/.test(String(key)) ? holder[key] : (get ?? value))
      }
    for (const event of process.eventNames()) facts.set('listener of ' + String(event), process.listenerCount(event))
    for (const name of CHANNELS) facts.set('subscriber of ' + name, hasSubscribers(name))
    return facts
  }
  /** Unlike the list of active resources, a report also has the handles that are not ref'd. */
  function handles() {
    const { libuv, workers } = process.report.getReport()
    const open = libuv.filter(({ type }) => type !== 'timer').map(({ type }) => type)
    return [...open, ...workers.map(() => 'worker'), ...process.getActiveResourcesInfo()].sort()
  }
  snapshot() // loads the lazy globals, which add others
  const before = snapshot()
  export function changes() {
    const now = snapshot()
    return [...new Set([...before.keys(), ...now.keys()])].filter(key => !Object.is(before.get(key), now.get(key))).sort()
  }
  export const settledHandles = () => new Promise(done => process.once('beforeExit', () => done(handles()) ?? setImmediate(() => {})))`

test('a plain system adds only its listeners to the process, and its close leaves nothing', async () => {
  const cwd = project({
    'snapshot.js': SNAPSHOT,
    'cart.js': `TROUPE\n${defining('cart', '1')}\nexport const job = offload(import.meta, 'job', () => 1)`,
    'main.js': `import { changes, settledHandles } from './snapshot.js'
      const handlesBefore = await settledHandles()
      const [{ createSystem }, { cart, job }] = [await import('@troupe/actors'), await import('./cart.js')]
      const imported = changes()
      const system = await createSystem()
      await Promise.all([system.run(job), (await system.spawn(cart)).ask.get()])
      const running = changes()
      await system.close()
      console.log(JSON.stringify({ imported, running, closed: changes(), handlesBefore, handles: await settledHandles() }))`,
  })
  const { handlesBefore, ...found } = JSON.parse((await runIn(cwd, 'main.js')).stdout)
  expect(found).toEqual({
    imported: [],
    running: [
      'listener of exit',
      'listener of unhandledRejection',
      'listener of worker',
      'max listeners',
      'subscriber of tracing:module.import:start',
      'subscriber of tracing:module.require:start',
    ],
    closed: [],
    handles: handlesBefore,
  })
})
