// Lanes and event loops on real threads: order and contents under load, waking without fail, threads that end at any
// point. REPEATS in the environment says how often.
import { Worker } from 'node:worker_threads'
import { afterEach, describe, expect, test } from 'vitest'
import { Clock } from '../src/runtime/lanes/clock.ts'
import { EventLoop } from '../src/runtime/threads/event-loop.ts'
import { HEAD, TAIL } from '../src/runtime/lanes/lane.ts'
import { Lanes } from '../src/runtime/lanes/lanes.ts'
import { SharedMemory } from '../src/runtime/lanes/shared-memory.ts'
import { CLOSE, GATE, PING, PLAIN } from './lanes.worker.ts'
import type { Role } from './lanes.worker.ts'
import { numbered, NumberedFrames } from './numbered-frames.ts'
import type { Numbered } from './numbered-frames.ts'

const REPEATS = Number(process.env['REPEATS'] ?? 8)
const pause = (ms: number) => new Promise<void>(done => setTimeout(done, ms))
const upTo = (end: number, start = 0) => Array.from({ length: Math.max(end - start, 0) }, (_, i) => start + i)

/** Thread 0 and what it needs to start others. */
class Stage {
  readonly clock = new Clock()
  readonly counts = new Int32Array(new SharedArrayBuffer(128))
  readonly memory: SharedMemory
  readonly lanes: Lanes
  readonly loop: EventLoop
  readonly frames = new NumberedFrames(11_000_000)
  readonly workers: Worker[] = []
  readonly errors: unknown[] = []
  expecting = false
  onFrame: (frame: Numbered) => void = () => {}

  constructor(threads: number, total?: number) {
    this.memory = SharedMemory.create(threads, { cores: 2, total })
    this.lanes = new Lanes(this.memory, 0)
    this.loop = new EventLoop({
      lanes: this.lanes,
      clock: this.clock,
      run: () => false,
      receive: numbered(frame => this.onFrame(frame)),
      expecting: () => this.expecting,
    })
    stages.push(this)
  }
  /** Starts a thread; resolves when it is there, with what its clock said. */
  async start(self: number, role: Partial<Role>): Promise<{ worker: Worker; exit: Promise<number>; said: number }> {
    const { memory, clock, counts } = this
    const parts = { parts: memory.buffers, origin: clock.origin, counts: counts.buffer, self }
    const usual = { plays: 'echo', to: 0, pings: 0, lengths: [32], expecting: true }
    // Not the test runner's own arguments: Node runs the file as it stands.
    const url = new URL('./lanes.worker.ts', import.meta.url)
    const worker = new Worker(url, { workerData: { ...usual, ...parts, ...role }, execArgv: [] })
    this.workers.push(worker)
    worker.on('error', error => this.errors.push(error))
    const exit = new Promise<number>(done => worker.once('exit', done))
    // A rally blocks its thread at once, until the gate opens.
    if (role.plays === 'rally') return { worker, exit, said: 0 }
    return { worker, exit, said: await new Promise<number>(done => worker.once('message', done)) }
  }
  post(to: number, kind: number, number: number, length = 32): boolean {
    const taken = this.lanes.post(to, this.frames.write(kind, number, length), length, kind === CLOSE)
    this.loop.wake()
    return taken
  }
  count(thread: number): number {
    return Atomics.load(this.counts, thread)
  }
}
const stages: Stage[] = []
afterEach(async () => {
  for (const stage of stages.splice(0)) {
    stage.loop.close()
    await Promise.all(stage.workers.map(worker => worker.terminate()))
    if (stage.errors.length > 0) throw new AggregateError(stage.errors, 'threads failed')
  }
})

describe('frames', () => {
  test('arrive in order and whole: small and large, through a small ring, faster than they are read', async () => {
    const stage = new Stage(2, 0)
    await stage.start(1, { plays: 'count' })
    const lengths = [16, 40, 32, 4096, 20, 5000, 24, 100, 16_384, 60]
    const count = 7_500 * REPEATS
    let refused = 0
    let next = 0
    await new Promise<void>(done => {
      const go = (): void => {
        const end = Math.min(count, next + 500)
        while (next < end && stage.post(1, PLAIN, next, lengths[next % lengths.length])) next++
        if (next < end) {
          refused++
          stage.lanes.onRoom = go
        } else if (next < count) setImmediate(go)
        else done()
      }
      go()
    })
    while (stage.count(1) < count) await pause(1)
    expect(refused).toBeGreaterThan(0)
    expect(stage.lanes.stalled).toBe(false)
  })

  test('10 MB in one piece, with small ones before and behind it', async () => {
    const stage = new Stage(2)
    await stage.start(1, { plays: 'count' })
    for (const [number, length] of [32, 10_000_000, 32, 5_000_000, 32].entries())
      expect(stage.post(1, PLAIN, number, length)).toBe(true)
    while (stage.count(1) < 5) await pause(1)
  })
})

