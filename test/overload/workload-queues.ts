// Runs a workload of workloads.ts on one kind of queue, in a simulation, and counts what has become of its calls.
//
// Invariant: it imports public names only, so it also runs on an earlier release. Two things have no public name, and
// are reached by their properties: to block a simulated thread, and to slow down each write of the simulated store.
import { type AnyRef, behavior, offload, pool, type Ref } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent, transaction } from '@troupe/actors/persistent'
import { simulate, type Simulation, type SimulationOptions } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { type Call, durationOf, type Workload } from './workloads.ts'

export interface Tally {
  /** The calls that were answered within their deadlines. */
  answered: number
  refused: number
  /** The calls whose deadline has passed, or whose caller has hung up. */
  expired: number
  /** The other errors, and the restarts of actors for a refusal. */
  readonly faults: string[]
}

const REFUSALS = new Set(['mailbox-full', 'not-stored', 'group-refused', 'too-many-calls'])
const EXPIRIES = new Set(['expired', 'no-quorum', 'wait-timeout'])
const POOL_SIZE = 3
/** The threads that a simulation has for `run`. */
const RUN_THREADS = 4
const KEYS = 40

/** The simulation that runs. `msFor` gives the duration of work that starts now. */
let world: { readonly sim: Simulation; msFor(weight: number): number }

function block(self: AnyRef, ms: number): void {
  const { address } = self as unknown as {
    address: { protocol: { core: { platform: { compute(ms: number): void } } } }
  }
  address.protocol.core.platform.compute(ms)
}
const wait = (weight: number): Promise<void> => world.sim.sleep(world.msFor(weight))

export const waiting = behavior(import.meta, {
  name: 'waiting',
  state: () => ({}),
  handlers: { work: (_, weight: number) => wait(weight) },
})
export const computing = behavior(import.meta, {
  name: 'computing',
  state: () => ({}),
  handlers: { work: (ctx, weight: number) => block(ctx.self, world.msFor(weight)) },
})
export const locking = behavior(import.meta, {
  name: 'locking',
  state: (locks: Ref<typeof lockServer>) => ({ locks }),
  handlers: { work: (ctx, weight: number) => mutex(ctx.state.locks, 'the lock').using(() => wait(weight)) },
})
export const task = offload(import.meta, 'task', wait)
export const running = behavior(import.meta, {
  name: 'running',
  state: () => ({}),
  handlers: { work: (ctx, weight: number) => ctx.run(task, weight) },
})
export const counting = behavior(import.meta, {
  name: 'counting',
  state: () => ({ calls: 0 }),
  handlers: { work: (ctx, _weight: number) => void ctx.state.calls++ },
})
export const transacting = behavior(import.meta, {
  name: 'transacting',
  state: (hot: Ref<typeof waiting>) => ({ hot }),
  handlers: {
    work: (ctx, weight: number) =>
      transaction(ctx, [ctx.state.hot], held => held.ask.work(weight), { deadline: 60_000 }),
  },
})
export const forwarding = behavior(import.meta, {
  name: 'forwarding',
  state: () => ({}),
  handlers: { pass: (_, to: Worker, weight: number) => to.with({ deadline: Infinity }).ask.work(weight) },
})

type Worker = Ref<typeof waiting>
/** Returns the actor for the call with this number. */
type Target = (number: number) => Worker
interface Queue {
  /** Each call takes so many times as long: the number that are served at once, less the time that is lost between. */
  readonly width?: number
  readonly threads?: number
  open(sim: Simulation): Promise<Target>
}

const one = async (ref: Promise<unknown>): Promise<Target> => {
  const target = (await ref) as Worker
  return () => target
}
const keyed = async (ref: Promise<{ at(key: string): unknown }>, keys = Infinity): Promise<Target> => {
  const group = await ref
  return number => group.at(`${number % keys}`) as Worker
}

/** Makes the store write one key after another. A key that wakes is written twice. */
function throttleStore(sim: Simulation): void {
  type Exchange = (batch: { operations: readonly unknown[] }) => Promise<unknown>
  const { connection } = sim.store as unknown as { connection: { exchange: Exchange } }
  const exchange = connection.exchange.bind(connection)
  let queue = Promise.resolve()
  connection.exchange = async batch => {
    for (const _ of batch.operations) queue = queue.then(() => wait(0.5))
    await queue
    return await exchange(batch)
  }
}

