// `tryReceive` on a channel that has no ring, and whose home is on another thread. SEEDS sets the number of runs of the search.
import { after, type Channel, type ChannelOptions, select, type Sender, trySelect } from '@troupe/actors'
import { describe, expect, test } from 'vitest'
import { Random } from '../../src/testing/simulation/random.ts'
import { chanOf, type Cores } from './cores.ts'
import { block, LARGE, onRings, takenBytes, upTo } from './ring-cores.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 30)

interface Job {
  n: number
  reply: Sender<number>
}

function endsOf<T>(cores: Cores, options: ChannelOptions): Channel<T>[] {
  const home = cores.channel<T>(0, options)
  return [home, cores.give(home, 1), cores.give(home, 2)]
}

describe.each([0, 1])(
  'tryReceive at once finds the values sent by thread %i, although the thread that created the channel is blocked',
  from => {
    test.each<ChannelOptions>([{}, { capacity: 8, overflow: 'dropOldest' }])('with the options %o', options =>
      onRings(async cores => {
        const ends = endsOf<object>(cores, options)
        const sends = upTo(3).map(n => ends[from]!.send({ n }))
        await cores.sim.sleep(20)
        const release = block(cores, 0)
        expect(trySelect({ it: ends[2]!.receiving() })?.value).toEqual({ n: 0 })
        expect(upTo(3).map(() => ends[2]!.tryReceive()?.value)).toEqual([{ n: 1 }, { n: 2 }, undefined])
        release()
        await Promise.all(sends)
        ends[from]!.close()
        expect(await Array.fromAsync(ends[0]!)).toEqual([])
      }),
    )

    test('also if a select sends the value, and that select then reports the send, not its timeout', () =>
      onRings(async cores => {
        const ends = endsOf<number>(cores, {})
        const sent = select({ it: ends[from]!.sending(7), late: after(30) })
        await cores.sim.sleep(20)
        const release = block(cores, 0)
        expect(upTo(2).map(() => ends[2]!.tryReceive()?.value)).toEqual([7, undefined])
        await cores.sim.sleep(20)
        release()
        expect(await sent).toEqual({ case: 'it' })
      }))
  },
)

describe.each<ChannelOptions>([{}, { capacity: 8, overflow: 'dropOldest' }])('with the options %o', options => {
  test('the first tryReceive on another thread finds a value whose sending thread has stayed busy since', () =>
    onRings(async cores => {
      const [home, , poller] = endsOf<number>(cores, options)
      await cores.sim.sleep(20)
      void home!.send(7)
      await Promise.resolve()
      expect(poller!.tryReceive()).toEqual({ value: 7 })
      await cores.sim.sleep(20)
    }))

  test('the first tryReceive on another thread finds a value while one is sent each millisecond', () =>
    onRings(async cores => {
      const [home, , poller] = endsOf<number>(cores, options)
      for (const _ of upTo(30)) {
        home!.send(7).catch(() => {})
        await cores.sim.sleep(1)
      }
      expect(poller!.tryReceive()).toEqual({ value: 7 })
      home!.close()
    }))
})

describe.each([
  ['dropOldest', 1, [199]],
  ['dropOldest', 100, upTo(200).slice(100)],
  ['dropNewest', 100, upTo(100)],
] as const)('with %s and a capacity of %i', (overflow, capacity, kept) => {
  test('tryReceive on another thread finds the values of a burst before the sending thread has yielded', () =>
    onRings(async cores => {
      const [home, , poller] = endsOf<number>(cores, { capacity, overflow })
      await cores.sim.sleep(20)
      for (const n of upTo(200)) home!.trySend(n)
      expect(upTo(capacity + 1).map(() => poller!.tryReceive()?.value)).toEqual([...kept, undefined])
      await cores.sim.sleep(20)
      expect(home!.tryReceive()).toBeUndefined()
    }))
})

test('tryReceive on another thread makes room in a full dropOldest channel, so the next send drops nothing', () =>
  onRings(async cores => {
    const [home, , poller] = endsOf<number>(cores, { capacity: 2, overflow: 'dropOldest' })
    await cores.sim.sleep(20)
    for (const n of upTo(3)) home!.trySend(n)
    expect(poller!.tryReceive()).toEqual({ value: 1 })
    home!.trySend(3)
    expect(upTo(3).map(() => home!.tryReceive()?.value)).toEqual([2, 3, undefined])
    await cores.sim.sleep(20)
  }))

test('tryReceive finds the value ahead of one that is too large for shared memory, right after further sends', () =>
  onRings(async cores => {
    const [home, , poller] = endsOf<string>(cores, { capacity: 4 })
    await cores.sim.sleep(20)
    for (const value of ['small', LARGE, 'later']) home!.trySend(value)
    expect(poller!.tryReceive()).toEqual({ value: 'small' })
    expect(() => poller!.tryReceive()).toThrow(/cannot reach the next value/)
    await cores.sim.sleep(20)
  }))

