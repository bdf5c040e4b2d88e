// What users do to a queue while it runs: priorities, pauses, other numbers, and pauses that steps name.
import { keysOf, queueOf, RetryAfter, workflow } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { storeOf } from '../../packages/actors/test/fixtures/store-access.ts'
import { act, deployed, done, isStuck, job, part } from './scripted.ts'
import { Gauge, inWorld } from './simulated.ts'

const mail = workflow(import.meta, {
  name: 'mail',
  run: (ctx, _priority: number) => ctx.step('send', () => done.push(ctx.key)),
  limit: priority => ({ concurrency: 1, priority }),
})
const guest = workflow(import.meta, {
  name: 'guest',
  limit: { name: 'shared', group: 'job', concurrency: 1 },
  run: async () => {},
})

test('a pause outlasts a crash, and then the highest priority is first', () =>
  inWorld(async world => {
    const spawn = () => world.sim.spawn(sharded(mail, { shards: 1 }))
    let mails = await spawn()
    await queueOf(mails).pause()
    expect(world.logs).toEqual([expect.stringContaining("no run or step has used the limit 'mail'")])
    for (const [key, priority] of Object.entries({ d: -1, b: 0, a: 5, c: 0 })) await mails.at(key).ask.start(priority)
    await expect(mails.at('e').ask.start(0.5)).rejects.toThrow('priority is 0.5')
    await world.crash(100_000)
    mails = await spawn()
    expect(await queueOf(mails).status()).toMatchObject({ active: 0, waiting: 4, concurrency: 1, isPaused: true })
    expect(await Array.fromAsync(keysOf(mails, { status: '~paused' }))).toHaveLength(1)
    await queueOf(mails).resume()
    await mails.at('d').ask.result()
    expect(done).toEqual(['a', 'b', 'c', 'd'])
  }))

test.for(['job', 'work'])("setLimit goes before the code's limit '%s' until it is taken back", name =>
  inWorld(async world => {
    const gauge = new Gauge()
    const limit = { concurrency: 1 }
    deployed.limit = name === 'job' ? limit : undefined
    deployed.job = ctx => ctx.step('work', () => gauge.measure(world, 5_000), name === 'job' ? {} : { limit })
    const queue = queueOf(world.jobs, name)
    await world.run().ask.start()
    await world.sleep(100)
    await queue.setLimit({ concurrency: 3, rate: { count: 1, per: 1_000 } })
    for (const key of 'bcde') await world.run(key).ask.start()
    await world.sleep(3_000)
    expect([gauge.active, gauge.starts[2]! - gauge.starts[1]! >= 999, world.logs]).toEqual([3, true, []])
    const status = { name, active: 3, waiting: 2, concurrency: 1, isPaused: false, isOverridden: false }
    expect(await queue.setLimit(undefined)).toEqual(status)
    await world.sleep(5_000)
    expect(gauge.active).toBe(1)
  }),
)

test('queueOf finds the limit of a workflow, and refuses what is none', () =>
  inWorld(async ({ sim, jobs }) => {
    await queueOf(await sim.spawn(sharded(guest, { shards: 1 }))).pause()
    expect(await queueOf(jobs, 'shared').status()).toMatchObject({ isPaused: true })
    const parts = await sim.spawn(sharded(part, { shards: 2 }))
    await expect(queueOf(parts).pause()).rejects.toMatchObject({ code: 'no-limit' })
    await expect(queueOf(jobs).setLimit({ concurrency: 0 })).rejects.toThrow('concurrency is 0')
    expect(() => queueOf(job as never)).toThrow('not the group of a workflow')
    expect(() => queueOf(jobs, '')).toThrow('not empty')
  }))

test.for([true, false])('a step names its pause, and pausesQueue is %s', pausesQueue =>
  inWorld(async ({ run, sleep, jobs }) => {
    const call = (key: string): void => {
      if (done.push(key) === 1) throw new RetryAfter('5', { pausesQueue })
    }
    deployed.job = async ctx => {
      await Promise.all(['a', 'b'].map(key => ctx.step('call', () => call(key), { limit: { concurrency: 1 } })))
    }
    await run().ask.start()
    await sleep(4_900)
    expect(done).toEqual(pausesQueue ? ['a'] : ['a', 'b'])
    expect('heldUntil' in (await queueOf(jobs, 'call').status())).toBe(pausesQueue)
    await sleep(400)
    expect(done).toEqual(['a', 'b', 'a'])
  }),
)

test('jitter spreads the retries of steps that have failed together', () =>
  inWorld(async ({ run, reach, sim }) => {
    const fail = () => Promise.reject(new RetryAfter(null, { pausesQueue: true }))
    deployed.job = (ctx, jitter) =>
      Promise.all([1, 2, 3, 4].map(() => ctx.step('call', fail, { backoff: { first: 60_000, jitter } })))
    await run().ask.start(0.5)
    await sim.sleep(100)
    expect(new Set((await run().ask.status()).steps.map(({ until }) => Math.floor(until! / 100))).size).toBe(4)
    await run('b').ask.start(2)
    expect((await reach(isStuck, 'b')).why).toContain('jitter is 2')
  }))

