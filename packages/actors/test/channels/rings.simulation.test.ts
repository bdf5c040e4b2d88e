// Buffered channels between threads, whose buffers are rings: the order of waiters, the way back to the home and to a new
// ring, and memory.
import { type Channel, select, trySelect } from '@troupe/actors'
import { describe, expect, test, vi } from 'vitest'
import { collect, collectByHand, onCollected } from './collected.ts'
import { chanOf, type Cores } from './cores.ts'
import { block, everywhere, hasRing, LARGE, onRings, takenBytes, upTo } from './ring-cores.ts'

collectByHand()

/** Sends values so closely after each other that their receiver naps, without a pause after the last. */
async function burst({ sim }: Cores, sender: Channel<number>, count: number): Promise<void> {
  const pause = vi.spyOn(chanOf(sender).core.channels.ensureRings(), 'pause').mockReturnValue()
  for (const n of upTo(count)) await sim.sleep(0.2).then(() => sender.send(n))
  pause.mockRestore()
}

describe('no thread waits for a third one', () => {
  test.each([1, 4, 64])('values pass between two threads while the home is blocked, with capacity %i', capacity =>
    onRings(async cores => {
      const [, sender, receiver] = everywhere<number>(cores, capacity)
      block(cores, 0)
      const received = Array.fromAsync(receiver!)
      for (const n of upTo(200)) await sender!.send(n)
      sender!.close()
      expect(await received).toEqual(upTo(200))
    }),
  )

  test.each([1, 4])(
    'a blocked thread with a pending receive delays other receivers by only 2 ms, with capacity %i',
    capacity =>
      onRings(async cores => {
        const [sender, blocked, receiver] = everywhere<number>(cores, capacity)
        const late = blocked!.receive()
        await cores.sim.sleep(10)
        const release = block(cores, 1)
        const received = Promise.all(upTo(10).map(() => receiver!.receive()))
        const startedAt = cores.sim.now()
        for (const n of upTo(10)) await sender!.send(n)
        expect((await received).map(({ value }) => value)).toEqual(upTo(10))
        expect(cores.sim.now() - startedAt).toSatisfy((ms: number) => ms < 10)
        release()
        await sender!.send(10)
        expect(await late).toEqual({ value: 10 })
      }),
  )

  test('a thread that is always late is not overtaken for ever', () =>
    onRings(async cores => {
      const [sender, slow, quick] = everywhere<number>(cores, 4)
      let isServed = false
      void slow!.receive().then(() => (isServed = true))
      void Array.fromAsync(quick!)
      await cores.sim.sleep(10)
      for (let round = 0; round < 3; round++) {
        const release = block(cores, 1)
        await sender!.send(round)
        await cores.sim.sleep(100)
        release()
        await cores.sim.sleep(20)
      }
      expect(isServed).toBe(true)
      sender!.close()
    }))
})

describe.each(upTo(5))('waiters are served in their order of arrival, seed %i', seed => {
  const THREADS = [1, 2, 1, 0, 2, 2, 0, 1]
  const cases = [1, 3, 32].flatMap(capacity => [-1, 0, 3].map(largeAt => ({ capacity, largeAt })))

  test.each(cases)(
    'receivers keep their order, with capacity $capacity and a large value at $largeAt',
    ({ capacity, largeAt }) =>
      onRings(
        async cores => {
          const ends = everywhere<[number, string?]>(cores, capacity)
          const waits: Promise<[number, string?] | undefined>[] = []
          for (const [n, thread] of THREADS.entries()) {
            waits.push(cores.receive(ends[thread]!, n % 3 === 2 ? 'select' : 'receive'))
            await cores.sim.sleep(3)
          }
          for (const n of THREADS.keys()) await ends[seed % 3]!.send(n === largeAt ? [n, LARGE] : [n])
          expect((await Promise.all(waits)).map(value => value![0])).toEqual([...THREADS.keys()])
        },
        { seed },
      ),
  )

  test.each(cases)(
    'senders keep their order, with capacity $capacity and a large value at $largeAt',
    ({ capacity, largeAt }) =>
      onRings(
        async cores => {
          const ends = everywhere<[number, string?]>(cores, capacity)
          while (ends[0]!.trySend([-1]));
          const sends: Promise<void>[] = []
          for (const [n, thread] of THREADS.entries()) {
            sends.push(ends[thread]!.send(n === largeAt ? [n, LARGE] : [n]))
            await cores.sim.sleep(3)
          }
          const received: number[] = []
          for (const _ of upTo(capacity + THREADS.length)) received.push((await ends[seed % 3]!.receive()).value![0])
          expect(received.slice(capacity)).toEqual([...THREADS.keys()])
          await Promise.all(sends)
        },
        { seed },
      ),
  )
})

