// A pool with default options among bad inputs, and calls to all its members.
import { ActorStopped, behavior, broadcast, InvalidCall, pool } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { expect, expectTypeOf, test } from 'vitest'

const world = { canStart: true }
export const parser = behavior(import.meta, {
  name: 'parser',
  state: () => {
    if (!world.canStart) throw new Error('the grammar is gone')
    return { parsed: 0, grammar: JSON.parse } // cannot be copied, so a timeout restarts the member
  },
  options: { parse: { deadline: 20 } },
  handlers: {
    parse(ctx, text: string): number | Promise<number> {
      ctx.state.parsed++
      if (text === 'hang')
        return ctx
          .channel()
          .receive()
          .then(() => 0)
      return text === 'reject' ? Promise.reject(new Error('bad')) : (JSON.parse(text) as number)
    },
    parsed: (ctx, { plus }: { plus: number }) => ctx.state.parsed + plus,
  },
})

function quietly(run: (sim: Simulation) => Promise<void>): Promise<void> {
  world.canStart = true
  return simulate(1, sim => {
    for (const event of ['fault', 'deadLetter', 'threadLost', 'restarted'] as const) sim.on(event, () => {})
    return run(sim)
  })
}

for (const strategy of ['leastBusy', 'roundRobin', 'byKey'] as const) {
  test.each(['{', 'reject', 'hang'])(`${strategy}: the bad input '%s' fails only its own call`, bad =>
    quietly(async sim => {
      const ref = await sim.spawn(pool(parser, { strategy }))
      const inputs = Array.from({ length: 90 }, (_, n) => (n % 3 === 0 ? bad : String(n)))
      const patient = ref.with({ deadline: 5_000 })
      expect(await Promise.all(inputs.map(text => patient.ask.parse(text).then(String, () => bad)))).toEqual(inputs)
    }),
  )
}

test('a pool outlives the threads of its members, however often they are lost', () =>
  quietly(async sim => {
    const ref = (await sim.spawn(pool(parser, { size: 8 }))).with({ deadline: 5_000 })
    for (let losses = 0; losses < 4; losses++) {
      sim.loseThread(1 + (losses % 2))
      await sim.sleep(1_500)
    }
    expect(await ref.ask.parse('1')).toBe(1)
  }))

test('a member that cannot start again ends the pool', () =>
  quietly(async sim => {
    const ref = (await sim.spawn(pool(parser))).with({ deadline: 5_000 })
    world.canStart = false
    ref.tell.parse('hang')
    await sim.sleep(5_000)
    await expect(ref.ask.parse('1')).rejects.toThrow(ActorStopped)
  }))

test('a broadcast reaches each member once, behind earlier messages', () =>
  quietly(async sim => {
    const ref = await sim.spawn(pool(parser, { size: 3, strategy: 'roundRobin' }))
    for (let n = 0; n < 4; n++) ref.tell.parse('1')
    const argument = { plus: 10 }
    const replies = broadcast(ref, 'parsed', argument)
    argument.plus = 0
    expectTypeOf(replies).toEqualTypeOf<Promise<number[]>>()
    expect(await replies).toEqual([12, 11, 11])
    await expect(broadcast(ref, 'parse', '{')).rejects.toMatchObject({ code: 'fault', ran: 'yes' })
    expect(await broadcast(ref, 'parsed', argument)).toEqual([3, 2, 2])
    await expect(broadcast(await sim.spawn(parser), 'parse', '1')).rejects.toThrow(InvalidCall)
  }))

test('a broadcast reaches a pool on another node', () =>
  simulateNodes(
    1,
    async cluster => {
      world.canStart = true
      const parsers = pool(parser, { size: 2 })
      await cluster.system('b').spawn(parsers, undefined, { name: 'parsers' })
      const ref = await cluster.system('a').lookup(parsers, 'parsers')
      expect(await broadcast(ref!, 'parsed', { plus: 1 })).toEqual([1, 1])
    },
    { nodes: 2 },
  ))
