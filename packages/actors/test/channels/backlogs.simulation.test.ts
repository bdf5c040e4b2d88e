// Large backlogs and late threads on a ring: no value is copied again and again, and no thread waits for a blocked one.
// BACKLOG sets the number of values that each reason for a seal meets.
import { select } from '@troupe/actors'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { Ring } from '../../src/core/channels/ring/ring.ts'
import { Gauge } from '../../src/core/channels/ring/gauge.ts'
import type { ReasonToMoveBufferToHeap } from '../../src/core/channels/way-choice.ts'
import { chanOf } from './cores.ts'
import { block, everywhere, hasRing, onRings, upTo } from './ring-cores.ts'

afterEach(() => void vi.restoreAllMocks())

/** Returns a function that tells how many values have been written to a ring, and how many rings have been emptied. */
function countCopies(): () => { pushes: number; seals: number } {
  const [push, empty] = [vi.spyOn(Ring.prototype, 'push'), vi.spyOn(Ring.prototype, 'empty')]
  return () => ({ pushes: push.mock.calls.length, seals: empty.mock.calls.length })
}

/** Returns a function that tells how many values have been written to the rings of a channel, without its previews. */
function countCopiedValues(capacity: number): () => number {
  const [create, push] = [vi.spyOn(Ring, 'create'), vi.spyOn(Ring.prototype, 'push')]
  return () => {
    const rings = create.mock.results
      .filter((_, at) => create.mock.calls[at]![1] === capacity)
      .map(({ value }) => value)
    return push.mock.contexts.filter(ring => rings.includes(ring)).length
  }
}

describe("a channel's cost per value does not grow with its backlog of unreceived values", () => {
  test.each([
    { capacity: 2_000, filler: 1, readers: [0] },
    { capacity: 12_000, filler: 1, readers: [0, 2] },
    { capacity: 6_000, filler: 0, readers: [0] },
  ])(
    'threads $readers read a full channel of capacity $capacity, filled by thread $filler, without copying its buffer',
    ({ capacity, filler, readers }) =>
      onRings(async cores => {
        const ends = everywhere<number>(cores, capacity)
        const copies = countCopies()
        for (const n of upTo(capacity)) await ends[filler]!.send(n)
        for (const n of upTo(1_500)) {
          expect(await cores.receive(ends[readers[n % readers.length]!]!, n % 3 ? 'receive' : 'select')).toBe(n)
          await ends[1]!.send(capacity + n)
          if (n % 50 === 0) await cores.sim.sleep(5)
        }
        expect(copies()).toEqual({ pushes: capacity + 1_500, seals: 0 })
      }),
  )

  test('the backlog is copied into shared memory only once, however many received values are put back', () =>
    onRings(async cores => {
      const [home, sender, receiver] = everywhere<number>(cores, 5_000)
      for (const n of upTo(5_000)) await sender!.send(n)
      const copies = countCopies()
      for (const n of upTo(20)) {
        chanOf(receiver!).putBack((await receiver!.receive()).value)
        await cores.sim.sleep(100)
        expect(await receiver!.receive()).toEqual({ value: n })
      }
      // At the home, each pause costs two previews of the first 64 values.
      expect(copies().pushes).toBeLessThan(5_000 + 21 * 2 * 64)
      expect(copies().seals).toBe(2)
      for (const n of upTo(5_000).slice(20)) expect(await home!.receive()).toEqual({ value: n })
      await sender!.send(0)
      await cores.sim.sleep(100)
      expect(hasRing(home!)).toBe(true)
    }))

  test('a backlog that was moved to the heap returns to shared memory when another thread calls tryReceive', () =>
    onRings(async cores => {
      const [home, sender, receiver] = everywhere<number>(cores, 5_000)
      for (const n of upTo(5_000)) await sender!.send(n)
      for (const _ of upTo(2)) {
        chanOf(receiver!).putBack((await receiver!.receive()).value)
        await cores.sim.sleep(100)
      }
      expect(hasRing(home!)).toBe(false)
      expect(receiver!.tryReceive()).toEqual({ value: 0 })
      await cores.sim.sleep(20)
      expect(upTo(4_999).map(() => receiver!.tryReceive()?.value)).toEqual(upTo(5_000).slice(1))
    }))

  const REASONS: ReasonToMoveBufferToHeap[] = [
    'sealed',
    'order',
    'threadEnded',
    'localUse',
    'oversized',
    'otherNode',
    'misfit',
  ]
  REASONS.push('inTransit', 'returnedValue', 'overtaken', 'leaving', 'failure')
  describe.each([Number(process.env['BACKLOG'] ?? 2_000)])('a backlog of %i values', count => {
    test.each(REASONS)(
      "that a thread polls enters at most two more rings, however often '%s' asks for the home",
      reason =>
        onRings(async cores => {
          const [home, sender, poller] = everywhere<number>(cores, count)
          for (const n of upTo(count)) sender!.trySend(n)
          const copied = countCopiedValues(count)
          expect(poller!.tryReceive()).toEqual({ value: 0 })
          for (const n of upTo(10)) {
            await cores.sim.sleep(100)
            chanOf([home, poller][n % 2]!).requestBufferMoveToHeap(reason)
            expect(await poller!.receive()).toEqual({ value: n + 1 })
          }
          expect(copied()).toBeLessThanOrEqual(2 * count)
        }),
    )

    test('the backlog is copied into shared memory once, however often other threads get and drop the channel', () =>
      onRings(async cores => {
        const home = cores.channel<number>(0, { capacity: count })
        for (const n of upTo(count)) home.trySend(n)
        const copied = countCopiedValues(count)
        for (const n of upTo(5)) {
          const { proxy } = chanOf(cores.give(home, 1))
          await cores.sim.sleep(20)
          cores.core(1).channels.entries.disown(proxy!.entry)
          await cores.sim.sleep(20)
          expect([chanOf(home).key, home.tryReceive()]).toEqual([undefined, { value: n }])
        }
        expect(copied()).toBe(count)
      }))

    test('the backlog is copied only once, even if a racing sender foils each move into shared memory', () =>
      onRings(async cores => {
        const home = cores.channel<number>(0, { capacity: count })
        for (const n of upTo(count)) home.trySend(n)
        const copied = countCopiedValues(count)
        vi.spyOn(Gauge.prototype, 'lend').mockReturnValue(false)
        const reader = cores.give(home, 1)
        for (const n of upTo(5)) expect(await cores.sim.sleep(20).then(() => reader.receive())).toEqual({ value: n })
        expect(copied()).toBe(count)
      }))
  })

  test.each([1, 2])(
    "the values in a channel's enlarged shared-memory buffer stay in order if thread %i is lost",
    lost =>
      onRings(async cores => {
        cores.sim.on('threadLost', () => {})
        const ends = everywhere<number>(cores, 1e9)
        for (const n of upTo(6_000)) await ends[1]!.send(n)
        for (const n of upTo(1_100)) expect(await ends[2]!.receive()).toEqual({ value: n })
        cores.sim.loseThread(lost)
        await cores.sim.sleep(2_000)
        ends[0]!.close()
        expect(await Array.fromAsync(ends[0]!)).toEqual(upTo(6_000).slice(1_100))
      }),
  )
})