test('children keep the order of their parent, and one that exists takes no second place', () =>
  inWorld(async ({ run, sim, sleep }) => {
    const mails = await sim.spawn(sharded(mail, { shards: 4 }))
    await mails.at('c').ask.run(0)
    const first = mails.at('a').ask.result()
    deployed.job = ctx => Promise.all(Array.from('abcdefgh', key => ctx.child(mail, 0, { key })))
    await Promise.all([run().with({ deadline: 700 }).ask.run(), first])
    await sleep(100)
    expect([done.join(''), await queueOf(mails).status()]).toMatchObject(['cabdefgh', { active: 0, waiting: 0 }])
  }))

test('a step that is named like its workflow has a limit of its own', () =>
  inWorld(async ({ run }) => {
    deployed.limit = { concurrency: 1 }
    deployed.job = ctx => ctx.step('job', () => 1, { limit: { concurrency: 1 } })
    await run().with({ deadline: 500 }).ask.run()
    expect(await run().ask.timeline()).toMatchObject([{ limit: 'step job' }])
  }))

test.for([
  [undefined, {}],
  [{ name: 'runs', concurrency: 1 }, {}],
  [{ concurrency: 1 }, { group: 'job' }],
] as const)('such a step keeps its name where no limit has it: %j %j', ([limit, more]) =>
  inWorld(async ({ sim }) => {
    const sync = workflow(import.meta, {
      name: 'sync',
      run: ctx => ctx.step('sync', () => 1, { limit: { concurrency: 1, ...more } }),
      ...(limit && { limit }),
    })
    const run = (await sim.spawn(sharded(sync, { shards: 1 }))).at('a')
    await run.ask.run()
    expect(await run.ask.timeline()).toMatchObject([{ limit: 'sync' }])
  }),
)

test.for(['run', 'step'])('a waiting %s is loaded ahead, and costs three commits', kind =>
  inWorld(async ({ sim, jobs, run, sleep }) => {
    const limit = { name: 'one', concurrency: 1 }
    const store = storeOf(sim)
    const work = (key: string): unknown => key === 'f' && sleep(5_000)
    deployed.limit = kind === 'run' ? limit : undefined
    deployed.job = ctx => (done.push(ctx.key), ctx.step('work', () => work(ctx.key), kind === 'run' ? {} : { limit }))
    await queueOf(jobs, 'one').pause()
    for (const key of 'abcdefg') await run(key).ask.start()
    await sleep(2_000)
    const epochOfLast = async () => (await store.peek({ group: 'job', key: 'g' }))!.epoch
    const [epoch, commits] = [await epochOfLast(), sim.store.commits]
    done.length = 0
    await queueOf(jobs, 'one').resume()
    await sleep(700)
    expect(await epochOfLast()).toBeGreaterThan(epoch)
    expect(done.toSorted().join('')).toBe(kind === 'run' ? 'abcdef' : 'abcdefg')
    // the first three steps come before the queue has a pace, and store their grant before they read their journal
    expect(sim.store.commits - commits).toBeLessThanOrEqual(6 * 3 + 3)
  }),
)

test('two limits with one name are reported once', () =>
  inWorld(async ({ run, logs }) => {
    deployed.job = async (ctx, numbers: number[]) => {
      for (const concurrency of numbers) await ctx.step('call', () => 1, { limit: { concurrency } })
    }
    await run('a').ask.run([3, 3, 3, 3, 3, 4, 5, 6])
    expect(logs).toEqual([])
    await run('b').ask.run([1, 2, 1, 2, 1, 2])
    expect(logs).toEqual([expect.stringContaining('alternate between {"concurrency":2} and {"concurrency":1}')])
  }))

test.for(['run', 'step'])('a %s keeps its permit when its limiter restarts, and passes it on at its end', kind =>
  inWorld(async world => {
    const gauge = new Gauge()
    const limit = { name: 'one', concurrency: 1 }
    deployed.limit = kind === 'run' ? limit : undefined
    deployed.job = ctx => ctx.step('work', () => gauge.measure(world, 500), kind === 'run' ? {} : { limit })
    await world.run('a').ask.start()
    await world.sleep(100)
    await world.run('~limit/one').stop()
    await world.run('b').with({ deadline: 1_200 }).ask.run()
    expect(gauge.peak).toBe(1)
  }),
)

test('a queued run keeps a long input and its signals, and an idle limiter ends without a fault', () =>
  inWorld(async ({ run, jobs, sim, sleep }) => {
    sim.on('fault', () => done.push('fault'))
    deployed.limit = { concurrency: 1 }
    deployed.job = async (ctx, text: string) => act(ctx, `${text.length} ${String(await ctx.receive('go'))}`)
    await queueOf(jobs).pause()
    await run().ask.start('x'.repeat(600))
    await run().ask.signal('go', 'early')
    await sleep(2_000)
    await queueOf(jobs).resume()
    await sleep(62_000)
    await sim.close()
    expect(done).toEqual(['600 early'])
  }))
