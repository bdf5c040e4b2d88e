// One counter under two hosts: replicated, which is consistent, and available. Each node adds to both once a second, so
// that a cut network shows the difference.
//
// Invariant: all nodes add at the full second, and read half a second later. So connected nodes show equal values.
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, type Ref, type System } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { available } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { replicasOn } from './member.ts'

const replicatedCounter = behavior(import.meta, {
  name: 'replicated-counter',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => void ctx.state.count++, read: ctx => ctx.state.count },
  options: { read: { readonly: true } },
})

const availableCounter = behavior(import.meta, {
  name: 'available-counter',
  state: () => mergeable({ count: counter() }),
  handlers: { add: ctx => void ctx.state.count.add(1), read: ctx => ctx.state.count.value },
  options: { read: { readonly: true } },
})

/** What a node has read from the counters in one second; null if it got no answer. */
export interface Readings {
  readonly replicated: number | null
  readonly available: number | null
  /** How many additions the available counter has acknowledged to the node since its last report. */
  readonly acknowledged: number
}
type Counter = Ref<{ add(): void; read(): number }>
export type Counters = Record<'replicated' | 'available', Counter>

const TICK_MS = 1_000
/** How long a read may take. A node without a majority refuses a replicated call shortly before its deadline. */
const READ_TIMEOUT_MS = 1_500
/** An addition outwaits an election, so both counters keep step while the network is whole. */
const ADD_TIMEOUT_MS = 30_000

/**
 * Spawns both counters or finds them, the replicated one on these nodes. Then adds to them and reads them once a
 * second, for as long as the node is a member.
 */
export async function startCounting(
  system: System,
  nodes: readonly string[],
  report: (readings: Readings) => void,
): Promise<Counters> {
  const counters: Counters = {
    replicated: await system.spawn(replicated(replicatedCounter, replicasOn(nodes))),
    available: await system.spawn(available(availableCounter, { durable: false, copies: 'all' })),
  }
  let acknowledged = 0
  const tick = async (): Promise<void> => {
    if (!system.health().member) return
    // rounding finds the next full second, even if this timer has fired a little early
    setTimeout(() => void tick(), (Math.round(Date.now() / TICK_MS) + 1) * TICK_MS - Date.now()).unref()
    add(counters.replicated).catch(unanswered)
    add(counters.available).then(() => acknowledged++, unanswered)
    await sleep(TICK_MS / 2)
    const values = await Promise.all([read(counters.replicated), read(counters.available)])
    report({ replicated: values[0], available: values[1], acknowledged })
    acknowledged = 0
  }
  void tick()
  return counters
}

const unanswered = (): null => null
const add = (ref: Counter): Promise<void> => ref.with({ deadline: ADD_TIMEOUT_MS }).ask.add()
const read = (ref: Counter): Promise<number | null> =>
  ref.with({ deadline: READ_TIMEOUT_MS }).ask.read().catch(unanswered)