test.each([1_025, 2_000, 20_000, 2 ** 40])(
  "a channel's backlog is delivered while the thread that owns the channel is blocked, with capacity %i",
  capacity =>
    onRings(async cores => {
      const [, sender, receiver] = everywhere<number>(cores, capacity)
      const count = Math.min(capacity, 7_000)
      block(cores, 0)
      for (const n of upTo(count)) expect(sender!.trySend(n)).toBe(true)
      expect(sender!.trySend(count)).toBe(count < capacity)
      sender!.close()
      expect(await Array.fromAsync(receiver!)).toEqual(upTo(count + Number(count < capacity)))
    }),
)

describe.each([1, 2, 128, 3_000])("on a full channel of capacity %i, a blocked thread's sender", capacity => {
  test.each(['send', 'select'])('holds up no other sender, and gets its turn afterwards: %s', how =>
    onRings(async cores => {
      const [receiver, free, busy] = everywhere<number>(cores, capacity)
      while (free!.trySend(-1));
      let isSent = false
      void (how === 'send' ? busy!.send(-2) : select({ it: busy!.sending(-2) })).then(() => (isSent = true))
      await cores.sim.sleep(5)
      const feeding = (async () => {
        while (!isSent) await free!.send(0)
      })()
      const startedAt = cores.sim.now()
      const release = block(cores, 2)
      for (const _ of upTo(capacity + 5)) await receiver!.receive()
      expect(cores.sim.now() - startedAt).toBeLessThan(20)
      release()
      const rest = Array.fromAsync(receiver!)
      await feeding
      receiver!.close()
      expect((await rest).filter(value => value === -2)).toHaveLength(1)
    }),
  )
})
