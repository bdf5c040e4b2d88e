// The meter: an actor that reports its thread's load, and for each behavior the actors, the queued messages and the
// time spent. It is an ordinary actor, so its messages wait as long as any others on that thread.
//
// Invariants:
// - It reads only what the thread tracks anyway, and the samples for balancing (core/balance/sampling.ts). So it costs
//   nothing between two readings.
// - It uses the inspector's scan, so that metrics and the dashboard agree.
import { behavior } from '../api/behavior.ts'
import { sample, type Sampler } from '../core/balance/sampling.ts'
import { declareTraits } from '../hosting/declare-traits.ts'
import { receiver } from '../hosting/host.ts'
import { keyMemories } from '../hosting/overload/key-memory.ts'
import { pinToNode } from '../hosting/routing/routing.ts'
import { scanActors, USERS_ACTORS } from '../inspect/probe/scan.ts'
import type { ProbedThread } from '../inspect/probe/thread.ts'

/** The statistics of one behavior on one thread. */
export interface BehaviorFigures {
  actors: number
  /** The number of queued messages. `fullest` is the utilization of the fullest mailbox, from 0 to 1. */
  messages: number
  fullest: number
  /** The age of the oldest unfinished turn, in ms. */
  oldest: number
  /** The ms spent in turns since the thread was first sampled. */
  spent: number
}
export interface ThreadFigures {
  readonly thread: number
  /** The thread's scheduling delay: the ms from sending the request for this sample until the thread handled it. */
  readonly waited: number
  /** The share of time in which the thread worked, from 0 to 1. */
  readonly busy: number
  readonly heap: number
  /** True if outgoing messages wait because the buffer to another thread or node is full (backpressure). */
  readonly stalled: boolean
  /** The number of turns since the thread was first sampled. */
  readonly turns: number
  /** The thread's direct connections to threads of other nodes: the node's id, and the transport. */
  readonly paths: readonly (readonly [node: string, scheme: string])[]
  /** Absent on a thread without keys. */
  readonly evictions?: number | undefined
  /** The numbers of refused calls, by what was short. */
  readonly refusals?: Readonly<Record<string, number>>
  readonly behaviors: ReadonlyMap<string, BehaviorFigures>
}

export const meter = behavior(import.meta, {
  name: 'troupe meter',
  state: () => undefined,
  started: ctx => pinToNode(ctx),
  handlers: {
    /** Samples this thread. `sent` is the time of the request, by the clock that all threads share. */
    read: (ctx, sent: number): Promise<ThreadFigures> => figuresOf(receiver(ctx).core, sent),
  },
})
declareTraits(meter, { label: 'metrics collector', internal: true })

async function figuresOf(core: ProbedThread, sent: number): Promise<ThreadFigures> {
  const { platform, scheduler } = core
  const waited = platform.now() - sent
  const { busy, heap } = sample(core)
  const { turns, spent } = scheduler.sampler as Sampler
  const behaviors = new Map<string, BehaviorFigures>()
  const add = (name: string, figures: BehaviorFigures): void =>
    void behaviors.set(name, addFigures(behaviors.get(name), figures))
  for (const [name, ms] of spent) add(name, { actors: 0, messages: 0, fullest: 0, oldest: 0, spent: ms })
  for (const [{ name }, { actors, queued, fullest, oldest }] of (await scanActors(core, USERS_ACTORS)).behaviors)
    add(name, { actors, messages: queued, fullest, oldest, spent: 0 })
  behaviors.delete(meter.name)
  const paths = Array.from(platform.paths?.() ?? [], ([to, scheme]) => [core.threadIds.node(to), scheme] as const)
  const stalled = platform.stalled?.() === true
  const overload = { evictions: keyMemories.get(core)?.awake.evictions, refusals: core.shedder.refusals }
  return { thread: platform.thread, waited, busy, heap, stalled, turns, paths, ...overload, behaviors }
}

export function addFigures(a: BehaviorFigures | undefined, b: BehaviorFigures): BehaviorFigures {
  if (a === undefined) return b
  return {
    actors: a.actors + b.actors,
    messages: a.messages + b.messages,
    fullest: Math.max(a.fullest, b.fullest),
    oldest: Math.max(a.oldest, b.oldest),
    spent: a.spent + b.spent,
  }
}
