// Resources in simulations and probes: when they open and close, and what a test can put in their place.
import { behavior, type Events, goroutine, node, offload, resource, SystemClosed, thread } from '@troupe/actors'
import type { Resource, ResourceDefinition } from '@troupe/actors'
import { probe, simulate, simulateNodes, type Simulation, stubResource } from '@troupe/actors/testing'
import { beforeEach, expect, test } from 'vitest'
import { counter } from './fixtures/upgrade/counter-1.ts'

const history: string[] = []
let opened = 0
beforeEach(() => void (history.length = opened = 0))

const db = resource<string>('db', { open: () => 'the real one' })
const other = resource<string>('other', { open: () => 'another real one' })
const user = behavior(import.meta, {
  name: 'user',
  state: () => ({ savesOnStop: false }),
  async stopping(ctx, why) {
    if (why !== 'moved' && ctx.state.savesOnStop) history.push(`saved with ${await db.of(ctx)}`)
  },
  handlers: {
    use: (ctx): Promise<string> => db.of(ctx),
    saveOnStop: ctx => void (ctx.state.savesOnStop = true),
  },
  supervision: { onFault: 'resume' },
})

/** Stubs a resource with one that takes 10 ms to open and to close, and numbers its values. */
function track(sim: Simulation, what: Resource<string>, more: Partial<ResourceDefinition<string>> = {}): void {
  stubResource(sim, what, {
    open: () => sim.sleep(10).then(() => `${what.name} ${++opened}`),
    close: value => sim.sleep(10).then(() => history.push(`closed ${value}`)),
    ...more,
  })
}
const on = (sim: Simulation, n: number) => sim.spawn(user, undefined, { on: thread(n) })
function logOf(sim: Simulation): Events['log'][] {
  const lines: Events['log'][] = []
  sim.on('log', line => lines.push(line))
  return lines
}

test('each thread opens it once, on first use, and a moved actor gets that of its new thread', async () => {
  await simulate(1, async sim => {
    track(sim, db)
    const [a, b, c] = [await on(sim, 1), await on(sim, 1), await on(sim, 2)]
    expect(opened).toBe(0)
    expect(await Promise.all([a.ask.use(), b.ask.use()])).toEqual(['db 1', 'db 1'])
    expect(await c.ask.use()).toBe('db 2')
    await a.move(thread(2))
    expect(await a.ask.use()).toBe('db 2')
    const use = goroutine(import.meta, 'use', ctx => db.of(ctx))
    expect(await sim.go(use(), { on: thread(1) }).done).toBe('db 1')
    expect(await db.of(sim)).toBe('db 3')
  })
  expect(history.toSorted()).toEqual(['closed db 1', 'closed db 2', 'closed db 3'])
})

test('callers share a failed opening, and the next one tries again', async () => {
  await simulate(1, async sim => {
    track(sim, db, {
      open: () => sim.sleep(50).then(() => (++opened === 1 ? Promise.reject(new Error('down')) : 'up')),
    })
    const [a, b] = [await on(sim, 1), await on(sim, 1)]
    await Promise.all([a, b].map(ref => expect(ref.ask.use()).rejects.toThrow('down')))
    expect([await a.ask.use(), opened]).toEqual(['up', 2])
  })
  expect(history).toEqual(['closed up'])
})

test.each([0, 2])(
  'with %i threads, it closes after the stopping hooks, which may be the first to use it',
  async threads => {
    await simulate(
      1,
      async sim => {
        track(sim, db)
        await (await sim.spawn(user)).ask.saveOnStop()
        await sim.close()
        expect(history).toEqual(['saved with db 1', 'closed db 1'])
        await expect(db.of(sim)).rejects.toThrow(SystemClosed)
      },
      { threads },
    )
  },
)

test('one that uses another closes first', async () => {
  await simulate(1, async sim => {
    track(sim, other)
    track(sim, db, { open: async scope => `db on ${await other.of(scope)}` })
    await (await on(sim, 1)).ask.use()
  })
  expect(history).toEqual(['closed db on other 1', 'closed other 1'])
})

test('one that is still opening gets a signal, and is closed if it opens', async () => {
  await simulate(1, async sim => {
    track(sim, db, { open: ({ signal }) => sim.sleep(300).then(() => `aborted: ${signal.aborted}`) })
    void db.of(sim)
  })
  expect(history).toEqual(['closed aborted: true'])
})

