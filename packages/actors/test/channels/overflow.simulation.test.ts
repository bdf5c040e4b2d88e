// Channels with an overflow policy between threads, compared with an array. SEEDS sets the number of runs of each search.
import { after, type Channel, type ChannelOptions, select } from '@troupe/actors'
import { describe, expect, test } from 'vitest'
import { Random } from '../../src/testing/simulation/random.ts'
import { atHomes, chanOf, type Cores, onCores } from './cores.ts'
import { block, hasRing, LARGE, onRings, takenBytes, upTo } from './ring-cores.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 12)

async function endsOf<T>(cores: Cores, options: ChannelOptions): Promise<Channel<T>[]> {
  const home = cores.channel<T>(0, options)
  const ends = [home, cores.give(home, 1), cores.give(home, 2)]
  await cores.sim.sleep(20)
  return ends
}
function drain<T>(end: Channel<T>): T[] {
  const values: T[] = []
  for (let got; (got = end.tryReceive())?.done === undefined && got !== undefined;) values.push(got.value)
  return values
}

describe.each(['dropOldest', 'dropNewest'] as const)('a channel with %s', overflow => {
  const kept = <T>(values: T[], capacity: number): T[] =>
    overflow === 'dropOldest' ? values.slice(-capacity) : values.slice(0, capacity)

  test.each([1, 64, 100, 3_000])(
    'and a capacity of %i behaves like an array while the thread that created it is blocked',
    capacity =>
      onRings(async cores => {
        const random = new Random(capacity)
        const ends = await endsOf<number>(cores, { capacity, overflow })
        const release = block(cores, 0)
        let model: number[] = []
        for (let round = 0, next = 0; round < 12; round++) {
          const values = upTo(random.below(2 * capacity + 2)).map(() => next++)
          for (const value of values) expect(ends[1 + random.below(2)]!.trySend(value)).toBe(true)
          model = kept([...model, ...values], capacity)
          for (let left = random.below(capacity + 2); left > 0; left--)
            expect(ends[1 + random.below(2)]!.tryReceive()?.value).toBe(model.shift())
        }
        release()
        ends[1]!.close()
        expect(await Array.fromAsync(ends[0]!)).toEqual(model)
      }),
  )

  test('passes a value to a waiting receiver while the thread that created it is blocked', () =>
    onRings(async cores => {
      const [, sender, receiver] = await endsOf<number>(cores, { capacity: 1, overflow })
      block(cores, 0)
      const received = receiver!.receive()
      await sender!.send(7)
      expect(await cores.fate(received)).toEqual({ value: 7 })
    }))

  test.each([
    [1, 3, 'small'],
    [64, 200, 'small'],
    [1, 3, 'too large for shared memory'],
  ])('and a capacity of %i drops nothing for %i waiting receivers, if the first value is %s', (capacity, count, size) =>
    onCores(async cores => {
      const ends = await endsOf<string>(cores, { capacity, overflow })
      const received = upTo(count).map(n => ends[1 + (n % 2)]!.receive())
      await cores.sim.sleep(20)
      const values = upTo(count + capacity).map(n => (n === 0 && size !== 'small' ? LARGE : String(n)))
      for (const value of values) ends[0]!.trySend(value)
      ends[0]!.close()
      const all = [...(await Promise.all(received)).map(({ value }) => value!), ...(await Array.fromAsync(ends[0]!))]
      expect(all.map(value => values.indexOf(value)).toSorted((a, b) => a - b)).toEqual(upTo(values.length))
    }),
  )

  test('never makes a sender wait, also for a value that is too large for shared memory', () =>
    onRings(async cores => {
      const [home, sender] = await endsOf<string>(cores, { capacity: 2, overflow })
      const release = block(cores, 0)
      const values = ['a', 'b', LARGE, 'c']
      for (const value of values) expect(await cores.fate(sender!.send(value))).toBeUndefined()
      expect(await select({ it: sender!.sending('d'), late: after(5) })).toEqual({ case: 'it' })
      release()
      sender!.close()
      await cores.sim.sleep(50)
      expect(await Array.fromAsync(home!)).toEqual(kept([...values, 'd'], 2))
    }))

  test('returns to shared memory once a value that was too large for it has been received', () =>
    onRings(async cores => {
      const [home, sender] = await endsOf<string>(cores, { capacity: 2, overflow })
      await sender!.send(LARGE)
      expect((await home!.receive()).value).toBe(LARGE)
      await sender!.send('small')
      await cores.sim.sleep(50)
      expect(hasRing(home!)).toBe(true)
      expect(drain(home!)).toEqual(['small'])
    }))

  test('reports each dropped value as a dead letter, and frees its memory', () =>
    onRings(async cores => {
      const [, sender] = await endsOf<string>(cores, { capacity: 2, overflow })
      const chan = chanOf(sender!)
      const reasons: string[] = []
      chan.dropped = reason => void reasons.push(reason)
      for (const _ of upTo(500)) sender!.trySend('x'.repeat(100_000))
      expect(reasons).toEqual(Array(498).fill('overflow'))
      expect(hasRing(sender!)).toBe(true)
      expect(takenBytes(cores)).toBeLessThan(2_000_000)
    }))

  test.each(['send', 'trySend'] as const)(
    'applies its policy to a %s just after the channel has moved to the sender, and does not make it wait',
    call =>
      atHomes(async cores => {
        const [home, sender] = await endsOf<number>(cores, { capacity: 2, overflow })
        const letChannelArrive = cores.hold(0, 1)
        chanOf(sender!).proxy!.requestHome()
        await cores.until(() => chanOf(home!).home === undefined)
        const letFirstValueReturn = cores.hold(1, 0)
        await sender!.send(0)
        letChannelArrive()
        await cores.until(() => chanOf(sender!).home)
        expect(await cores.fate(Promise.all([1, 2, 3].map(async n => sender![call](n))))).not.toBe('waits')
        letFirstValueReturn()
        await cores.sim.sleep(20)
        sender!.close()
        expect(await Array.fromAsync(sender!)).toEqual(kept(upTo(4), 2))
      }),
  )

  test('lets go of a channel whose end it has dropped', () =>
    onRings(async cores => {
      const [, sender] = await endsOf<unknown>(cores, { capacity: 1, overflow })
      const inner = cores.channel(1)
      for (const value of [1, inner, 2]) sender!.trySend(value)
      await cores.sim.sleep(20)
      expect(chanOf(inner).key).toBeUndefined()
    }))

  test('moves to the thread of a slow receiver, so that it outlives the thread that created it', () =>
    onRings(async cores => {
      const creator = cores.channel<number>(1, { capacity: 1, overflow })
      const [receiver, sender] = [cores.give(creator, 0), cores.give(creator, 2)]
      for (const _ of upTo(40)) {
        for (const n of upTo(3)) await sender.send(n)
        await cores.sim.sleep(5)
        await receiver.receive()
      }
      expect(chanOf(receiver).home).toBeDefined()
    }))

  test('does not make tryReceive throw when it is empty, after a full queue between threads has refused a value', () =>
    onRings(
      async cores => {
        const [, sender, poller] = await endsOf<string>(cores, { capacity: 2, overflow })
        const [, other] = await endsOf<number>(cores, { overflow })
        const release = block(cores, 0)
        for (const n of upTo(100)) other!.trySend(n)
        sender!.trySend(LARGE)
        await cores.sim.sleep(200)
        expect(poller!.tryReceive()).toBeUndefined()
        release()
      },
      { lane: { messages: 4, bytes: 1e6 } },
    ))

  test.each(upTo(SEEDS))('keeps the order of each sender, and counts what it drops: seed %i', seed =>
    onRings(
      async cores => {
        const random = new Random(seed)
        const ends = await endsOf<[from: number, n: number, load?: string]>(cores, {
          capacity: [1, 3, 200][seed % 3]!,
          overflow,
        })
        let dropped = 0
        for (const end of ends) chanOf(end).dropped = () => void dropped++
        const pause = (): Promise<void> => cores.sim.sleep(random.below(3) * random.below(6))
        const send = async (end: (typeof ends)[0], from: number): Promise<void> => {
          for (let n = 0; n < 40; n++, await pause()) {
            if (random.below(25) === 0) await end.send([from, n, LARGE])
            else if (random.below(2) === 0) await end.send([from, n])
            else expect(end.trySend([from, n])).toBe(true)
          }
        }
        const receive = async (end: (typeof ends)[0]): Promise<(readonly [number, number, string?])[]> => {
          for (const values = []; ; await pause().then(pause)) {
            const got = await select({ it: end.receiving(), late: random.below(2) === 0 ? after(2) : null })
            if (got.case === 'late') continue
            if (got.done) return values
            values.push(got.value)
          }
        }
        const lists = Promise.all(ends.map(receive))
        await Promise.all(ends.map(send))
        ends[random.below(3)]!.close()
        const received = await lists
        for (const from of upTo(3)) {
          const shares = received.map(values => values.filter(value => value[0] === from).map(value => value[1]))
          expect(new Set(shares.flat()).size).toBe(shares.flat().length)
          for (const share of shares) expect(share).toEqual(share.toSorted((a, b) => a - b))
        }
        expect(received.flat().length + dropped).toBe(3 * 40)
        if (seed % 3 === 2) expect(dropped).toBe(0)
      },
      { seed, latency: 1 + (seed % 4) },
    ),
  )
})