const QUEUES = {
  actor: { open: sim => one(sim.spawn(waiting)) },
  thread: { open: sim => keyed(sim.spawn(sharded(computing)), KEYS) },
  pool: { width: POOL_SIZE, open: sim => one(sim.spawn(pool(waiting, { size: POOL_SIZE }))) },
  lock: { open: async sim => await keyed(sim.spawn(sharded(locking, { init: await sim.spawn(lockServer) }))) },
  run: { width: RUN_THREADS, open: sim => keyed(sim.spawn(sharded(running))) },
  store: {
    open(sim) {
      throttleStore(sim)
      return keyed(sim.spawn(sharded(persistent(counting))))
    },
  },
  replicas: { width: 0.6, threads: 4, open: sim => one(sim.spawn(replicated(computing, { durable: false }))) },
  /** Its callers state no deadline, and hang up when that has passed. */
  door: { open: sim => one(sim.spawn(waiting)) },
  transaction: {
    width: 0.8,
    async open(sim) {
      const hot = (await sim.spawn(sharded(persistent(waiting)))).at('hot')
      return await keyed(sim.spawn(sharded(transacting, { init: hot })))
    },
  },
} satisfies Record<string, Queue>

export type QueueName = keyof typeof QUEUES
export const QUEUE_NAMES = Object.keys(QUEUES) as QueueName[]

/** True if calls that need over a tenth of their timeout suddenly become fast. The manual excepts that from its bound. */
export function hasSlowStart(name: QueueName, { shape, spells, serviceMs, calls }: Workload): boolean {
  const { width = 1 }: Queue = QUEUES[name]
  // each replica runs the paused call, and the calls in flight behind it expire with it
  if (shape === 'pause') return name === 'replicas'
  return shape === 'cold start' && durationOf(spells, 0, width * serviceMs) > calls[0]!.deadlineMs / 10
}

type Caller = (call: Call, number: number) => Promise<unknown>

async function byRef(sim: Simulation, target: Target): Promise<Caller> {
  const fronts = await sim.spawn(sharded(forwarding))
  return ({ deadlineMs: deadline, weight, isNested }, number) =>
    isNested
      ? fronts.at(`${number}`).with({ deadline }).ask.pass(target(number), weight)
      : target(number).with({ deadline }).ask.work(weight)
}
function byDoor(sim: Simulation, target: Target): Caller {
  const doors = { subject: door(target(0), { calls: ['work'], allow: anyone, unchecked: true }) }
  const api = gateway(sim, doors, { limits: { rate: Infinity } })
  return async ({ deadlineMs, weight }) => {
    const patience = new AbortController()
    void sim.sleep(deadlineMs).then(() => patience.abort())
    const prefer = deadlineMs > 5_000 && { prefer: `wait=${deadlineMs / 1_000}` }
    const headers = { 'content-type': 'application/json', ...prefer }
    const init = { method: 'POST', headers, body: JSON.stringify([weight]), signal: patience.signal }
    const response = await api.fetch(new Request('http://localhost/subject/work', init))
    if (!response.ok) throw await response.json()
  }
}

/** `options` are those of the simulation, such as `{ shedding: false }`, and so is `seed`. */
export async function runWorkload(
  name: QueueName,
  workload: Workload,
  options: SimulationOptions = {},
  seed = 1,
): Promise<Tally> {
  const { width = 1, threads = 1, open }: Queue = QUEUES[name]
  const { calls, spells, serviceMs } = workload
  const tally: Tally = { answered: 0, refused: 0, expired: 0, faults: [] }
  const body = async (sim: Simulation): Promise<void> => {
    sim.on('storeChanged', () => {}).on('deadLetter', () => {})
    sim.on('fault', ({ error, decision }) => {
      if (decision !== 'resume' && REFUSALS.has(codeOf(error))) tally.faults.push(`${decision} for ${codeOf(error)}`)
    })
    world = { sim, msFor: () => 0 }
    const target = await open(sim)
    const caller = name === 'door' ? byDoor(sim, target) : await byRef(sim, target)
    await target(0).ask.work(0)
    await sim.sleep(1_000)
    const since = sim.now()
    world.msFor = weight => durationOf(spells, sim.now() - since, weight * width * serviceMs)
    const make = async (call: Call, number: number): Promise<void> => {
      await sim.sleep(call.at)
      const until = sim.now() + call.deadlineMs
      const code = await caller(call, number + 1).then(() => undefined, codeOf)
      if (code === undefined) tally[sim.now() <= until ? 'answered' : 'expired']++
      else if (REFUSALS.has(code)) tally.refused++
      else if (EXPIRIES.has(code)) tally.expired++
      else tally.faults.push(code)
    }
    await Promise.all(calls.map(make))
    world.msFor = () => 0
  }
  await simulate(seed, body, { threads, latency: 1, steps: Infinity, blockedAfter: 0, endBlockedAfter: 0, ...options })
  return tally
}

const codeOf = (error: unknown): string => (error as { code?: string }).code ?? String(error)