test.each([
  [{ deadline: 2_000 }, 2_000],
  [{}, 10_000],
])('one that hangs is reported, and holds up neither the others nor close(%o)', async (options, limitMs) => {
  await simulate(1, async sim => {
    const lines = logOf(sim)
    track(sim, other)
    track(sim, db, { open: scope => other.of(scope), close: () => new Promise(() => {}) })
    await (await on(sim, 1)).ask.use()
    const startedAt = sim.now()
    await sim.close(options)
    // Each round trip of the close's earlier stages takes some simulated ms.
    expect(sim.now() - startedAt).toBeGreaterThan(limitMs - 100)
    expect(sim.now() - startedAt).toBeLessThan(limitMs + 250)
    expect(history).toEqual(['closed other 1'])
    expect(lines).toMatchObject([{ actor: 'resource db', level: 'error', text: expect.stringContaining('left open') }])
  })
})

test('a close that throws is reported, and a disposable value needs no close', async () => {
  await simulate(1, async sim => {
    const lines = logOf(sim)
    const file = resource('file', { open: () => ({ [Symbol.dispose]: () => void history.push('disposed') }) })
    track(sim, db, { close: () => Promise.reject(new Error('busy')) })
    await Promise.all([file.of(sim), db.of(sim)])
    await sim.close()
    expect([history, lines]).toMatchObject([['disposed'], [{ actor: 'resource db', data: { message: 'busy' } }]])
  })
})

test('the replacement of a lost thread opens its own', async () => {
  await simulate(1, async sim => {
    track(sim, db)
    const ref = await on(sim, 1)
    await ref.ask.use()
    sim.loseThread(1)
    await sim.sleep(1_000)
    expect(await ref.ask.use()).toBe('db 2')
  })
  expect(history).toEqual(['closed db 2'])
})

test('a thread that an upgrade replaces closes its own', async () => {
  await simulate(1, async sim => {
    track(sim, db)
    await sim.spawn(counter, 0)
    const ref = await on(sim, 1)
    await ref.ask.use()
    await sim.upgrade(new URL('./fixtures/upgrade/counter-2.ts', import.meta.url))
    await sim.sleep(1_000)
    expect([history, await ref.ask.use()]).toEqual([['closed db 1'], 'db 2'])
  })
})

test('a node that leaves closes its own, and its actors go on with those of another node', async () => {
  await simulateNodes(1, async cluster => {
    track(cluster.system('b'), db)
    const ref = await cluster.system('b').spawn(user, undefined, { on: node('a') })
    await ref.ask.use()
    await cluster.leave('a')
    expect([history, await ref.ask.use()]).toEqual([['closed db 1'], 'db 2'])
  })
})

const query = offload(import.meta, 'query', () => Promise.resolve().then(() => db.of()))

test('a stub applies to offloaded functions, to nodes that join later, and to its own test only', async () => {
  await simulateNodes(1, async cluster => {
    stubResource(cluster, db, { open: () => 'a stub' })
    const joined = await cluster.join('d')
    expect([await (await joined.spawn(user)).ask.use(), await joined.run(query)]).toEqual(['a stub', 'a stub'])
  })
  const probed = probe(user)
  stubResource(probed, db, { open: () => 'for the probe' })
  expect(await probed.ask.use()).toBe('for the probe')
  expect(await probe(user).ask.use()).toBe('the real one')
})

test('a stub applies to the started hook of a probe', async () => {
  const loader = behavior(import.meta, {
    name: 'loader',
    state: () => '',
    started: async ctx => void (ctx.state = await db.of(ctx)),
    handlers: { loaded: ctx => ctx.state },
  })
  const probed = probe(loader)
  stubResource(probed, db, { open: () => 'a stub' })
  expect(await probed.ask.loaded()).toBe('a stub')
})

test('a simulation names a resource that waits for the real world', async () => {
  const real = resource('real', { open: () => new Promise(() => {}) })
  await expect(simulate(1, sim => real.of(sim))).rejects.toThrow("the resource 'real'")
})

test('mistakes are refused', () => {
  expect(() => db.of()).toThrow('pass ctx or the system')
  expect(() => resource('db', {} as never)).toThrow('pass { open }')
  expect(() => resource('db', { open() {}, end() {} } as never)).toThrow("'end'")
  expect(() => stubResource({} as never, db, { open: () => '' })).toThrow('must be a simulation')
})
