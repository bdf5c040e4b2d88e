// A ring whose home moves between threads: it stays open, also when threads are blocked, and its values outlive every
// thread but the home. SEEDS sets the number of runs of the search.
import type { Channel } from '@troupe/actors'
import { describe, expect, test } from 'vitest'
import { Random } from '../../src/testing/simulation/random.ts'
import { collect, collectByHand, onCollected } from './collected.ts'
import { chanOf, type Cores } from './cores.ts'
import { block, everywhere, LARGE, onRings, takenBytes, upTo } from './ring-cores.ts'

collectByHand()

const SEEDS = Number(process.env['SEEDS'] ?? 50)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)

const homeOf = (ends: Channel<any>[]): number => ends.findIndex(end => chanOf(end).home !== undefined)
/** Sends the home on its way from thread `from` to thread `to`. It arrives when the returned function is called. */
async function beginMove(cores: Cores, ends: Channel<any>[], from: number, to: number): Promise<() => void> {
  await cores.sim.sleep(10)
  const release = cores.hold(from, to)
  const chan = chanOf(ends[to]!)
  await cores.until(() => {
    ;(chan.remote ?? chan.proxy)!.requestHome()
    return homeOf(ends) < 0
  })
  return release
}
/** Makes a thread write to whatever shared memory is free. */
function overwriteFreeMemory(cores: Cores, thread: number): void {
  const { arena } = cores.core(thread).channels.ensureRings()
  const blocks = upTo(500).map(() => arena.allocate(1024))
  expect(blocks).not.toContain(0)
  for (const block of blocks) arena.bytes.fill(0xa5, block, block + 1024)
  for (const block of blocks) arena.free(block)
}

describe('a ring stays open while its home moves', () => {
  test('tries on all threads are exact while the home is on its way', () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 4)
      await beginMove(cores, ends, 0, 1)
      expect([0, 1, 2, 0, 1].map((thread, n) => ends[thread]!.trySend(n))).toEqual([true, true, true, true, false])
      expect([2, 1, 0, 2, 1].map(thread => ends[thread]!.tryReceive()?.value)).toEqual([0, 1, 2, 3, undefined])
    }))

  test.each([undefined, 0, 1, 2])('receivers keep their order if thread %s seals the ring during the move', sealer =>
    onRings(async cores => {
      const ends = everywhere<[number, string?]>(cores, 8)
      const threads = [1, 2, 0, 1, 0, 2]
      const waits: Promise<[number, string?] | undefined>[] = []
      for (const thread of threads) {
        waits.push(cores.receive(ends[thread]!, 'receive'))
        await cores.sim.sleep(3)
      }
      const release = await beginMove(cores, ends, 0, 1)
      const sender = ends[sealer ?? 0]!
      const sends = upTo(6).map(n => sender.send(n === 0 && sealer !== undefined ? [n, LARGE] : [n]))
      await cores.sim.sleep(10)
      release()
      await Promise.all(sends)
      // Without a seal, the move keeps a wake-up from thread 1 for so long that the others go ahead.
      const order = sealer === undefined ? [4, 0, 1, 5, 2, 3] : upTo(6)
      expect((await Promise.all(waits)).map(value => value![0])).toEqual(order)
    }),
  )

  test('a home that has moved opens a new ring once it has received a large value', () =>
    onRings(async cores => {
      const ends = everywhere<string>(cores, 8)
      ;(await beginMove(cores, ends, 0, 1))()
      await cores.sim.sleep(10)
      for (const value of [LARGE, 'small']) await ends[1]!.send(value)
      await ends[1]!.receive()
      await cores.sim.sleep(10)
      expect(ends[2]!.tryReceive()).toEqual({ value: 'small' })
    }))

  test('a channel outlives the worker that made it, if several threads poll it', () =>
    onRings(async cores => {
      cores.sim.on('threadLost', () => {})
      const ends = everywhere<number>(cores, 64, 1)
      for (const n of upTo(60)) await ends[n % 3]!.send(n)
      for (const n of upTo(40)) {
        expect(ends[2 * (n % 2)]!.tryReceive()).toEqual({ value: n })
        await cores.sim.sleep(1)
      }
      cores.sim.loseThread(1)
      await cores.sim.sleep(50)
      overwriteFreeMemory(cores, 2)
      expect(upTo(20).map(n => ends[2 * (n % 2)]!.tryReceive()?.value)).toEqual(upTo(60).slice(40))
    }))

  test('the values of a sender that is lost during the move arrive', () =>
    onRings(async cores => {
      cores.sim.on('threadLost', () => {})
      const ends = everywhere<string>(cores, 8)
      for (const n of upTo(8)) await ends[2]!.send(`value ${n}`)
      const release = await beginMove(cores, ends, 0, 1)
      cores.sim.loseThread(2)
      await cores.sim.sleep(50)
      overwriteFreeMemory(cores, 0)
      release()
      for (const n of upTo(8)) expect(await ends[1]!.receive()).toEqual({ value: `value ${n}` })
    }))
})

