// Work that ends its process is set aside, and the innocent work beside it is not.
import { behavior, refusal } from '@troupe/actors'
import { persistent, remind } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { sharded, singleton } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { storeOf } from '../../packages/actors/test/fixtures/store-access.ts'
import { deployed, done } from './scripted.ts'
import { inWorld, type World } from './simulated.ts'

const MINUTE = 60_000

/** Starts the process again whenever `die` has ended it. */
class Supervisor {
  isMended = false
  readonly #world: World
  readonly #open: (sim: Simulation) => Promise<unknown>
  #isDead = false

  constructor(world: World, open: (sim: Simulation) => Promise<unknown> = async () => {}) {
    this.#world = world
    this.#open = open
  }

  die(): void {
    if (this.isMended) return
    this.#isDead = true
    this.#world.sim.crash()
  }

  /** Takes three seconds, or ends the process after one. */
  async work(name: string): Promise<void> {
    const { sim } = this.#world
    await sim.sleep(name === 'poison' ? 1_000 : 3_000)
    if (sim !== this.#world.sim) return
    if (name === 'poison') this.die()
    if (!this.#isDead) done.push(name)
  }

  /** Returns the number of crashes within `ms`. */
  async watch(ms: number): Promise<number> {
    const world = this.#world
    let crashes = 0
    for (let left = ms; left > 0; left -= 2_000) {
      await world.sleep(2_000)
      if (!this.#isDead) continue
      this.#isDead = false
      crashes++
      await world.restart()
      await this.#open(world.sim)
    }
    return crashes
  }
}

describe('a run', () => {
  test.each(['step', 'code'])('whose %s ends the process gets stuck alone, and a resume risks one crash', where =>
    inWorld(async world => {
      const supervisor = new Supervisor(world)
      deployed.job = async ctx => {
        if (where === 'code' && ctx.key === 'poison') await ctx.sleep(2_000).then(() => supervisor.die())
        await ctx.step('work', () => supervisor.work(ctx.key))
      }
      for (const key of ['poison', 'a', 'b', 'c']) await world.run(key).ask.start()
      expect(await supervisor.watch(3 * MINUTE)).toBeLessThan(15)
      expect(done.toSorted()).toEqual(['a', 'b', 'c'])
      expect((await world.run('poison').ask.status()).why).toContain('has ended with its process 10 times in a row')
      world.run('poison').tell.resume()
      expect(await supervisor.watch(MINUTE)).toBe(1)
      supervisor.isMended = true
      await world.run('poison').ask.resume()
      await world.run('poison').ask.result()
    }),
  )

  test('that is cancelled after many crashes is undone without another one', () =>
    inWorld(async world => {
      const supervisor = new Supervisor(world)
      deployed.job = ctx => ctx.step('work', () => supervisor.work('poison'), { undo: () => done.push('undo') })
      await world.run().ask.start()
      await supervisor.watch(2 * MINUTE)
      await world.run().ask.cancel()
      expect([await supervisor.watch(10_000), done]).toEqual([0, ['undo']])
    }))

  test('keeps the rejections of its branches from the process, and logs those that are bugs', () =>
    inWorld(async ({ sim, run, logs }) => {
      const strays: unknown[] = []
      sim.on('unhandledRejection', ({ error }) => strays.push(error))
      deployed.job = async ctx => {
        for (const error of [refusal('no')(), new Error('bug')]) void ctx.sleep(10).then(() => Promise.reject(error))
        await ctx.sleep(1_000)
      }
      await run().ask.run()
      expect([strays, logs]).toEqual([[], ['a branch that is not awaited yet has thrown Error: bug']])
    }))

  test('keeps them from the process while a retry compares the code with the old journal', () =>
    inWorld(async ({ sim, run }) => {
      const strays: unknown[] = []
      sim.on('unhandledRejection', ({ error }) => strays.push(error))
      deployed.job = async ctx => {
        void ctx.sleep(10).then(() => Promise.reject(new Error('bug')))
        await ctx.sleep(1_000)
        return await ctx.step('last', () => (done.push('last') === 1 ? Promise.reject(refusal('no')()) : 'mended'))
      }
      await expect(run().ask.run()).rejects.toMatchObject({ code: 'no' })
      await run().ask.retry()
      expect([await run().ask.result(), strays]).toEqual(['mended', []])
    }))
})

describe('a persistent actor', () => {
  let supervisor: Supervisor
  let hook: (key: string | undefined) => Promise<void> | undefined
  const worker = persistent(
    behavior(import.meta, {
      name: 'worker',
      state: () => ({}),
      started: ctx => hook(ctx.key),
      handlers: {
        send(ctx, names: string[]) {
          for (const name of names) ctx.self.tell.work(name)
        },
        plan: (ctx, name: string, ms: number) => remind(ctx, 'work', { in: ms }, name),
        work: (_ctx, name: string) => supervisor.work(name),
        ping: () => 'pong',
      },
    }),
  )
  const open = (sim: Simulation) =>
    sim
      .on('fault', () => {})
      .on('deadLetter', () => {})
      .spawn(sharded(worker, { shards: 2 }))
  const failing = async ({ sim }: World) => (await storeOf(sim).messages({ failing: true, limit: 9 })).items
  const retry = async (world: World): Promise<unknown> => storeOf(world.sim).retry((await failing(world))[0]!, 0)
  function prepare(world: World): ReturnType<typeof open> {
    supervisor = new Supervisor(world, open)
    hook = () => undefined
    return open(world.sim)
  }

  test.each(['tell', 'reminder'])('has the one %s set aside that ends the process, and tried ever more rarely', kind =>
    inWorld(async world => {
      const workers = await prepare(world)
      await workers.at('other').ask.send(['x', 'y', 'z'])
      if (kind === 'reminder') await workers.at('a').ask.plan('poison', 1_000)
      await workers.at('a').ask.send(kind === 'tell' ? ['1', 'poison', '2', '3'] : ['1', '2', '3'])
      expect(await supervisor.watch(3 * MINUTE)).toBe(6)
      expect([done.filter(name => name < 'a').join(''), done.filter(name => name > 'a').join('')]).toEqual([
        kind === 'tell' ? '1' : '123',
        'xyz',
      ])
      expect(await failing(world)).toMatchObject([
        { key: 'a', kind, error: expect.stringContaining('ending its process') },
      ])
      expect(world.logs).toEqual([expect.stringContaining('is set aside until')])
      expect(await supervisor.watch(22 * MINUTE)).toBe(1)
      supervisor.isMended = true
      await retry(world)
      await world.sleep(10_000)
      const last = kind === 'tell' ? ['poison', '2', '3'] : ['poison']
      expect([done.slice(-last.length), await failing(world)]).toEqual([last, []])
      const record = await storeOf(world.sim).send({ kind: 'receipt', group: 'worker', key: 'a', name: '!crashes' })
      expect(record).toMatchObject({ value: null })
    }),
  )

  test('whose started hook ends the process is set aside with its messages, until a retry', () =>
    inWorld(async world => {
      const workers = await prepare(world)
      for (const key of ['poison', 'sound']) await workers.at(key).ask.plan(`due at ${key}`, 3 * MINUTE)
      hook = key => supervisor.work(key!)
      expect(await supervisor.watch(5 * MINUTE)).toBe(6)
      expect(done).toContain('due at sound')
      expect(await failing(world)).toMatchObject([{ key: 'poison', error: expect.stringContaining('started hook') }])
      await expect((await open(world.sim)).at('poison').ask.ping()).rejects.toMatchObject({ code: 'set-aside' })
      await retry(world)
      expect(await supervisor.watch(MINUTE)).toBe(1)
      supervisor.isMended = true
      await retry(world)
      await world.sleep(15_000)
      expect([done.at(-1), await failing(world)]).toEqual(['due at poison', []])
    }))

  test('that is a singleton is set aside without any message', () =>
    inWorld(async world => {
      const openSingleton = (sim: Simulation) => sim.on('fault', () => {}).spawn(singleton(worker))
      supervisor = new Supervisor(world, openSingleton)
      hook = () => supervisor.work('poison')
      await openSingleton(world.sim)
      expect(await supervisor.watch(MINUTE)).toBe(5)
    }))

  test('pays for the count with one commit, and only after a crash', () =>
    inWorld(async world => {
      const commitsFor = async (meanwhile: () => Promise<unknown>): Promise<number> => {
        await (await prepare(world)).at('a').ask.plan('sound', 3 * MINUTE)
        const before = world.sim.store.commits
        await meanwhile()
        await world.sleep(4 * MINUTE)
        return world.sim.store.commits - before
      }
      expect(await commitsFor(async () => {})).toBe(1)
      const downtime = async (): Promise<unknown> => {
        world.sim.crash()
        await world.sleep(4 * MINUTE)
        return await world.restart().then(() => open(world.sim))
      }
      expect(await commitsFor(downtime)).toBe(2)
    }))
})