test('a dropOldest channel keeps only its capacity once a waiting receiver has given up', () =>
  onRings(async cores => {
    const [home, , receiver] = await endsOf<number>(cores, { capacity: 1, overflow: 'dropOldest' })
    const release = block(cores, 2)
    const waited = select({ it: receiver!.receiving(), late: after(5) })
    await cores.sim.sleep(1)
    for (const n of upTo(5)) home!.trySend(n)
    const got = await waited
    release()
    expect([...(got.case === 'it' ? [got.value] : []), ...drain(home!)]).toEqual(got.case === 'it' ? [3, 4] : [4])
  }))

test.each([64, 1_024])('a full dropOldest channel with a capacity of %i keeps the ring that it began with', capacity =>
  onRings(async cores => {
    const [, sender] = await endsOf<number>(cores, { capacity, overflow: 'dropOldest' })
    for (const n of upTo(2 * capacity)) sender!.trySend(n)
    expect(chanOf(sender!).port!.ring.hasGrown).toBe(false)
  }),
)

test('a dropOldest channel leaves shared memory if one thread sends, drops and receives all its values', () =>
  onRings(async cores => {
    const [home] = await endsOf<number>(cores, { capacity: 2, overflow: 'dropOldest' })
    for (const n of upTo(1_000)) {
      home!.trySend(n)
      if (n % 2 === 1) home!.tryReceive()
    }
    expect(hasRing(home!)).toBe(false)
  }))

test('a full dropNewest channel stays in shared memory when it drops a value that is too large for that', () =>
  onRings(async cores => {
    const [, sender] = await endsOf<string>(cores, { capacity: 1, overflow: 'dropNewest' })
    for (const value of ['small', LARGE]) await sender!.send(value)
    expect(hasRing(sender!)).toBe(true)
  }))