describe('the home of a ring follows its present users', () => {
  async function pass(
    cores: Cores,
    sender: Channel<number>,
    receivers: Channel<number>[],
    count: number,
  ): Promise<void> {
    for (const n of upTo(count)) {
      await sender.send(n)
      await receivers[n % receivers.length]!.receive()
      if (n % 8 === 0) await cores.sim.sleep(1)
    }
    await cores.sim.sleep(10)
  }

  test('the home leaves a worker for the only receiver, although an end is still in transit', () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 8, 1)
      cores.giving(ends[1]!.sender)
      await pass(cores, ends[0]!, [ends[2]!], 100)
      expect(homeOf(ends)).toBe(2)
    }))

  test.each(['polled', 'received'])('the home ends at the only receiver, although another thread has %s before', what =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 8, 1)
      if (what === 'polled') ends[1]!.tryReceive()
      else await pass(cores, ends[1]!, [ends[1]!], 1)
      await pass(cores, ends[1]!, [ends[2]!], 2_000)
      expect(homeOf(ends)).toBe(2)
    }),
  )

  test.each([
    { earlier: 0, count: 100 },
    { earlier: 1, count: 1_200 },
  ])("the home goes to a pool's feeder within $count values, after $earlier of another sender", ({ earlier, count }) =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 8, 1)
      await pass(cores, ends[1]!, [ends[1]!], earlier)
      await pass(cores, ends[0]!, [ends[1]!, ends[2]!], count)
      expect(homeOf(ends)).toBe(0)
    }),
  )

  test("the home goes to a pool's feeder that has sent all jobs before the workers start", () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 200, 1)
      for (const n of upTo(200)) await ends[0]!.send(n)
      for (const n of upTo(20)) await ends[1 + (n % 2)]!.receive()
      await cores.sim.sleep(10)
      expect(homeOf(ends)).toBe(0)
    }))

  test('the home does not go to a sender that builds a backlog for slow workers', () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 5_000)
      await cores.sim.sleep(10)
      for (const n of upTo(1_000)) {
        // Each worker takes one job, and is then busy with it.
        if (n === 0) for (const thread of [0, 2]) void ends[thread]!.receive()
        await ends[1]!.send(n)
      }
      await cores.sim.sleep(10)
      expect(homeOf(ends)).toBe(0)
    }))

  test('the home stays if a large backlog has built up since a thread asked for it', () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 5_000)
      for (const n of upTo(4_110)) await ends[0]!.send(n)
      await cores.sim.sleep(100)
      for (const _ of upTo(20)) await ends[0]!.receive()
      await ends[1]!.receive()
      const release = cores.hold(1, 0)
      ends[1]!.tryReceive()
      for (const n of upTo(20)) await ends[0]!.send(n)
      release()
      await cores.sim.sleep(100)
      expect(homeOf(ends)).toBe(0)
    }))

  test('the home does not go to the sender when one receiver follows another', () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 8)
      await pass(cores, ends[1]!, [ends[2]!], 1)
      await pass(cores, ends[1]!, [ends[0]!], 200)
      expect(homeOf(ends)).toBe(0)
    }))

  test('the home leaves a worker for a receiver whose waits all expire', () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 8, 1)
      for (const _ of upTo(20)) await expect(ends[2]!.receive({ deadline: 5 })).rejects.toThrow(/no value/)
      expect(homeOf(ends)).toBe(2)
    }))

  test('the home stays with a large backlog, and goes to the only receiver once that has shrunk', () =>
    onRings(async cores => {
      const ends = everywhere<number>(cores, 5_000)
      for (const n of upTo(5_000)) await ends[0]!.send(n)
      const homes: number[] = []
      for (const count of [800, 200]) {
        await cores.sim.sleep(2_000)
        for (const _ of upTo(count)) await ends[1]!.receive()
        await cores.sim.sleep(10)
        homes.push(homeOf(ends))
      }
      expect(homes).toEqual([0, 1])
    }))

  test("a thread that has polled the main thread's channel finds a large value at its first try", () =>
    onRings(async cores => {
      const ends = everywhere<string>(cores, 8)
      await cores.sim.sleep(10)
      ends[1]!.tryReceive()
      await cores.sim.sleep(10)
      for (const value of ['small', LARGE]) await ends[0]!.send(value)
      await cores.sim.sleep(10)
      expect(upTo(3).map(() => ends[1]!.tryReceive()?.value?.length)).toEqual([5, LARGE.length, undefined])
    }))
})