describe('sleeping', () => {
  test('a rally with random pauses never stops: no wake-up is lost', async () => {
    const stage = new Stage(2)
    await stage.start(1, { plays: 'echo' })
    const rallies = 2_500 * REPEATS
    let seed = 12345
    for (let i = 0; i < rallies; i++) {
      stage.expecting = i % 2 === 0
      const back = new Promise<void>(done => (stage.onFrame = () => done()))
      expect(stage.post(1, PING, i)).toBe(true)
      await back
      // Busy for 0 to 80 µs, around the time at which the other stops spinning and falls asleep.
      seed = (seed * 1103515245 + 12345) & 0x7fffffff
      const end = stage.clock.now() + (seed % 80) / 1000
      while (i % 4 > 0 && stage.clock.now() < end);
    }
    expect(stage.count(1)).toBe(rallies)
  }, 60_000)

  test('threads without work use no CPU, and stay until they are closed; then nothing keeps them', async () => {
    const stage = new Stage(3)
    const threads = [await stage.start(1, {}), await stage.start(2, {})]
    let exits = 0
    for (const { worker } of threads) worker.once('exit', () => exits++)
    const asleep = () => [0, 1, 2].every(thread => stage.memory.threadTable.state(thread) === 'asleep')
    while (!asleep()) await pause(5)
    const before = process.cpuUsage()
    await pause(1000)
    const { user, system } = process.cpuUsage(before)
    expect((user + system) / 1000).toBeLessThan(200)
    expect(exits).toBe(0)
    expect(asleep()).toBe(true)
    for (const thread of [1, 2]) stage.post(thread, CLOSE, 0)
    expect(await Promise.all(threads.map(({ exit }) => exit))).toEqual([0, 0])
    expect([1, 2].map(thread => stage.memory.threadTable.state(thread))).toEqual(['ended', 'ended'])
  })

  test('two threads open lanes between them and talk while the main thread is blocked', async () => {
    const stage = new Stage(3)
    await stage.start(2, { plays: 'echo' })
    await stage.start(1, { plays: 'rally', to: 2, pings: 5000 })
    while (Atomics.load(stage.counts, GATE + 1) === 0) await pause(1)
    expect(stage.count(2)).toBe(0)
    // From here on this thread does nothing but wait.
    Atomics.store(stage.counts, GATE, 1)
    Atomics.notify(stage.counts, GATE)
    for (let seen = 0; seen < 5000; seen = stage.count(1)) {
      if (Atomics.wait(stage.counts, 1, seen, 20_000) === 'timed-out' && stage.count(1) === seen) break
    }
    expect([stage.count(1), stage.count(2)]).toEqual([5000, 5000])
  })

  test('all threads read one clock', async () => {
    const stage = new Stage(2)
    const before = stage.clock.now()
    const { said } = await stage.start(1, {})
    expect(said).toBeGreaterThan(before - 0.1)
    expect(said).toBeLessThan(stage.clock.now() + 0.1)
  })
})

describe('a thread that is terminated at any point', () => {
  const lengths = [16, 40, 1000, 32, 9000, 24]

  test('what it had published arrives, whole and in order, and nothing after it', async () => {
    for (let round = 0; round < REPEATS; round++) {
      const stage = new Stage(3, 0)
      await stage.start(2, { plays: 'count' })
      const { worker } = await stage.start(1, { plays: 'send', to: 2, lengths })
      while (stage.count(2) < 500 + round * 37) await pause(1)
      await worker.terminate()
      stage.memory.threadTable.declareLost(1)
      // Thread 2 fails, and the test with it, if a frame is torn or out of order.
      const { header } = stage.memory.lane(1, 2)
      while (Atomics.load(header, HEAD) !== Atomics.load(header, TAIL)) await pause(1)
      expect(stage.count(2)).toBeLessThanOrEqual(stage.count(1) + 1)
    }
  })

  test('what it had not read comes back to its sender', async () => {
    for (let round = 0; round < REPEATS; round++) {
      const stage = new Stage(2, 0)
      const { worker } = await stage.start(1, { plays: 'count' })
      let sent = 0
      const end = 3000 + round * 517
      while (sent < end) {
        while (sent < end && stage.post(1, PLAIN, sent, lengths[sent % lengths.length])) sent++
        await pause(0)
      }
      await worker.terminate()
      stage.memory.threadTable.declareLost(1)
      const back: number[] = []
      const broken = stage.lanes.reclaim(
        1,
        numbered(({ number }) => back.push(number)),
      )
      const handled = stage.count(1)
      // At most the frame that it had in hand is neither handled nor here.
      expect([handled, handled + 1]).toContain((back[0] ?? sent) - broken)
      expect(back).toEqual(upTo(sent, back[0] ?? sent))
      expect(back.length).toBeGreaterThan(0)
    }
  })

  test('what one had sent to another that is gone too is taken out by a third', async () => {
    for (let round = 0, wanted = REPEATS; wanted > 0; round++) {
      const stage = new Stage(3, 0)
      const reader = await stage.start(2, { plays: 'count' })
      const sender = await stage.start(1, { plays: 'send', to: 2, lengths })
      while (stage.count(2) < 300 + round * 41) await pause(1)
      await reader.worker.terminate()
      await pause(round)
      await sender.worker.terminate()
      for (const thread of [1, 2]) stage.memory.threadTable.declareLost(thread)
      const found: number[] = []
      const broken = stage.lanes.salvage(
        2,
        numbered(({ number }) => found.push(number)),
      )
      const handled = stage.count(2)
      expect(broken).toBeLessThanOrEqual(2)
      if (found.length === 0) continue // the sender had no time to send what nobody read
      wanted--
      expect([handled, handled + 1, handled + 2]).toContain(found[0])
      expect(found).toEqual(upTo((found.at(-1) as number) + 1, found[0]))
      expect(stage.count(1)).toBeGreaterThanOrEqual(found.at(-1) as number)
    }
  })
})
