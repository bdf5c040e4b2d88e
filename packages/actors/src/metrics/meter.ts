// What one thread knows of itself, told by an actor that lives there: how busy it is, and by behavior who is there, who
// waits, and what takes the time.
//
// The actor is a usual one, so how long its messages wait is how long anybody's wait there. Invariants: nothing is
// counted but what the thread keeps anyway, and what balancing samples (core/balance/sampling.ts), so nobody pays
// between two readings; actors are looked at a few at a time, however many there are.
import { behavior } from '../api/behavior.ts'
import { sample, type Sampler } from '../core/balance/sampling.ts'
import type { Core } from '../core/thread/core.ts'
import type { Cell } from '../core/turns/cell.ts'
import { receiver } from '../hosting/host.ts'
import { resides } from '../hosting/routing.ts'

/** Actors that are looked at before others have their turn: some 0.2 ms. */
const AT_ONCE = 2_000

/** Of one behavior on one thread. */
export interface BehaviorFigures {
  actors: number
  /** Messages that wait; and how full the fullest mailbox is, from 0 to 1. */
  messages: number
  fullest: number
  /** ms for which the oldest open turn has been open. */
  oldest: number
  /** ms spent in turns, since the thread was first asked. */
  spent: number
}
export interface ThreadFigures {
  readonly thread: number
  /** ms that the question has waited. */
  readonly waited: number
  /** From 0 to 1. */
  readonly busy: number
  readonly heap: number
  /** Whether messages wait as the way to another thread, or node, is full. */
  readonly stalled: boolean
  /** Turns since the thread was first asked. */
  readonly turns: number
  /** Connections of its own to threads of other nodes: the node's id, and what carries it. */
  readonly paths: readonly (readonly [node: string, scheme: string])[]
  readonly behaviors: ReadonlyMap<string, BehaviorFigures>
}

export const meter = behavior(import.meta, {
  name: 'troupe meter',
  state: () => undefined,
  started: ctx => resides(ctx),
  handlers: {
    /** `sent`: when it was asked, by the clock of all threads. */
    read: (ctx, sent: number): Promise<ThreadFigures> => figuresOf(receiver(ctx).core, sent),
  },
})

async function figuresOf(core: Core, sent: number): Promise<ThreadFigures> {
  const { platform, scheduler, directory } = core
  const waited = platform.now() - sent
  const { busy, heap } = sample(core)
  const { turns, spent } = scheduler.sampler as Sampler
  const behaviors = new Map<string, BehaviorFigures>()
  const of = (name: string): BehaviorFigures => {
    let known = behaviors.get(name)
    if (known === undefined) {
      known = { actors: 0, messages: 0, fullest: 0, oldest: 0, spent: spent.get(name) ?? 0 }
      behaviors.set(name, known)
    }
    return known
  }
  for (const name of spent.keys()) of(name)
  let looked = 0
  for (const cell of directory) {
    add(of(cell.address.protocol.name), cell, platform.now())
    if (++looked % AT_ONCE === 0) await platform.rest()
  }
  behaviors.delete(meter.name)
  const paths = Array.from(platform.paths?.() ?? [], ([to, scheme]) => [core.places.node(to), scheme] as const)
  const stalled = platform.stalled?.() === true
  return { thread: platform.thread, waited, busy, heap, stalled, turns, paths, behaviors }
}

function add(to: BehaviorFigures, cell: Cell, now: number): void {
  const { core, mailbox, extra, turn } = cell
  const { capacity } = cell.loaded ?? core.limits
  to.actors++
  for (const queue of [mailbox, extra?.aside]) {
    if (queue === undefined) continue
    to.messages += queue.count
    to.fullest = Math.max(to.fullest, queue.count / capacity)
  }
  if (turn !== undefined) to.oldest = Math.max(to.oldest, ageOf(core, turn, now))
  for (const beside of extra?.beside ?? []) to.oldest = Math.max(to.oldest, ageOf(core, beside, now))
}
/** As its limit tells; 0 of one without. */
function ageOf({ limits }: Cell['core'], { slot, due, method }: NonNullable<Cell['turn']>, now: number): number {
  return slot < 0 ? 0 : now - (due - (method.limit ?? limits.turnLimit))
}
