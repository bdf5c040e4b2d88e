// Channels on simulated cores that a test drives by itself, without goroutines: it says which thread does what, and
// when; only how long frames take is the seed's choice.
//
// Invariants: an end comes to another thread as in a frame, so its home hears of it; what waits for ever fails the
// test, as a simulation finds that nothing is left to happen.
import { select } from '@troupe/actors'
import type { Channel, ChannelOptions, Receiver, Sender } from '../../src/api/channel.ts'
import type { Chan } from '../../src/core/channels/channel.ts'
import { Channel as End } from '../../src/core/channels/ends.ts'
import type { ChannelEntry } from '../../src/core/channels/remote/entries.ts'
import { defaultLimits } from '../../src/core/platform.ts'
import type { SimCore } from '../../src/testing/simulation/core.ts'
import { runWorld, type Simulation, type SimProcessOptions } from '../../src/testing/simulation/simulation.ts'
import type { World } from '../../src/testing/simulation/world.ts'

type AnyEnd = Channel<any> | Sender<any> | Receiver<any>

export type CoresOptions = Partial<Pick<SimProcessOptions, 'seed' | 'latency' | 'lane'>> & {
  /** Whether buffers may be in rings. Without them, all channels behave like those that a ring cannot serve. */
  readonly rings?: boolean
}

/** Runs on three simulated cores, by default with rings and then without. Fails when the promise does, or waits for ever. */
export async function onCores(run: (cores: Cores) => Promise<void>, options: CoresOptions = {}): Promise<void> {
  const { seed = 1, latency = 1, lane, rings } = options
  for (const hasRings of rings === undefined ? [true, false] : [rings]) {
    await runWorld(
      { seed, count: 3, limits: defaultLimits, latency, steps: 1_000_000, ...(lane !== undefined && { lane }) },
      (sim, world) => {
        if (!hasRings) Object.assign(world, { ringMemory: undefined })
        return run(new Cores(sim, world))
      },
    )
  }
}
/** Runs a scenario of the protocol between a home and its proxies, which a ring would bypass. */
export function atHomes(run: (cores: Cores) => Promise<void>, options: CoresOptions = {}): Promise<void> {
  return onCores(run, { ...options, rings: false })
}

export class Cores {
  readonly sim: Simulation
  readonly world: World
  constructor(sim: Simulation, world: World) {
    this.sim = sim
    this.world = world
  }

  core(thread: number): SimCore {
    return this.world.threads[thread]!.core
  }
  channel<T>(on: number, options: ChannelOptions = {}): Channel<T> {
    return new End(this.core(on).channels.make(options), undefined) as unknown as Channel<T>
  }
  /** An end of the same channel on another thread. */
  give<E extends AnyEnd>(end: E, to: number): E {
    return this.giving(end)(to)
  }
  /** An end on its way; what this gives lets it arrive. */
  giving<E extends AnyEnd>(end: E): (to: number) => E {
    const { core } = chanOf(end)
    core.channels.entries.begin()
    const { bytes, start, end: stop } = core.platform.codec.pack(end)
    const frame = new Uint8Array(bytes.subarray(start, stop))
    return to => {
      const other = this.core(to)
      return other.platform.codec.decode(frame, 0, frame.length, other) as E
    }
  }
  /** Keeps what one thread sends to another on its way, until what this gives is called. */
  hold(from: number, to: number): () => void {
    const lane = this.world.threads[to]!.lanes[from]!
    Object.defineProperties(lane, {
      next: { configurable: true, value: Infinity },
      take: { configurable: true, value: () => undefined },
    })
    return () => {
      Reflect.deleteProperty(lane, 'next')
      Reflect.deleteProperty(lane, 'take')
    }
  }
  entries(thread: number): ChannelEntry[] {
    return [...this.core(thread).channels.entries]
  }

  /** What has become of a promise after a while: its value, its error, or 'waits'. */
  async fate(promise: Promise<unknown>): Promise<unknown> {
    let fate: unknown = 'waits'
    promise.then(
      value => (fate = value),
      (error: unknown) => (fate = error),
    )
    await this.sim.sleep(50)
    return fate
  }
  /** Tries again and again, as long as it takes. */
  async until(attempt: () => unknown): Promise<void> {
    while (!attempt()) await this.sim.sleep(0.05)
  }
  /** Asks for a channel's home to come to the thread of an end, until it has. */
  call(end: AnyEnd): Promise<void> {
    const chan = chanOf(end)
    return this.until(() => {
      // A home with a ring moves only to a thread that has joined the ring.
      ;(chan.remote ?? chan.proxy)?.requestHome()
      return chan.home !== undefined
    })
  }
  /** A value, from whatever way of waiting for one. */
  async receive<T>(end: Receiver<T>, way: 'receive' | 'select'): Promise<T | undefined> {
    return way === 'receive' ? (await end.receive()).value : (await select({ it: end.receiving() })).value
  }
}

export function chanOf(end: AnyEnd): Chan {
  return End.chanOf(end as never)
}
