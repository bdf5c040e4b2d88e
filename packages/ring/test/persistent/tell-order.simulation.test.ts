// The stored tells of one sender take effect in order, also while some of them fail.
import type { Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { type Activation, activationOf, discardFailing } from '../../../actors/test/fixtures/activation-access.ts'
import { storeOf } from '../../../actors/test/fixtures/store-access.ts'
import { type AnyKey, type Ctx, run, script, type World } from './script.ts'

const [SECOND, MINUTE] = [1_000, 60_000]
const range = (count: number, from = 0): number[] => Array.from({ length: count }, (_, at) => from + at)

let fails: (sender: string, n: number) => boolean
let receiver: Activation
const behavior = script({
  send(ctx: Ctx, to: AnyKey, numbers: number[]) {
    for (const n of numbers) to.tell.take(ctx.key, n)
  },
  take(ctx: Ctx, sender: string, n: number) {
    receiver = activationOf(ctx)
    ctx.state.log.push(`${sender} ${n}`)
    if (fails(sender, n)) throw new Error('broken')
  },
  attach: (ctx: Ctx) => void (receiver = activationOf(ctx)),
})
const send = ({ group }: World, sender: string, numbers: number[]): Promise<void> =>
  group.at(sender).ask.send(group.at('hub'), numbers)
async function takenFrom({ group }: World, sender: string): Promise<number[]> {
  const { log } = (await group.at('hub').ask.state()) as { log: string[] }
  return log.filter(line => line.startsWith(`${sender} `)).map(line => Number(line.split(' ')[1]))
}
const failing = async (sim: Simulation) => (await storeOf(sim).messages({ failing: true, limit: 1_000 })).items

test("many pages of stored tells wait behind their sender's failing tell, across passivation and a crash, while other senders' tells run", () =>
  run(behavior, async first => {
    fails = (sender, n) => sender === 'a' && n === 1
    await send(first, 'a', range(350))
    await send(first, 'b', range(3))
    await first.sim.sleep(SECOND)
    expect([await takenFrom(first, 'a'), await takenFrom(first, 'b')]).toEqual([[0], range(3)])
    await first.sim.sleep(25 * MINUTE)
    const world = await first.restart()
    await send(world, 'a', [350])
    await world.sim.sleep(SECOND)
    expect([await takenFrom(world, 'a'), (await failing(world.sim)).length]).toEqual([[0], 1])

    fails = () => false
    await storeOf(world.sim).retry((await failing(world.sim))[0]!, Math.floor(world.sim.now()))
    await world.sim.sleep(2 * SECOND)
    expect(await takenFrom(world, 'a')).toEqual(range(351))
    expect((await storeOf(world.sim).messages({ limit: 1 })).items).toEqual([])
  }))

test.each(['awake', 'asleep'])(
  'discarding a failing stored tell lets the later tells run at once, for a key that is %s',
  how =>
    run(behavior, async world => {
      fails = (_, n) => n === 0
      await send(world, 'a', range(3))
      await world.sim.sleep(how === 'awake' ? 5 * SECOND : 8 * MINUTE)
      await world.group.at('hub').ask.attach()
      await discardFailing(receiver, (await failing(world.sim))[0]!.name)
      await world.sim.sleep(SECOND)
      expect(await takenFrom(world, 'a')).toEqual([1, 2])
    }),
)

test.each([
  ['its sender tells again', [3], SECOND],
  ['ten minutes have passed', [], 10 * MINUTE],
])('stored tells behind one that was deleted by SQL run when %s', (_, more, ms) =>
  run(behavior, async world => {
    fails = (_sender, n) => n === 0
    await send(world, 'a', range(3))
    await world.sim.sleep(5 * SECOND)
    await storeOf(world.sim).discard((await failing(world.sim))[0]!)
    await send(world, 'a', more)
    await world.sim.sleep(ms)
    expect(await takenFrom(world, 'a')).toEqual([1, 2, ...more])
  }),
)

test.each(range(4, 1))(
  "seed %i: each sender's stored tells keep their order through random failures, stops and crashes",
  seed =>
    run(behavior, async world => {
      let state = seed
      const below = (limit: number): number =>
        Math.floor(((state = (state * 48_271) % 2_147_483_647) / 2_147_483_647) * limit)
      const sent = { a: 0, b: 0, c: 0 }
      fails = () => below(12) === 0
      for (const step of range(40)) {
        const sender = (['a', 'b', 'c'] as const)[below(3)]!
        const count = below(8) === 0 ? 130 : 1 + below(4)
        await send(world, sender, range(count, sent[sender]))
        sent[sender] += count
        await world.sim.sleep([0, 2, 300, 3 * SECOND, 2 * MINUTE][below(5)]!)
        if (step % 10 === 4) await world.group.at('hub').stop()
        if (below(8) === 0) world = await world.restart()
      }
      // A tell that is left held would need ten minutes.
      await world.sim.sleep(5 * MINUTE)
      for (const [sender, count] of Object.entries(sent)) expect(await takenFrom(world, sender)).toEqual(range(count))
    }),
)