describe('a waiter that could have been served is not passed over', () => {
  test.each([0, 1, 2])('a close on thread %i spares a waiting sender for which it has just made room', closer =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 1)
      const sender = ends[(closer + 1) % 3]!
      const sends = [1, 2, 3].map(n =>
        sender.send(n).then(
          () => 'sent',
          ({ name }: Error) => name,
        ),
      )
      await cores.sim.sleep(10)
      expect(ends[closer]!.tryReceive()).toEqual({ value: 1 })
      ends[closer]!.close()
      expect([ends[closer]!.closed, await Promise.all(sends)]).toEqual([true, ['sent', 'sent', 'ChannelClosed']])
      expect(() => ends[closer]!.close()).toThrow(/closed/)
      expect(await Array.fromAsync(ends[closer]!)).toEqual([2])
    }),
  )

  test('a select is not passed over by its own case that becomes ready after a burst', () =>
    onRings(async cores => {
      const [receiver, sender] = everywhere<number>(cores, 64)
      const quit = cores.channel<void>(0, { capacity: 1 })
      const quitting = cores.give(quit, 1)
      const read = async (): Promise<number[]> => {
        const values: number[] = []
        for (;;) {
          const got = receiver!.tryReceive() ?? (await select({ value: receiver!.receiving(), quit: quit.receiving() }))
          if ('case' in got && got.case === 'quit') return values
          values.push(got.value!)
        }
      }
      const values = read()
      await cores.sim.sleep(5)
      await burst(cores, sender!, 12)
      quitting.close()
      expect(await values).toEqual(upTo(12))
    }))
})

test.each([
  { napMs: 2, isCrowded: false },
  { napMs: 8, isCrowded: true },
])('a busy channel wakes its receiver every $napMs ms (more threads than cores: $isCrowded)', ({ napMs, isCrowded }) =>
  onRings(async cores => {
    const [receiver, sender] = everywhere<number>(cores, 1_024)
    chanOf(receiver!).core.platform.isCrowded = () => isCrowded
    const arrivals = Array.fromAsync(receiver!, () => cores.sim.now())
    await cores.sim.sleep(5)
    await burst(cores, sender!, 300)
    sender!.close()
    const steady = (await arrivals).slice(100, 200)
    const longestGap = Math.max(...steady.slice(1).map((time, at) => time - steady[at]!))
    expect(longestGap).toBeGreaterThan(napMs / 3)
    expect(longestGap).toBeLessThanOrEqual(napMs)
  }),
)

test('the home leaves a receiver for the only sender when a second receiver joins', () =>
  onRings(async cores => {
    const [sender, first, second] = everywhere<number>(cores, 8)
    const pool = [Array.fromAsync(first!)]
    for (const n of upTo(500)) await sender!.send(n)
    await cores.sim.sleep(10)
    expect(chanOf(first!).home).toBeDefined()
    pool.push(Array.fromAsync(second!))
    for (const n of upTo(3_000)) await sender!.send(n)
    await cores.sim.sleep(10)
    expect(chanOf(sender!).home).toBeDefined()
    sender!.close()
    expect((await Promise.all(pool)).flat()).toHaveLength(3_500)
  }))

