// Random functions of steps, waits, races and failures, under random crashes and cancels. No replay may differ from the
// first execution, no step may run after its undo, and a run that does not end as done must undo what it has done.
//
// SEEDS=500 searches for longer.
import { refusal } from '@troupe/actors'
import { Cancelled } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { type Ctx, deployed } from './scripted.ts'
import { inWorld, type World } from './simulated.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 24) / 3)
const No = refusal('no')

type Program =
  | { readonly kind: 'step' | 'refuse' | 'flaky' | 'sleep' | 'receive'; readonly ms: number; readonly ticks: number }
  | { readonly kind: 'series' | 'all' | 'race' | 'any' | 'settled' | 'try'; readonly parts: readonly Program[] }

function programOf(random: () => number, depth: number): Program {
  const pick = <T>(...items: T[]): T => items[Math.floor(random() * items.length)]!
  if (depth === 0 || random() < 0.15) {
    const kind = pick('step', 'step', 'step', 'step', 'flaky', 'sleep', 'sleep', 'receive', pick('refuse', 'step'))
    return { kind, ms: pick(0, 10, 10, 300, 2_000), ticks: pick(0, 1, 20) }
  }
  const kind = pick('series', 'series', 'all', 'race', 'any', 'settled', 'try')
  return { kind, parts: Array.from({ length: pick(2, 3) }, () => programOf(random, depth - 1)) }
}

/** What the steps have done to the world, by their idempotency keys. */
interface Effects {
  readonly applied: Set<string>
  readonly undone: Set<string>
  readonly problems: string[]
}

/** Runs a program. All its steps have one name, and return their place in it, so a mix-up of outcomes shows. */
async function interpret(ctx: Ctx, program: Program, place: string, world: World, effects: Effects): Promise<void> {
  if ('parts' in program) {
    const run = (part: Program, at: number): Promise<void> => interpret(ctx, part, `${place}.${at}`, world, effects)
    const { kind, parts } = program
    if (kind === 'all') await Promise.all(parts.map(run))
    else if (kind === 'race') await Promise.race(parts.map(run))
    else if (kind === 'settled') await Promise.allSettled(parts.map(run))
    else if (kind === 'any') await Promise.any(parts.map(run)).catch(() => Promise.reject(No()))
    else
      for (const [at, part] of parts.entries()) await (kind === 'try' ? run(part, at).catch(() => {}) : run(part, at))
    return
  }
  const { kind, ms, ticks } = program
  for (let tick = 0; tick < ticks; tick++) await Promise.resolve()
  if (kind === 'sleep') return await ctx.sleep(ms)
  if (kind === 'receive') return void (await ctx.receive('x', { within: ms }))
  const returned = await ctx.step(
    'same',
    async ({ idempotencyKey, attempt }) => {
      if (effects.undone.has(idempotencyKey)) effects.problems.push(`${place} runs after its undo`)
      if (kind === 'refuse') throw No()
      effects.applied.add(idempotencyKey)
      await world.sleep(ms)
      if (kind === 'flaky' && attempt < 3) throw new Error('down')
      return place
    },
    { undo: (_, { undoes }) => effects.undone.add(undoes), backoff: { first: 50, longest: 50 } },
  )
  if (returned !== place) effects.problems.push(`${place} has got the result of ${returned}`)
}

/** These programs race async functions, whose losers may take a signal. That makes a run stuck until it is resumed. */
const LOST_SIGNAL = 'has taken a signal after the run had moved on'
async function endOf(world: World): Promise<{ readonly status: string }> {
  for (;;) {
    const info = await world.reach(({ endedAt, status }) => endedAt !== undefined || status === 'stuck')
    if (info.status !== 'stuck' || info.why?.includes(LOST_SIGNAL) !== true) return info
    await world.run().ask.resume()
  }
}

test.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))('seed %i', seed =>
  inWorld(async world => {
    const random = (): number => world.sim.random()
    const program = programOf(random, 4)
    const effects: Effects = { applied: new Set(), undone: new Set(), problems: [] }
    deployed.job = ctx => interpret(ctx, program, 'top', world, effects)
    await world.run().ask.start()
    let isCancelled = false
    for (let round = 0; round < 6; round++) {
      await world.sleep(random() ** 2 * 2_000)
      await world.run().ask.signal('x')
      if (random() < 0.1) isCancelled = await world.run().ask.cancel()
      await world.sleep(random() * 30)
      effects.problems.push(...world.logs.filter(line => line.includes('stuck') && !line.includes(LOST_SIGNAL)))
      await world.crash()
    }
    const { status } = await endOf(world)
    expect([status === 'stuck', status === 'cancelled', effects.problems]).toEqual([false, isCancelled, []])
    const error = await world
      .run()
      .ask.result()
      .catch((thrown: unknown) => thrown)
    expect(Cancelled.is(error)).toBe(isCancelled)
    if (status === 'done') expect(effects.undone.size).toBe(0)
    else expect([...effects.applied.difference(effects.undone)]).toEqual([])
  }, seed),
)
