// The clocks that a replicated actor sees, beside real time: with real drivers on disks and clocks that the test runs.
// SEEDS in the environment runs more of the random search.
import { type AnyBehavior, behavior, type Context, createSystem } from '@troupe/actors'
import { declareTraits } from '@troupe/actors/hosting'
import { afterAll, expect, test } from 'vitest'
import { DrivenGroup } from './fixtures/driven-group.ts'
import { Random } from './fixtures/random.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 100)
const HOUR_MS = 3_600_000
const NIGHT_MS = 10 * HOUR_MS
/** How far a clock may be from real time. A change of leader costs the latency of a message. */
const MAX_ERROR_MS = 20

interface Reading {
  readonly now: number
  readonly elapsed: number
  readonly rings: number
}
const readingOf = (ctx: Context<{ rings: number }>): Reading => ({
  now: ctx.now(),
  elapsed: ctx.elapsed(),
  rings: ctx.state.rings,
})
const watchNamed = (name: string): AnyBehavior =>
  behavior(import.meta, {
    name,
    state: () => ({ rings: 0 }),
    handlers: {
      set: (ctx, ms: number) => void ctx.after(ms, 'ring'),
      ring: ctx => ++ctx.state.rings,
      write: ctx => readingOf(ctx),
      read: ctx => readingOf(ctx),
    },
    options: { read: { readonly: true } },
  })
const [watch, grantor] = [watchNamed('watch'), watchNamed('grantor')]
declareTraits(grantor, { grantsLeases: true })

const system = await createSystem({ threads: 0 })
afterAll(() => system.close())

class TimedGroup extends DrivenGroup {
  readonly #openedAt: number
  constructor(replicas: number, code: AnyBehavior, skews: readonly number[] = []) {
    super(system, replicas)
    for (const [at, skew] of skews.entries()) this.skews.set(this.members[at]!, skew)
    this.start(code)
    this.open()
    this.#openedAt = this.now
  }
  /** By how many ms the actor's clocks are ahead of real time. */
  errors(): Pick<Reading, 'now' | 'elapsed'> {
    const { now, elapsed } = this.read('read') as Reading
    return { now: now - this.now, elapsed: elapsed - (this.now - this.#openedAt) }
  }
  writeFor(ms: number): void {
    for (const until = this.now + ms; this.now < until;) this.ask('write')
  }
  rings(): number {
    this.fireTimers()
    return (this.read('read') as Reading).rings
  }
  /** Gives each machine the right time of day, and restarts its replica. */
  correctClocks(code: AnyBehavior): void {
    this.skews.clear()
    for (const member of this.members) {
      this.close([member])
      this.start(code, [member])
      this.wait(3_000)
    }
  }
}
const near = (ms: number): unknown => expect.toSatisfy((value: number) => Math.abs(value - ms) <= MAX_ERROR_MS)
const EXACT = { now: near(0), elapsed: near(0) }

test('time follows real time under any load, through kills and nights, with one wrong clock', () => {
  for (let seed = 0; seed < SEEDS; seed++) {
    const random = new Random(seed)
    const code = random.pick([watch, grantor])
    const group = new TimedGroup(3, code, [0, 0, 0].with(random.below(3), random.pick([0, HOUR_MS, -600_000])))
    group.ask('set', 100 * NIGHT_MS)
    const restart = (how: 'kill' | 'close', members: readonly string[], downMs: number): void => {
      group[how](members)
      group.wait(downMs)
      group.start(code, members)
      group.open()
      group.wait(2_000)
    }
    const events: readonly (() => void)[] = [
      () => group.writeFor(100),
      () => group.wait(random.below(100_000)),
      () => restart('kill', [group.leader!], random.below(5_000)),
      () => restart('close', [random.pick(group.members)], random.below(5_000)),
      () => restart('kill', [group.leader!, random.pick(group.followers)], random.below(60_000)),
      () => restart('close', group.members, NIGHT_MS),
    ]
    for (let step = 0; step < 8; step++) {
      random.pick(events)()
      expect(group.errors(), `seed ${seed}, step ${step}`).toEqual(EXACT)
    }
    expect(group.logged, `seed ${seed}`).toEqual([])
  }
})

test('a clock that is behind catches up, and no timer, session or idempotency key ends early', () => {
  const group = new TimedGroup(3, watch)
  group.ask('set', 30_000)
  const due = group.now + 30_000
  expect(group.askOnce('key', 'ring')).toBe(1)
  for (const member of group.members) {
    group.close([member])
    group.skews.set(member, NIGHT_MS)
    group.start(watch, [member])
    group.wait(3_000)
  }
  expect(group.errors()).toEqual({ now: near(NIGHT_MS), elapsed: near(0) })
  // an older release could not replay the entry
  expect([...group.disks.values()].flatMap(({ votes }) => votes).filter(({ value }) => 'setsClock' in value)).toEqual(
    [],
  )
  expect(group.askOnce('key', 'ring')).toBe(1)
  group.wait(due - group.now - 100)
  expect(group.rings()).toBe(1)
  group.wait(200)
  expect(group.rings()).toBe(2)
  expect(group.logged).toEqual([])
})

test('a clock that is ahead runs on, slightly slow', () => {
  const group = new TimedGroup(3, watch, [HOUR_MS, HOUR_MS, HOUR_MS])
  group.correctClocks(watch)
  group.wait(1_000_000)
  expect(group.errors()).toEqual({ now: near(HOUR_MS - 1_000), elapsed: near(-1_000) })
})

test.for([1, 3])('%i idle replicas that are killed count the night', replicas => {
  const group = new TimedGroup(replicas, grantor)
  group.ask('set', 30_000)
  group.wait(3_000)
  group.kill()
  group.wait(NIGHT_MS)
  group.start(grantor)
  expect(group.errors()).toEqual(EXACT)
})

test.for([1, 3])('%i busy replicas that are killed count the night, but not against leases', replicas => {
  for (const code of [watch, grantor]) {
    const group = new TimedGroup(replicas, code)
    group.ask('set', 30_000)
    group.writeFor(50)
    group.kill()
    group.wait(NIGHT_MS)
    group.start(code)
    group.open()
    expect(group.errors().now).toEqual(near(0))
    expect(group.rings()).toBe(code === watch ? 1 : 0)
    group.wait(30_000)
    expect(group.rings()).toBe(1)
  }
})

test('a time of day that was set before a restart is not taken for downtime', () => {
  const group = new TimedGroup(1, watch)
  group.wait(3_000)
  group.skews.set(group.leader!, HOUR_MS)
  group.close()
  group.start(watch)
  expect(group.errors()).toEqual({ now: near(HOUR_MS), elapsed: near(0) })
})

test.for(
  [0, 1, 2].flatMap(at => [
    { at, ms: HOUR_MS },
    { at, ms: -HOUR_MS },
  ]),
)('nor is the clock of machine $at, set by $ms ms while all are down', ({ at, ms }) => {
  const group = new TimedGroup(3, watch)
  group.close()
  group.wait(NIGHT_MS)
  group.skews.set(group.members[at]!, ms)
  group.start(watch)
  expect(group.errors()).toEqual(EXACT)
})