describe('trySend and tryReceive on a ring', () => {
  test('trySend succeeds once more for each receiver that waits in a select', () =>
    onRings(async cores => {
      const [sender, ...receivers] = everywhere<number>(cores, 1)
      const waits = [0, 1, 0].map(at => cores.receive(receivers[at]!, 'select'))
      await cores.sim.sleep(5)
      expect(upTo(5).map(n => sender!.trySend(n))).toEqual([true, true, true, true, false])
      expect(await Promise.all(waits)).toEqual([0, 1, 2])
    }))

  test('a value that cannot be sent fails with a NotSendable that has its path', () =>
    onRings(async cores => {
      const [, sender] = everywhere<unknown>(cores, 1)
      await expect(sender!.send({ run() {} })).rejects.toThrow(/^channel: value.run/)
    }))

  test('tryReceive finds a value that another thread has just sent', () =>
    onRings(async cores => {
      const [, sender, receiver] = everywhere<number>(cores, 2)
      expect([1, 2, 3].map(n => sender!.trySend(n))).toEqual([true, true, false])
      expect(upTo(3).map(() => receiver!.tryReceive()?.value)).toEqual([1, 2, undefined])
      sender!.close()
      expect([receiver!.closed, receiver!.tryReceive()?.done]).toEqual([true, true])
    }))

  test('trySend succeeds once more for each waiting receiver, and tryReceive leaves those their values', () =>
    onRings(async cores => {
      const [sender, ...receivers] = everywhere<number>(cores, 1)
      const waits = [0, 1, 0].map(at => receivers[at]!.receive())
      await cores.sim.sleep(5)
      expect(sender!.trySend(0)).toBe(true)
      expect(sender!.tryReceive()).toBeUndefined()
      expect([1, 2, 3, 4].map(n => sender!.trySend(n))).toEqual([true, true, true, false])
      expect((await Promise.all(waits)).map(({ value }) => value)).toEqual([0, 1, 2])
    }))

  const pollers = [0, 1, 2].flatMap(sender => [0, 1, 2].map(receiver => ({ sender, receiver })))
  test.each(pollers)('tries on thread $receiver find every value of thread $sender', ({ sender, receiver }) =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 64)
      for (let round = 0; round < 20; round++) {
        for (const n of upTo(64)) await ends[sender]!.send(n)
        for (const n of upTo(64)) {
          const got = round % 2 === 0 ? ends[receiver]!.tryReceive() : trySelect({ next: ends[receiver]!.receiving() })
          expect(got?.value, `round ${round}`).toBe(n)
          await cores.sim.sleep(0.1)
        }
      }
    }),
  )

  test('a thread that tries now and then finds every value, while another receives most', () =>
    onRings(async cores => {
      const [sender, steady, poller] = everywhere<number>(cores, 8)
      expect(poller!.tryReceive()).toBeUndefined()
      for (const n of upTo(600)) {
        await sender!.send(n)
        expect(n % 35 === 34 ? poller!.tryReceive() : await steady!.receive()).toEqual({ value: n })
        await cores.sim.sleep(0.1)
      }
    }))

  test.each([1, 40])('a channel outlives the worker that made it, once another thread has polled %i values', count =>
    onRings(async cores => {
      cores.sim.on('threadLost', () => {})
      const made = cores.channel<number>(1, { capacity: 64 })
      const [sender, poller] = [cores.give(made, 2), cores.give(made, 0)]
      await cores.sim.sleep(10)
      for (const n of upTo(50)) await sender.send(n)
      expect(upTo(count).map(() => poller.tryReceive()?.value)).toEqual(upTo(count))
      await cores.sim.sleep(20)
      cores.sim.loseThread(1)
      await cores.sim.sleep(50)
      await sender.send(50)
      expect(upTo(51 - count).map(() => poller.tryReceive()?.value)).toEqual(upTo(51).slice(count))
    }),
  )

  test('a thread that has tried once finds a value after the home has passed many to itself', () =>
    onRings(async cores => {
      const [home, poller] = everywhere<number>(cores, 8)
      expect(poller!.tryReceive()).toBeUndefined()
      for (const n of upTo(1_000)) await home!.send(n).then(() => home!.receive())
      await home!.send(7)
      expect(poller!.tryReceive()).toEqual({ value: 7 })
    }))

  test('the first tryReceive finds the end of a channel that was closed before it was shared', () =>
    onRings(async cores => {
      const home = cores.channel<number>(0, { capacity: 2 })
      home.close()
      expect(cores.give(home, 1).tryReceive()?.done).toBe(true)
    }))

  test('the first tryReceive finds the end of a channel whose last value was large', () =>
    onRings(async cores => {
      const [home, sender, poller] = everywhere<string>(cores, 2)
      await sender!.send(LARGE)
      sender!.close()
      await cores.sim.sleep(20)
      expect((await home!.receive()).value).toBe(LARGE)
      await cores.sim.sleep(20)
      expect(poller!.tryReceive()?.done).toBe(true)
    }))

  test.each([0, 0.5, 20])('trySend counts exactly %i ms after a large value has sealed the ring', ms =>
    onRings(async cores => {
      const ends = everywhere<string>(cores, 5)
      expect([ends[2]!.trySend('a'), ends[1]!.trySend(LARGE)]).toEqual([true, true])
      if (ms > 0) await cores.sim.sleep(ms)
      expect([2, 1, 0, 2, 1, 0].map(at => ends[at]!.trySend('b'))).toEqual([true, true, true, false, false, false])
      ends[0]!.close()
      expect((await Array.fromAsync(ends[2]!)).map(({ length }) => length).toSorted((a, b) => a - b)).toEqual([
        1,
        1,
        1,
        1,
        LARGE.length,
      ])
    }),
  )
})

