// Troupe with the orders of bench/workloads/orders.ts: across threads, between processes, and to many keys.
//
// Settings: the defaults, with one host thread. The keys are on the calling thread, so that only their own cost shows.
// Their memory is the heap after a full collection, with the actors' state, and without the strings of the keys.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createSystem, node, type Ref } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { collect, type Figures, type Plan, scaled, type Trials } from '../harness/measure.ts'
import { timeOrders } from '../workloads/orders.ts'
import { desk } from './troupe-orders.actors.ts'

type Desk = Ref<typeof desk>

const KEYS = 100_000
const KEYS_AT_ONCE = 100

async function heapBytes(): Promise<number> {
  await collect()
  return process.memoryUsage().heapUsed
}

/** `open` makes the actor of a key, and `at` finds it again. Calls go to the keys in turn. */
async function timeKeys(plan: Plan, open: (key: string) => Promise<Desk>, at: (key: string) => Desk): Promise<Figures> {
  const keys = Array.from({ length: scaled(plan, KEYS, KEYS_AT_ONCE) }, (_, n) => `user-${(n * 48_271) % KEYS}`)
  const before = await heapBytes()
  for (let first = 0; first < keys.length; first += KEYS_AT_ONCE) {
    await Promise.all(keys.slice(first, first + KEYS_AT_ONCE).map(async key => (await open(key)).ask.taken()))
  }
  const bytes = ((await heapBytes()) - before) / keys.length
  const figures = await timeOrders(plan, (order, call) => at(keys[call % keys.length]!).ask.place(order))
  if ((await at(keys[0]!).ask.taken()) === 0) throw new Error('a key has lost its actor')
  return { ...figures, bytes }
}

export const trials: Trials = {
  async 'savina-orders-threads'(plan) {
    const system = await createSystem({ threads: 1 })
    const ref = await system.spawn(desk)
    return await timeOrders(plan, order => ref.ask.place(order))
  },
  async 'savina-orders-processes'(plan) {
    const cluster = `orders-${process.pid}`
    const system = await createSystem({ threads: 1, node: { name: 'a', cluster } })
    await once(fork(new URL('./troupe-orders.node.ts', import.meta.url), [cluster]), 'message')
    const ref = await system.spawn(desk, undefined, { on: node('b') })
    const figures = await timeOrders(plan, order => ref.ask.place(order))
    await system.close()
    return figures
  },
  async 'savina-orders-keys'(plan) {
    const system = await createSystem({ threads: 0 })
    const desks = await system.spawn(sharded(desk))
    const at = (key: string): Desk => desks.at(key)
    return await timeKeys(plan, async key => at(key), at)
  },
}

/** The same by hand: a plain actor for each key, and a Map of their refs. */
export const plainActors: Trials = {
  async 'savina-orders-keys'(plan) {
    const system = await createSystem({ threads: 0 })
    const desks = new Map<string, Desk>()
    const at = (key: string): Desk => desks.get(key)!
    const open = async (key: string): Promise<Desk> => {
      desks.set(key, await system.spawn(desk))
      return at(key)
    }
    return await timeKeys(plan, open, at)
  },
}
