// `ctx.forward` in simulations, from seeds: who forwards, and who gets it, move all the while. SEEDS in the environment
// says from how many.
import { thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { forwarder, taker } from './fixtures/forwarders.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 150)

test('each message is taken once and in order, whoever moves meanwhile', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const taken = await simulate(
      seed,
      async sim => {
        const on = () => ({ on: thread(Math.floor(sim.random() * 4)) })
        const ref = await sim.spawn(forwarder, undefined, on())
        const other = await sim.spawn(taker, undefined, on())
        const replies: Promise<unknown>[] = []
        const moves: Promise<void>[] = []
        for (let n = 0; n < 40; n++) {
          if (n % 7 === 6) replies.push(ref.ask.pass(other, n))
          else ref.tell.mixed(other, n)
          if (sim.random() < 0.2) moves.push(ref.move(on().on))
          if (sim.random() < 0.2) moves.push(other.move(on().on))
          if (sim.random() < 0.3) await sim.sleep(sim.random() * 3)
        }
        await Promise.all([...replies, ...moves])
        await ref.ask.pass(other, 40)
        return other.ask.taken()
      },
      { threads: 3 },
    )
    expect(taken, `seed ${seed}`).toEqual(Array.from({ length: 41 }, (_, n) => n))
  }
})

test('an ask fails with the thread that has it, however late the asker hears that it was forwarded', async () => {
  for (let seed = 1; seed <= SEEDS; seed++)
    await simulate(
      seed,
      async sim => {
        const ref = await sim.spawn(forwarder, undefined, { on: thread(1) })
        const other = await sim.spawn(taker, undefined, { on: thread(2) })
        const asks = Array.from({ length: 20 }, async (_, n) => {
          await sim.sleep(n / 10)
          return await ref.ask.pass(other, n).catch((error: Error) => error.name)
        })
        await sim.sleep((seed % 20) / 10)
        sim.loseThread(2)
        expect(await Promise.all(asks)).not.toContain('Expired')
      },
      { threads: 3 },
    )
})