describe("a channel's buffer returns to shared memory", () => {
  const passesWithoutHome = async (cores: Cores, ends: Channel<unknown>[]): Promise<void> => {
    await cores.sim.sleep(20)
    const [sender, receiver] = ends.filter(end => chanOf(end).home === undefined)
    expect([sender!.trySend(7), receiver!.tryReceive()]).toEqual([true, { value: 7 }])
  }

  test.each([0, 1, 2])('a channel gets a new ring after thread %i has received a large value', thread =>
    onRings(async cores => {
      const ends = everywhere<unknown>(cores, 4)
      await ends[1]!.send(LARGE)
      await cores.sim.sleep(20)
      expect(hasRing(ends[0]!)).toBe(false)
      expect((await ends[thread]!.receive()).value).toBe(LARGE)
      await passesWithoutHome(cores, ends)
    }),
  )

  test('a channel gets a new ring after its home has moved with a large value', () =>
    onRings(async cores => {
      const ends = everywhere<unknown>(cores, 4)
      await ends[1]!.send(LARGE)
      await ends[1]!.send({ second: true })
      await cores.call(ends[2]!)
      expect(ends[2]!.tryReceive()?.value).toBe(LARGE)
      await cores.sim.sleep(20)
      expect(ends[0]!.tryReceive()).toEqual({ value: { second: true } })
      await passesWithoutHome(cores, ends)
    }))

  test('a channel gets a new ring after the loss of a sender, whose values stay', () =>
    onRings(async cores => {
      cores.sim.on('threadLost', () => {})
      const [home, lost, other] = everywhere<number>(cores, 4)
      await Promise.all([lost!.send(1), other!.send(2)])
      cores.sim.loseThread(1)
      await cores.sim.sleep(50)
      expect(upTo(3).map(() => other!.tryReceive()?.value)).toEqual([1, 2, undefined])
      expect(hasRing(home!)).toBe(true)
    }))

  test('the ring buffer grows when it holds more values than its initial size', () =>
    onRings(async cores => {
      const [home, sender, receiver] = everywhere<number>(cores, 1_000_000)
      for (const n of upTo(3_000)) expect(sender!.trySend(n)).toBe(true)
      await cores.sim.sleep(20)
      expect(hasRing(home!)).toBe(true)
      expect(upTo(3_000).map(() => receiver!.tryReceive()?.value)).toEqual(upTo(3_000))
    }))

  test.each([2 ** 31, 2 ** 32 + 1, 2 ** 53])(
    'a channel of capacity %i holds a backlog that is too large for shared memory',
    capacity =>
      onRings(async cores => {
        const [home, sender, receiver] = everywhere<string>(cores, capacity)
        const values = upTo(100).map(n => String(n).padEnd(50_000))
        for (const value of values) expect(sender!.trySend(value)).toBe(true)
        await cores.sim.sleep(50)
        expect(hasRing(home!)).toBe(false)
        sender!.close()
        expect(await Array.fromAsync(receiver!)).toEqual(values)
      }),
  )

  test('a channel gets a ring again when another thread uses it, after one thread has passed values only to itself', () =>
    onRings(async cores => {
      const ends = everywhere<unknown>(cores, 4)
      for (const n of upTo(1_000)) {
        await ends[1]!.send(n)
        expect((await ends[1]!.receive()).value).toBe(n)
        if (n % 10 === 0) await cores.sim.sleep(1)
      }
      expect([chanOf(ends[1]!).home !== undefined, hasRing(ends[1]!)]).toEqual([true, false])
      await Promise.all([ends[2]!.send(1), ends[1]!.receive()])
      await passesWithoutHome(cores, ends)
    }))

  test('a channel gets a ring when the arena has room again, and loses no value while it is full', () =>
    onRings(async cores => {
      const ends = everywhere<unknown>(cores, 100)
      for (const n of upTo(100)) await ends[1]!.send([n, 'x'.repeat(100_000)])
      await cores.sim.sleep(50)
      expect(hasRing(ends[0]!)).toBe(false)
      for (const n of upTo(100)) expect(((await ends[0]!.receive()).value as number[])[0]).toBe(n)
      await cores.sim.sleep(100)
      await passesWithoutHome(cores, ends)
    }))
})

