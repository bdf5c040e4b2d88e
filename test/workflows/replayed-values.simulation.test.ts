// `Date`, `Math.random` and `randomUUID` repeat their values in code that runs again, and in no other code.
import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { behavior } from '@troupe/actors'
import { crashTest, simulate } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { type Ctx, deployed, isStuck, job, reset } from './scripted.ts'
import { inWorld } from './simulated.ts'

const RealDate = Date
const UUID = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/
const draw = () => ({
  ids: [randomUUID(), crypto.randomUUID()],
  number: Math.random(),
  times: [Date.now(), +new Date()],
})
type Drawn = ReturnType<typeof draw>
const distinct = (values: readonly unknown[]): number => new Set(values.map(value => JSON.stringify(value))).size

test('a workflow draws distinct random values at each point of its code, and the same ones after waits, a crash and a retry', () =>
  inWorld(async world => {
    const seen = new Map<string, Drawn[]>()
    const note = (place: string): void => void seen.set(place, [...(seen.get(place) ?? []), draw()])
    let isDown = true
    deployed.job = async ctx => {
      note(`${ctx.key} top`)
      const branch = async (n: number): Promise<void> => {
        await ctx.step('hold', () => world.sleep(100 * n), { undo() {} })
        note(`${ctx.key} held ${n}`)
        await ctx.sleep(5_000)
        note(`${ctx.key} slept ${n}`)
      }
      await Promise.all([1, 2, 3].map(branch))
      await ctx.receive('go')
      await ctx.step('pay', () => isDown && Promise.reject(new Error('down')), { attempts: 1 })
    }
    const keys = ['a', 'b']
    for (const key of keys) await world.run(key).ask.start()
    await world.sleep(10_000)
    await world.crash(60_000)
    for (const key of keys) await world.run(key).ask.signal('go', 1)
    for (const key of keys) await expect(world.run(key).ask.result()).rejects.toThrow('down')
    isDown = false
    for (const key of keys) await world.run(key).ask.retry()
    for (const key of keys) await world.run(key).ask.result()

    expect([...seen.values()].map(all => [all.length >= 3, distinct(all)])).toEqual(Array(14).fill([true, 1]))
    const firsts = [...seen.values()].map(([first]) => first!)
    expect(distinct(firsts.flatMap(({ ids }) => ids))).toBe(28)
    expect(distinct(firsts.map(({ number }) => number))).toBe(14)
    for (const { ids, number } of firsts) expect([ids[0], Math.floor(number)]).toEqual([expect.stringMatching(UUID), 0])
    expect(seen.get('a slept 1')![0]!.times[0]! - seen.get('a top')![0]!.times[0]!).toBeGreaterThanOrEqual(5_100)
  }))

test('a workflow run that continues as new, and a later run under the same key, draw different UUIDs', () =>
  inWorld(async ({ run }) => {
    deployed.job = async (ctx, ids: string[] = []) =>
      ids.length < 2 ? await ctx.continueAsNew([...ids, randomUUID()]) : ids
    const first = (await run().ask.run()) as string[]
    await run().ask.delete()
    expect(distinct([...first, ...((await run().ask.run()) as string[])])).toBe(4)
  }))

test("steps, listeners and other code keep the real clock and Date's identity while a workflow function runs", () =>
  inWorld(async ({ run, sim }) => {
    class Stamp extends Date {}
    const isReal = (): boolean =>
      Date === RealDate && new Stamp().constructor === Stamp && Math.abs(Date.now() - RealDate.now()) < 1_000
    const checks: boolean[] = []
    const bystander = Promise.withResolvers<void>()
    void bystander.promise.then(() => checks.push(isReal()))
    sim.on('log', () => checks.push(isReal()))
    deployed.job = async ctx => {
      bystander.resolve()
      ctx.log.warn('begun')
      ctx.progress(1)
      checks.push(await ctx.step('check', isReal))
      class Late extends Date {}
      const [now, late] = [new Date(), new Late()]
      return [now instanceof RealDate, late instanceof Late, +late === ctx.now(), +new Date(5), Date.UTC(1970, 0)]
    }
    expect(await run().ask.run()).toEqual([true, true, true, 5, 0])
    expect([...checks, isReal()]).toEqual([true, true, true, true])
  }))

test('a fake Date and a spy work between workflow runs, and leave nothing behind', () =>
  inWorld(async ({ run }) => {
    deployed.job = async ctx => Date.now() === ctx.now()
    await run('before').ask.run()
    vi.useFakeTimers({ toFake: ['Date'], now: 1_000 })
    const spy = vi.spyOn(Math, 'random').mockReturnValue(0.25)
    try {
      expect([await run('during').ask.run(), Date.now(), Math.random()]).toEqual([true, 1_000, 0.25])
    } finally {
      spy.mockRestore()
      vi.useRealTimers()
    }
    expect([await run('after').ask.run(), Date === RealDate, Math.random() === 0.25]).toEqual([true, true, false])
  }))