test('a tryReceive loop takes the whole backlog of a channel that has an overflow policy', () =>
  onRings(async cores => {
    const [home, , poller] = endsOf<string>(cores, { capacity: 1_000, overflow: 'dropOldest' })
    const lines = upTo(1_200).map(String)
    for (const line of lines) home!.trySend(line)
    await cores.sim.sleep(20)
    expect(upTo(1_001).map(() => poller!.tryReceive()?.value)).toEqual([...lines.slice(200), undefined])
    await cores.sim.sleep(20)
    expect(home!.tryReceive()).toBeUndefined()
  }))

test('a thread that keeps calling tryReceive gets all values of a backlog that is too large for shared memory', () =>
  onRings(async cores => {
    const [home, , poller] = endsOf<number>(cores, { capacity: 5_000, overflow: 'dropOldest' })
    for (const n of upTo(5_000)) home!.trySend(n)
    const values: number[] = []
    for (const _ of upTo(60)) {
      const got = poller!.tryReceive()
      if (got !== undefined) values.push(got.value!)
      await cores.sim.sleep(1)
    }
    expect(values.slice(0, 5)).toEqual(upTo(5))
  }))

test('a tryReceive loop gets the values that several waiting selects offer, and does not throw', () =>
  onRings(async cores => {
    const [home, other, poller] = endsOf<number>(cores, {})
    const sends = [select({ it: home!.sending(1) }), home!.send(2), select({ it: other!.sending(3) })]
    const values: number[] = []
    while (values.length < 3) {
      await cores.sim.sleep(20)
      for (let got; (got = poller!.tryReceive());) values.push(got.value!)
    }
    await Promise.all(sends)
    expect(values).toEqual([1, 2, 3])
  }))

test('a channel end that tryReceive has taken from a waiting sender is usable', () =>
  onRings(async cores => {
    const [home, , poller] = endsOf<Channel<number>>(cores, {})
    const replies = cores.channel<number>(0)
    void home!.send(replies)
    await cores.sim.sleep(20)
    void poller!.tryReceive()!.value!.send(7)
    expect(await replies.receive()).toEqual({ value: 7 })
  }))

test('tryReceive throws if it cannot reach the next value, which stays in the channel', () =>
  onRings(async cores => {
    const [home, , poller] = endsOf<string>(cores, { capacity: 4 })
    for (const value of ['small', LARGE]) await home!.send(value)
    await cores.sim.sleep(20)
    expect(poller!.tryReceive()).toEqual({ value: 'small' })
    expect(() => poller!.tryReceive()).toThrow(/cannot reach the next value, which is on another thread/)
    expect((await poller!.receive()).value).toBe(LARGE)
  }))

test('tryReceive finds the values ahead of one that is too large for shared memory, while the home is blocked', () =>
  onRings(async cores => {
    const [home, sender, poller] = endsOf<string>(cores, { capacity: 4 })
    await cores.sim.sleep(20)
    const release = block(cores, 0)
    for (const value of ['small', LARGE]) expect(sender!.trySend(value)).toBe(true)
    expect(upTo(2).map(() => poller!.tryReceive()?.value)).toEqual(['small', undefined])
    await cores.sim.sleep(1_050)
    expect(() => poller!.tryReceive()).toThrow(/cannot reach the next value/)
    release()
    expect((await home!.receive()).value).toBe(LARGE)
    await cores.sim.sleep(150)
    expect(poller!.tryReceive()).toBeUndefined()
  }))

test('the memory for values that tryReceive can see from other threads does not grow', () =>
  onRings(async cores => {
    const [home] = endsOf<string>(cores, { capacity: 4, overflow: 'dropOldest' })
    const sizes: number[] = []
    for (const _ of upTo(200)) {
      await home!.send('x'.repeat(500)).then(() => cores.sim.sleep(10))
      sizes.push(takenBytes(cores))
    }
    expect(sizes.at(-1)).toBe(sizes[20])
  }))

