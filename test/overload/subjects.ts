// The rows of the overload table: each way to host an actor, with one scarce thing behind it.
import { pool, type System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent } from '@troupe/actors/persistent'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import {
  clerk,
  computer,
  errand,
  locker,
  mergingWaiter,
  relay,
  sleep,
  tally,
  transfer,
  waiter,
  WORK_MS,
} from './actors.ts'

/** How long the store takes for one key. */
export const ROW_MS = 10
/** At this pace, twenty transactions on cold keys fill a whole deadline. */
export const SLOW_ROW_MS = 40
const WARM_KEYS = 600

type Call = (key: string, deadline: number) => Promise<unknown>
interface Callable {
  at(key: string): Callable
  with(limits: { deadline: number }): { ask: Record<string, () => Promise<unknown>> }
}
export interface Subject {
  /** How many keys the calls go round. With 0 it is one actor, and with Infinity each call has a new key. */
  readonly keys: number
  readonly nodes?: number
  /** The worker threads of each node. @default 1 */
  readonly threads?: number
  readonly handler?: string
  /** Returns what a door exposes, and the call of a program if that is no plain ask of it. */
  open(system: System): Promise<[target: unknown, direct?: Call]>
}

const spawning =
  (behavior: unknown): Subject['open'] =>
  async system => [await system.spawn(behavior as typeof tally)]
const storedKeys = spawning(sharded(persistent(tally)))
const transactions: Subject['open'] = async system => {
  const tallies = await system.spawn(sharded(persistent(tally)))
  return [
    await system.spawn(sharded(clerk, { init: tallies })),
    (key, deadline) => transfer(system, tallies, key, deadline),
  ]
}
const locking: Subject['open'] = async system => {
  const locks = await system.spawn(lockServer)
  const direct: Call = (_, ms) => mutex(locks, 'the lock').using(() => sleep(locks, WORK_MS), { wait: 0.9 * ms })
  return [await system.spawn(sharded(locker, { init: locks })), direct]
}

export const SUBJECTS: Readonly<Record<string, Subject>> = {
  actor: { keys: 0, open: spawning(waiter) },
  pool: { keys: 0, open: spawning(pool(waiter, { size: 2 })) },
  nested: {
    keys: Infinity,
    open: async system => [await system.spawn(sharded(relay, { init: await system.spawn(waiter) }))],
  },
  'sharded-warm': { keys: 50, open: spawning(sharded(computer)) },
  'sharded-cold': { keys: Infinity, open: spawning(sharded(computer)) },
  available: { keys: 1, open: spawning(sharded(available(mergingWaiter, { durable: false }))) },
  replicated: { keys: 0, threads: 3, open: spawning(replicated(computer, { durable: false })) },
  'stored-hot': { keys: 1, open: spawning(sharded(persistent(waiter))) },
  'stored-warm': { keys: WARM_KEYS, open: storedKeys },
  'stored-cold': { keys: Infinity, open: storedKeys },
  'transaction-hot': { keys: 1, open: transactions },
  'transaction-few': { keys: 50, open: transactions },
  'transaction-warm': { keys: WARM_KEYS, open: transactions },
  'transaction-cold': { keys: Infinity, open: transactions },
  workflow: { keys: Infinity, handler: 'start', open: spawning(sharded(errand)) },
  lock: { keys: Infinity, open: locking },
  cluster: { keys: Infinity, nodes: 3, open: storedKeys },
}

/** A subject that runs, with its warm keys awake. */
export interface Service {
  readonly api: ReturnType<typeof gateway>
  nextKey(): string
  readonly byRef: Call
  /** The path of a call at `api`. */
  pathOf(key: string): string
}

export async function serve(system: System, subject: Subject): Promise<Service> {
  const { keys, handler = 'work' } = subject
  const [target, direct] = (await subject.open(system)) as [Callable, Call?]
  const byRef: Call =
    direct ?? ((key, deadline) => (keys === 0 ? target : target.at(key)).with({ deadline }).ask[handler]!())
  if (keys < Infinity)
    for (let from = 0; from < keys; from += 50)
      await Promise.all(Array.from({ length: Math.min(keys, 50) }, (_, n) => byRef(`${from + n}`, 60_000)))
  let calls = 0
  const doors = { subject: door(target as never, { calls: [handler], allow: anyone } as never) }
  return {
    // One address stands for all callers, so it must not have the limits of one.
    api: gateway(system, doors, { limits: { rate: Infinity, keys: Infinity } }),
    nextKey: () => `${calls++ % Math.max(keys, 1)}`,
    byRef,
    pathOf: key => ['/subject', ...(keys === 0 ? [] : [key]), handler].join('/'),
  }
}
