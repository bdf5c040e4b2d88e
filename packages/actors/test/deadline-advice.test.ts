// An expired ask says which deadline to raise, and where.
import { behavior, type Ref, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const world = { errors: [] as string[] }

/** Asks the next link of a chain. The last one never answers. */
export const link = behavior(import.meta, {
  name: 'link',
  state: () => ({}),
  handlers: {
    async pass(ctx, rest: unknown[]): Promise<void> {
      const next = rest.shift() as Ref<{ pass(rest: unknown[]): void }> | undefined
      if (next === undefined) return void (await ctx.channel().receive())
      await next.ask.pass(rest).catch((error: Error) => void world.errors.push(error.message))
    },
  },
})

/** Asks along links on these threads, and returns the errors of the nested asks, the outermost first. */
async function errorsOf(threads: number[], deadline: number): Promise<string[]> {
  world.errors = []
  const run = async (sim: Simulation): Promise<void> => {
    const links = []
    for (const n of threads) links.push(await sim.spawn(link, undefined, { on: thread(n) }))
    const asked = links[0]!.with({ deadline }).ask.pass(links.slice(1))
    await asked.catch(() => {})
    await sim.sleep(100)
    sim.crash()
  }
  await simulate(1, run, { turnLimit: Infinity })
  return world.errors
}

test('a default deadline below a long one is named as the cause, at each level', async () => {
  const [outer, inner] = await errorsOf([0, 0, 0], 60_000)
  expect(outer).toMatch(/The deadline is the default one of this ask\. Raise askDeadline in createSystem, or use ref/)
  expect(inner).toMatch(
    /default one of the outer ask of link.*2.*pass in link.*1.*pass\. Raise askDeadline.*those below it$/,
  )
})

test('a deadline that an outer caller has set is named as the cause', async () => {
  expect(await errorsOf([0, 0], 300)).toEqual([
    expect.stringMatching(/was set on the outer ask of link.*raise it there$/),
  ])
})

test('a deadline from another thread is named as that of an outer ask', async () => {
  expect(await errorsOf([1, 2], 300)).toEqual([expect.stringMatching(/ends with the outer one.*at each level$/)])
})

test('an ask from outside an actor names the default deadline', () =>
  simulate(1, async sim => {
    sim.on('deadLetter', () => {})
    const ref = await sim.spawn(link, undefined, { on: thread(0) })
    ref.tell.pass([])
    await expect(ref.ask.pass([])).rejects.toThrow('Raise askDeadline in createSystem')
    sim.crash()
  }))