test('receivers fail if the loss of the former home has cut off the only sender', () =>
  onRings(async cores => {
    cores.sim.on('threadLost', () => {})
    const ends = everywhere<number>(cores, 8, 1)
    await ends[0]!.send(1)
    await ends[2]!.receive()
    const release = cores.hold(0, 1)
    const releaseAnswer = cores.hold(2, 0)
    ;(await beginMove(cores, ends, 1, 2))()
    await cores.until(() => homeOf(ends) === 2)
    release()
    await cores.sim.sleep(20)
    const waiting = ends[2]!.receive()
    waiting.catch(() => {})
    cores.sim.loseThread(1)
    await cores.sim.sleep(20)
    releaseAnswer()
    expect(() => ends[0]!.close()).toThrow(/lost/)
    expect(await cores.fate(waiting)).toMatchObject({ code: 'thread-lost' })
  }))

describe('the memory of a ring whose home has moved', () => {
  test('ring memory stays flat while channels move, and are collected on their creator first', () =>
    onCollected(
      async cores => {
        const sizes: number[] = []
        for (const n of upTo(200)) {
          const ends = everywhere<string>(cores, 128)
          for (const _ of upTo(4)) await ends[0]!.send('x'.repeat(500))
          await cores.call(ends[1]!)
          collect(ends[0]!)
          await cores.sim.sleep(10)
          overwriteFreeMemory(cores, 0)
          expect(ends[2]!.tryReceive()?.value).toHaveLength(500)
          await cores.sim.sleep(10)
          for (const end of ends.slice(1)) collect(end)
          await cores.sim.sleep(10)
          if (n === 20 || n === 199) sizes.push(takenBytes(cores))
        }
        expect(sizes[1]).toBe(sizes[0])
      },
      { rings: true },
    ))

  test('the creator frees the rings whose home is lost, and their values are dead letters', () =>
    onRings(async cores => {
      cores.sim.on('threadLost', () => {})
      let lost = 0
      cores.sim.on('deadLetter', ({ count }) => void (lost += count))
      const channels = upTo(50).map(() => everywhere<string>(cores, 1_000))
      for (const ends of channels) await ends[0]!.send('x'.repeat(2_000)).then(() => cores.call(ends[1]!))
      const full = takenBytes(cores)
      cores.sim.loseThread(1)
      await cores.sim.sleep(2_000)
      expect([lost, takenBytes(cores) < full / 10]).toEqual([50, true])
      overwriteFreeMemory(cores, 0)
      for (const ends of channels) expect(() => ends[2]!.tryReceive()).toThrow(/lost/)
    }))
})

test.each(upTo(SEEDS).map(n => FIRST_SEED + n))(
  'tries on a moving channel answer like a plain queue, and a crash loses all or nothing: seed %i',
  seed =>
    onRings(
      async cores => {
        cores.sim.on('threadLost', () => {})
        const random = new Random(seed)
        const capacity = [1, 3, 16][random.below(3)]!
        const ends = everywhere<string>(cores, capacity, random.below(3))
        const queue: string[] = []
        let release: (() => void) | undefined
        for (const step of upTo(100 + random.below(300))) {
          const end = ends[random.below(3)]!
          const action = random.below(12)
          if (action < 4) {
            const isSent = end.trySend(`value ${step}`)
            expect(isSent).toBe(queue.length < capacity)
            if (isSent) queue.push(`value ${step}`)
          } else if (action < 7) expect(end.tryReceive()?.value).toBe(queue.shift())
          else if (action < 9) chanOf(end).proxy?.requestHome()
          else if (action > 9) await cores.sim.sleep(random.below(20))
          else {
            release?.()
            release = random.below(2) === 0 ? block(cores, random.below(3)) : undefined
          }
        }
        const lost = 1 + random.below(2)
        release?.()
        release = cores.hold(0, 3 - lost)
        cores.sim.loseThread(lost)
        await cores.sim.sleep(random.below(20))
        overwriteFreeMemory(cores, 0)
        release()
        await cores.sim.sleep(200)
        overwriteFreeMemory(cores, 3 - lost)
        const outcomes = await Promise.all(queue.map(() => cores.fate(ends[0]!.receive())))
        const isLost = chanOf(ends[0]!).broken !== undefined && homeOf(ends) !== 0
        expect(outcomes).toMatchObject(queue.map(value => (isLost ? { code: 'thread-lost' } : { value })))
      },
      { seed, latency: 1 + (seed % 3) },
    ),
)