describe('the memory of rings', () => {
  test('ring memory stays flat while channels come and go, with unread values', () =>
    onCollected(
      async cores => {
        const sizes: number[] = []
        for (const n of upTo(300)) {
          const [home, sender, receiver] = everywhere<string>(cores, 128)
          for (const _ of upTo(4)) await sender!.send('x'.repeat(500))
          await receiver!.receive()
          expect(hasRing(home!)).toBe(true)
          for (const end of [sender!, receiver!]) collect(end)
          await cores.sim.sleep(10)
          if (n === 20 || n === 299) sizes.push(takenBytes(cores))
        }
        expect(sizes[1]).toBe(sizes[0])
      },
      { rings: true },
    ))

  test('ring memory is given back by an idle channel whose values have been received', () =>
    onRings(async cores => {
      const [home, sender] = everywhere<string>(cores, 200)
      for (const _ of upTo(200)) await sender!.send('x'.repeat(2_000))
      const full = takenBytes(cores)
      for (const _ of upTo(200)) await home!.receive()
      expect(takenBytes(cores)).toBeLessThan(full / 10)
    }))

  test('ring memory is given back by an idle channel that has held many values, which stays on a ring', () =>
    onRings(async cores => {
      const [home, sender, receiver] = everywhere<number>(cores, 20_000)
      for (const n of upTo(10_000)) await sender!.send(n)
      await cores.sim.sleep(50)
      for (const n of upTo(10_000)) expect((n % 2 ? receiver! : home!).tryReceive()).toEqual({ value: n })
      const waiting = receiver!.receive()
      await cores.sim.sleep(50) // the home moves to the thread that has polled
      const grown = takenBytes(cores)
      await cores.sim.sleep(10_000)
      takenBytes(cores)
      await cores.sim.sleep(50)
      expect(takenBytes(cores)).toBeLessThan(grown / 4)
      expect(hasRing(receiver!)).toBe(true)
      await sender!.send(7)
      expect(await waiting).toEqual({ value: 7 })
    }))

  test('ring memory is given back by a lost thread, for its values and for its own rings', () =>
    onRings(async cores => {
      cores.sim.on('threadLost', () => {})
      let lost = 0
      cores.sim.on('deadLetter', ({ count }) => void (lost += count))
      const [home, sender] = everywhere<string>(cores, 200)
      const own = cores.give(cores.channel<string>(1, { capacity: 200 }), 2)
      for (const _ of upTo(100)) await Promise.all([sender!.send('x'.repeat(2_000)), own.send('x'.repeat(2_000))])
      const full = takenBytes(cores)
      cores.sim.loseThread(1)
      await cores.sim.sleep(2_000)
      for (const _ of upTo(100)) expect((await home!.receive()).value).toHaveLength(2_000)
      await expect(own.receive()).rejects.toMatchObject({ code: 'thread-lost' })
      expect(takenBytes(cores)).toBeLessThan(full / 10)
      expect(lost).toBe(100)
    }))
})