test.each([
  ['randomBytes', () => randomBytes(4)],
  ['randomInt', () => randomInt(9)],
  ['getRandomValues', () => crypto.getRandomValues(new Uint8Array(4))],
])(
  '%s in a workflow function makes the run stuck before a step gets the value, and is allowed inside a step',
  (name, source) =>
    inWorld(async world => {
      const used: unknown[] = []
      deployed.job = async ctx => {
        await ctx.step('draw', () => void source())
        const value = source()
        await ctx.step('use', () => void used.push(value))
      }
      await world.run().ask.start()
      await world.reach(isStuck)
      await world.sleep(120_000)
      const { status, why, finished } = await world.run().ask.status()
      expect([status, finished, used]).toEqual(['stuck', 1, []])
      expect(why).toContain(`crypto.${name}() at ${import.meta.filename}:`)
      await world.run().ask.resume()
      await world.run().ask.result()
      expect(used).toHaveLength(1)
    }),
)

test('a workflow run that returns random bytes gets stuck', () =>
  inWorld(async world => {
    deployed.job = async () => randomBytes(4).toString('hex')
    await world.run().ask.start()
    await world.sleep(5_000)
    expect(await world.run().ask.status()).toMatchObject({ status: 'stuck' })
  }))

const { Temporal } = globalThis as unknown as {
  Temporal?: { Now: Record<string, (zone?: string) => { toString(): string }> }
}
test.runIf(Temporal)('in a workflow, Temporal.Now shows the same time as Date', () =>
  inWorld(async ({ run }) => {
    deployed.job = async ctx => {
      await ctx.sleep(3_600_000)
      const { Now } = Temporal!
      return [new Date().toISOString(), ...[Now['instant']!(), Now['plainDateISO']!('UTC')].map(String)]
    }
    const [date, exact, day] = (await run().with({ deadline: 7_200_000 }).ask.run()) as string[]
    expect([Date.parse(exact!), day]).toEqual([Date.parse(date!), date!.slice(0, 10)])
    expect(Math.abs(Date.parse(String(Temporal!.Now['instant']!())) - Date.now())).toBeLessThan(1_000)
  }),
)

test("a workflow's busy loop that waits for the next millisecond ends", () =>
  inWorld(async ({ run }) => {
    deployed.job = async () => {
      const first = Date.now()
      for (let now = first; ; now = Date.now()) if (now > first) return now - first
    }
    expect(await run().ask.run()).toBe(1)
  }))

test('a workflow journal that depends on an unrecorded random number is replayed with other seeds until it fits', () =>
  inWorld(async world => {
    const code = (isHeads: () => boolean) => async (ctx: Ctx) => {
      await ctx.step(isHeads() ? 'heads' : 'tails', () => {})
      await ctx.receive('go')
    }
    deployed.job = code(() => true)
    await world.run().ask.start()
    await world.sleep(5_000)
    deployed.job = code(() => Math.random() < 0.05)
    await world.run().ask.signal('go', 1)
    await world.reach(isStuck)
    while (await world.run().ask.resume()) await world.sleep(500)
    expect(await world.run().ask.status()).toMatchObject({ status: 'done' })
  }))

test('a crash test passes for a workflow that generates a UUID', async () => {
  reset()
  const charges = new Set<string>()
  deployed.job = async ctx => {
    const id = randomUUID()
    await ctx.step('charge', () => void charges.add(id))
    return Date.now() > 0 && id
  }
  const { result, effects } = await crashTest(sharded(job), {
    reset: () => charges.clear(),
    observe: () => [...charges],
  })
  expect(effects).toEqual([result])
})

const diary = behavior(import.meta, {
  name: 'diary',
  state: () => ({ entries: [] as number[] }),
  handlers: {
    write: ctx => [
      Date.now() - Math.floor(ctx.now()),
      +new Date() - Date.now(),
      ctx.state.entries.push(Math.random(), Date.now()),
    ],
    name: () => randomUUID(),
    read: ctx => ctx.state.entries,
  },
})

test('a replicated handler gets the time of its log after a fake Date was installed and removed', () =>
  inWorld(async ({ run, sim }) => {
    deployed.job = async () => Date.now()
    await run().ask.run()
    vi.useFakeTimers({ toFake: ['Date'] }).useRealTimers()
    const ref = await sim.spawn(replicated(diary, { replicas: 1, durable: false }))
    expect([await ref.ask.write(), Date === RealDate]).toEqual([[0, 0, 2], true])
  }))

test('replicas agree on the time and on random numbers, and refuse to generate a UUID', () =>
  simulate(1, async sim => {
    const problems: string[] = []
    sim.on('log', ({ text }) => problems.push(text))
    sim.on('fault', () => {})
    const ref = await sim.spawn(replicated(diary, { replicas: 3, durable: false }))
    for (let n = 1; n <= 5; n++) expect(await ref.ask.write()).toEqual([0, 0, 2 * n])
    await expect(ref.ask.name()).rejects.toThrow(/randomUUID\(\).*pass it as an argument/)
    await sim.sleep(5_000)
    expect(distinct((await ref.ask.read()).filter(entry => entry < 1))).toBe(5)
    expect(problems).toEqual([])
  }))
