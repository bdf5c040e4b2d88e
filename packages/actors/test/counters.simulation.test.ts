// Counters and clocks that start just before their end. Those of channel messages, turns and the timer wheel have tests of
// their own.
import { expect, test } from 'vitest'
import { MAX_SERIAL } from '../src/core/frames/channel-frame.ts'
import { hasReached, MAX_MOVES, MAX_TICKET } from '../src/core/frames/move-frame.ts'
import type { Core } from '../src/core/thread/core.ts'
import { behavior, node, type Ref, type Sender } from '../src/index.ts'
import { HEAD, TAIL, TAKEN } from '../src/runtime/lanes/lane.ts'
import { Lanes } from '../src/runtime/lanes/lanes.ts'
import { Lease, LEASE_BYTES } from '../src/runtime/lanes/lease.ts'
import { SharedMemory } from '../src/runtime/lanes/shared-memory.ts'
import { simulate } from '../src/testing/index.ts'
import { withLongLife } from './fixtures/long-life.ts'

const DAY_MS = 86_400_000
const recorder = behavior(import.meta, {
  name: 'recorder',
  state: () => ({ numbers: [] as number[] }),
  handlers: {
    add: (ctx, number: number) => void ctx.state.numbers.push(number),
    addAfter: (ctx, ms: number): void => void ctx.after(ms, 'add', ms),
    numbers: ctx => ctx.state.numbers,
    pass: (_ctx, to: Ref<{ add(number: number): void }>, number: number) => to.tell.add(number),
    echo: (_ctx, to: Sender<number>, number: number) => to.send(number),
  },
})

const NEAR_THE_END: Record<string, (core: Core) => void> = {
  'the numbers of asks': ({ asks }) => (asks.last = 2 ** 31 - 4),
  'the tickets of moves': ({ handoffs }) => (handoffs.departures.tickets = 2 ** 31 - 3),
  'the tickets of flushes': ({ handoffs }) => (handoffs.senders.rounds.tickets = MAX_TICKET - 2),
  'the tickets of barriers': ({ handoffs }) => (handoffs.senders.tickets = MAX_TICKET - 1),
  'the tickets of fences': ({ routes }) => [...routes.all()].forEach(route => (route.fences = 2 ** 31 - 2)),
  'the serials of channels': ({ channels }) => (channels.entries.serial = MAX_SERIAL - 2),
}

test.for(Object.entries(NEAR_THE_END))('%s wrap', ([, age]) =>
  withLongLife({ seed: 1, counts: [2, 2] }, async ({ cluster }) => {
    const { system } = cluster.nodes[0]!
    const [mover, log] = [await system.spawn(recorder), await system.spawn(recorder)]
    const oldest = system.channel<number>({ capacity: 1 })
    const numbers = Array.from({ length: 12 }, (_, number) => number)
    for (const number of numbers) {
      if (number === 1) for (const { world } of cluster.nodes) for (const { core } of world.threads) age(core)
      const moves = [mover, log].map((ref, at) => ref.move(node((number + at) % 2 === 0 ? 'b' : 'a', 1)))
      mover.tell.pass(log, number)
      await Promise.all(moves)
      for (const channel of [oldest, system.channel<number>({ capacity: 1 })]) {
        await mover.ask.echo(channel, number)
        expect((await channel.receive()).value).toBe(number)
      }
    }
    await system.sleep(100)
    expect(await log.ask.numbers()).toEqual(numbers)
  }),
)

test('an actor that has used up its epochs stays where it is, and answers', () =>
  withLongLife({ seed: 1, counts: [1, 1] }, async ({ cluster }) => {
    const { system, world } = cluster.nodes[0]!
    const ref = await system.spawn(recorder)
    for (const cell of world.threads[0]!.core.directory) cell.ensureExtra().epoch = MAX_MOVES - 1
    await ref.move(node('b'))
    await expect(ref.move(node('a'))).rejects.toMatchObject({ why: 'pinned' })
    expect(await ref.ask.numbers()).toEqual([])
  }))

test('tickets keep their order where they wrap', () => {
  expect([hasReached(1, MAX_TICKET), hasReached(7, 7), hasReached(8, 7)]).toEqual([true, true, true])
  expect([hasReached(MAX_TICKET, 1), hasReached(7, 8), hasReached(7, 2 ** 29 + 99)]).toEqual([false, false, false])
})

test.for([2 ** 31, 2 ** 32])('the positions of a lane pass %i', end => {
  const memory = SharedMemory.create(2, { cores: 2 })
  for (const word of [HEAD, TAIL, TAKEN]) memory.lane(0, 1).header[word] = end - 64
  const [sender, receiver] = [new Lanes(memory, 0), new Lanes(memory, 1)]
  const received: number[] = []
  for (const number of [1, 2, 3, 4])
    sender.post(1, new Uint8Array(Int32Array.of(24, number, 0, 0, 0, 0).buffer), 24, false)
  sender.flush()
  while (receiver.poll((_bytes, words, start) => received.push(words[start / 4 + 1]!)));
  expect(received).toEqual([1, 2, 3, 4])
})

test.for([2 ** 31, 2 ** 32])('a lease lasts past %i ms, and then ends', end => {
  const lease = new Lease(new SharedArrayBuffer(LEASE_BYTES))
  lease.renew(end + 10, end - 10)
  expect([-5, 5, 15].map(ms => lease.isValid(end + ms))).toEqual([true, true, false])
})

test('a timer of 26 days fires on time', () =>
  simulate(1, async system => {
    const ref = await system.spawn(recorder)
    await ref.ask.addAfter(26 * DAY_MS)
    await system.sleep(26 * DAY_MS - 1_000)
    expect(await ref.ask.numbers()).toEqual([])
    await system.sleep(2_000)
    expect(await ref.ask.numbers()).toHaveLength(1)
  }))
