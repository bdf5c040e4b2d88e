// `trySend` of actors that move between threads and nodes. The model is a counter: a try succeeds exactly if fewer values
// than the capacity have been accepted and not yet received. SEEDS in the environment searches further.
import { behavior, node, type Sender, thread, trySelect } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { throws } from 'node:assert'
import { expect, test } from 'vitest'
import { Random } from '../../src/testing/simulation/random.ts'
import { holder } from './leaving-actors.ts'

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 12) }, (_, seed) => seed)

export const trier = behavior(import.meta, {
  name: 'tries.trier',
  state: (to: Sender<number>) => ({ to }),
  handlers: {
    /** Tries each of the values, and returns those that were accepted. */
    burst: (ctx, values: number[], bySelect = false) =>
      values.filter(value =>
        bySelect ? trySelect({ sent: ctx.state.to.sending(value) }) : ctx.state.to.trySend(value),
      ),
    send: (ctx, value: number) => ctx.state.to.send(value),
    tryAnother: (_ctx, to: Sender<number>) => to.trySend(0),
    tryUnsendable: ctx => throws(() => ctx.state.to.trySend((() => {}) as never), /a function/),
  },
})

test.each(seeds)('a try succeeds exactly if there is room, wherever its actor moves, seed %i', async seed => {
  const random = new Random(seed)
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)]!
  await simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      const warnings: string[] = []
      for (const name of cluster.names) cluster.system(name).on('log', ({ text }) => void warnings.push(text))
      const capacity = pick([1, 3, 8])
      const others = ['b', 'c']
      const [made] = await (await a.spawn(holder, undefined, { on: node(pick(['a', 'b'])) })).ask.make(capacity)
      const channel = made as unknown as ReturnType<typeof a.channel<number>>
      const actor = await a.spawn(trier, channel.sender, { on: node('a') })
      await actor.move(node('b'))
      const model: number[] = []
      for (let step = 0, next = 0; step < 40; step++) {
        const what = random.below(12)
        if (what < 4) {
          const values = Array.from({ length: 1 + random.below(capacity + 1) }, () => next++)
          const accepted = values.slice(0, capacity - model.length)
          expect(await actor.ask.burst(values, what === 0), `step ${step}`).toEqual(accepted)
          model.push(...accepted)
        } else if (what < 7) {
          for (const value of model.splice(0, 1 + random.below(capacity)))
            expect(await channel.receive()).toEqual({ value })
        } else if (what < 10) await actor.move(node(pick(['a', ...others]), 1 + random.below(2)))
        else if (what === 10 && model.length < capacity) await actor.ask.send(model[model.push(next++) - 1]!)
        else if (what === 11 && others.length > 0 && step > 10) await cluster.leave(others.shift()!)
        await a.sleep(50) // another node learns of a change only by a frame
      }
      channel.close()
      expect(await Array.fromAsync(channel)).toEqual(model)
      expect(warnings).toEqual([])
    },
    { threads: 2 },
  )
})

test.each(seeds)('threads that race for the room take exactly all of it, and a close loses none, seed %i', seed =>
  simulate(
    seed,
    async sim => {
      const channel = sim.channel<number>({ capacity: 5 })
      const actors = await Promise.all([1, 2, 3].map(n => sim.spawn(trier, channel.sender, { on: thread(n) })))
      await actors[0]!.ask.tryUnsendable()
      const accepted = await Promise.all(actors.map((actor, n) => actor.ask.burst([0, 1, 2].map(k => 10 * n + k))))
      channel.close()
      expect(accepted.flat()).toHaveLength(5)
      expect(new Set(await Array.fromAsync(channel))).toEqual(new Set(accepted.flat()))
    },
    { threads: 3 },
  ),
)

test('the first try on an end that has just come in a message succeeds, on any node', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    for (const name of ['a', 'b']) {
      const inbox = a.channel<number>({ capacity: 1 })
      const actor = await a.spawn(trier, a.channel<number>().sender, { on: node(name) })
      expect(await actor.ask.tryAnother(inbox.sender)).toBe(true)
      expect(await inbox.receive()).toEqual({ value: 0 })
    }
  }))

test('nodes that race for the last slot lose no value, and get no warning', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const warnings: string[] = []
    a.on('log', ({ text }) => void warnings.push(text))
    const channel = a.channel<number>({ capacity: 2 })
    const actors = await Promise.all(['b', 'c'].map(name => a.spawn(trier, channel.sender, { on: node(name) })))
    const accepted = await Promise.all(actors.map((actor, n) => actor.ask.burst([0, 1, 2].map(k => 10 * n + k))))
    channel.close()
    await a.sleep(100)
    expect(accepted).toEqual([
      [0, 1],
      [10, 11],
    ])
    expect(new Set(await Array.fromAsync(channel))).toEqual(new Set(accepted.flat()))
    expect(warnings).toEqual([])
  }))

test('a full channel keeps each value that trySend has accepted on nodes that come and go', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      let dropped = 0
      a.on('deadLetter', ({ reason, count }) => void (dropped += reason === 'overflow' ? count : NaN))
      const channel = a.channel<number>({ capacity: 2 })
      let accepted = 0
      for (let n = 0; n < 8; n++) {
        await cluster.join(`guest${n}`)
        await a.sleep(100)
        const actor = await a.spawn(trier, a.channel<number>().sender, { on: node(`guest${n}`) })
        if (await actor.ask.tryAnother(channel.sender)) accepted++
        await actor.stop()
        await cluster.leave(`guest${n}`)
      }
      channel.close()
      const { length } = await Array.fromAsync(channel)
      await a.sleep(5_000)
      expect({ accepted, length, dropped }).toEqual({ accepted: 8, length: 8, dropped: 0 })
    },
    { nodes: 1, threads: 0 },
  ))