test.each(upTo(SEEDS))('tryReceive, mixed with receive and select, gets each value once and in order: seed %i', seed =>
  onRings(
    async cores => {
      const random = new Random(seed)
      const ends = endsOf<[from: number, n: number]>(cores, seed % 3 ? {} : { capacity: 200, overflow: 'dropOldest' })
      const pause = (): Promise<void> => cores.sim.sleep(random.below(3) * random.below(12))
      const send = async (from: number): Promise<void> => {
        const end = ends[random.below(3)]!
        for (let n = 0; n < 30; n++, await pause())
          if (random.below(3) > 0) await end.send([from, n])
          else while ((await select({ it: end.sending([from, n]), late: after(1 + random.below(15)) })).case !== 'it');
      }
      const receive = async (end: (typeof ends)[0]): Promise<number[][]> => {
        for (const values: number[][] = []; ; await pause().then(pause)) {
          const got = await (async () => (random.below(4) > 0 ? end.tryReceive() : end.receive()))().catch(
            (error: Error) => {
              expect(error.message).toContain('cannot reach')
              return undefined
            },
          )
          if (got?.done === true) return values
          if (got !== undefined) values.push(got.value)
        }
      }
      const lists = Promise.all(ends.map(receive))
      await Promise.all(upTo(3).map(send))
      await cores.sim.sleep(50)
      ends[random.below(3)]!.close()
      for (const from of upTo(3)) {
        const shares = (await lists).map(values => values.filter(value => value[0] === from).map(value => value[1]!))
        expect(shares.flat().toSorted((a, b) => a - b)).toEqual(upTo(30))
        for (const share of shares) expect(share).toEqual(share.toSorted((a, b) => a - b))
      }
    },
    { seed, latency: 1 + (seed % 3) },
  ),
)

test('tryReceive does not throw at a value that has only just entered the buffer of a thread that has long computed', () =>
  onRings(async cores => {
    const [home, , poller] = endsOf<string>(cores, { capacity: 2 })
    await cores.sim.sleep(20)
    await home!.send(LARGE)
    home!.tryReceive()
    // The clocks advance, but no timer fires.
    for (const thread of cores.world.threads) Object.defineProperty(thread, 'ahead', { value: 1_500 })
    chanOf(home!).putBack('small')
    expect(poller!.tryReceive()).toBeUndefined()
  }))

test.each(upTo(10))('tryReceive finds each value of a buffer that is on its way to another thread: seed %i', seed =>
  onRings(
    async cores => {
      const [home, other, poller] = endsOf<unknown>(cores, { capacity: 64 })
      const replies = cores.channel<number>(0, { capacity: 64 })
      for (const n of upTo(40)) await home!.send({ n, reply: replies.sender })
      await home!.send(LARGE)
      await cores.sim.sleep(20)
      const release = cores.hold(0, 2)
      for (const n of upTo(20 + seed)) {
        const { value } = [poller, other][n > 5 ? n % 2 : 0]!.tryReceive() as { value: Job }
        value.reply.trySend(value.n)
        await cores.sim.sleep(5)
      }
      expect(chanOf(home!).home).toBeUndefined()
      release()
      for (const _ of upTo(20 - seed)) {
        const { value } = (await poller!.receive()) as { value: Job }
        await value.reply.send(value.n)
      }
      expect((await poller!.receive()).value).toBe(LARGE)
      await cores.sim.sleep(20)
      replies.close()
      expect(await Array.fromAsync(replies)).toEqual(upTo(40))
      expect(cores.entries(0).map(({ pins }) => pins)).toEqual([0, 0])
    },
    { seed },
  ),
)

/** The ends of a channel with these values and no ring. Thread 2 has taken the first value with a try. */
async function polledBacklog(cores: Cores, values: readonly string[]): Promise<Channel<string>[]> {
  const ends = endsOf<string>(cores, { capacity: values.length + 1 })
  for (const value of [...values, LARGE]) await ends[0]!.send(value)
  await cores.sim.sleep(20)
  expect(ends[2]!.tryReceive()?.value).toBe(values[0])
  return ends
}

test('tryReceive finds the next values right after the home has received some', () =>
  onRings(async cores => {
    const [home, , poller] = await polledBacklog(cores, upTo(10).map(String))
    expect([home, home, poller, home, poller].map(end => end!.tryReceive()?.value)).toEqual(['1', '2', '3', '4', '5'])
    await cores.sim.sleep(20)
  }))

test('a home with a backlog of many bytes does not move to a thread that polls it', () =>
  onRings(async cores => {
    const [home, , poller] = await polledBacklog(
      cores,
      upTo(300).map(n => `${n}`.padEnd(20_000)),
    )
    for (const n of upTo(5)) {
      await cores.sim.sleep(50)
      expect(Number(poller!.tryReceive()?.value)).toBe(n + 1)
    }
    expect(chanOf(home!).home).toBeDefined()
    await cores.sim.sleep(20)
  }))

test('tryReceive does not throw because the home pauses for half a second', () =>
  onRings(async cores => {
    const [, sender, poller] = endsOf<string>(cores, { capacity: 4 })
    await cores.sim.sleep(20)
    const release = block(cores, 0)
    sender!.trySend(LARGE)
    for (const _ of upTo(6)) {
      expect(poller!.tryReceive()).toBeUndefined()
      await cores.sim.sleep(100)
    }
    release()
    await cores.sim.sleep(20)
  }))
