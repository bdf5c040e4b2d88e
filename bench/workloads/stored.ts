// The loops that every contender of the subjects "persistent" and "workflows" runs: callers that each make the next call
// as soon as they are answered.
//
// Invariants:
// - A counter's replies are checked: each key has counted from 1 to the number of its calls, with no number twice.
// - Each run of a workflow has a new id, and its result is checked.
// - Every call that was started counts, with the time until the last one is answered.

import { type Figures, measureRate, type Plan, type Span, summarize } from '../harness/measure.ts'
import { compiled, slowCalls, renamed, repeated } from '../harness/steady.ts'
import { HttpConnection } from './http-connection.ts'

export const CALLERS = 64
export const ACCOUNTS = 1_000
export const OPENING_BALANCE = 1_000_000
/** A workflow's steps return 0, 1, 2, 3 and 4, and the workflow returns their sum. */
export const STEPS = 5
const SUM_OF_STEPS = 10

/** Adds one to a counter that starts at 0, and resolves with the count once that is stored. */
export type Add = (key: string, caller: number) => PromiseLike<number>
/** Starts a run of the workflow under this id, and resolves with its result once that is stored. */
export type Run = (id: string, caller: number) => PromiseLike<number>

export const counterKey = (n: number): string => `key-${n}`

/** The samples are in ms. */
async function load(callers: number, ms: number, call: (caller: number) => Promise<void>): Promise<Span> {
  const times: number[] = []
  const start = performance.now()
  const repeat = async (caller: number): Promise<void> => {
    for (let before = performance.now(), calls = 0; calls === 0 || before < start + ms; calls++) {
      await call(caller)
      const after = performance.now()
      times.push(after - before)
      before = after
    }
  }
  await Promise.all(Array.from({ length: callers }, (_, caller) => repeat(caller)))
  return { count: times.length, ms: performance.now() - start, samples: times }
}

type Loads = Readonly<Record<'keys' | 'hot' | 'alone', (caller: number) => Promise<void>>>

/** The rates of three loads. The first one compiles the code of all, so its fixed warm-up is `warmer` times as long. */
async function ratesOf(plan: Plan, warmer: number, loads: Loads): Promise<Figures> {
  const rate = async (key: keyof Loads, callers: number, phase: Plan): Promise<Figures> => {
    const figures = await measureRate({ ...phase, budget: plan.budget * 3 }, ms => load(callers, ms, loads[key]))
    return renamed(figures, 'rate', key)
  }
  return {
    ...(await rate('keys', CALLERS, { ...slowCalls(plan), warmup: plan.warmup * warmer })),
    ...(await rate('hot', CALLERS, compiled(plan))),
    // Code that runs once for each commit gets hot only now.
    ...(await rate('alone', 1, plan)),
  }
}

/** Writes a second: `keys` with a key for each caller, `hot` with one key for all, and `alone` with one caller. */
export async function writesPerSecond(plan: Plan, add: Add): Promise<Figures> {
  const counters = Array.from({ length: CALLERS }, (_, n) => ({ key: counterKey(n), calls: 0, sum: 0 }))
  const addTo = async (n: number, caller: number): Promise<void> => {
    const counter = counters[n]!
    const count = await add(counter.key, caller)
    counter.calls++
    counter.sum += count
  }
  const rates = await ratesOf(plan, 15, {
    keys: caller => addTo(caller, caller),
    hot: caller => addTo(0, caller),
    alone: caller => addTo(1, caller),
  })
  for (const { key, calls, sum } of counters) {
    if (sum !== (calls * (calls + 1)) / 2) throw new Error(`the replies of ${key} are not 1 to ${calls}`)
  }
  return rates
}

export interface Bank {
  /** Moves 1 between two accounts in a transaction, and resolves once that is stored. */
  transfer(from: string, to: string): PromiseLike<unknown>
  balance(key: string): PromiseLike<number>
}

/** Transfers a second between random accounts: `keys` with 64 callers, `hot` all from one account, and `alone`. */
export async function transfersPerSecond(plan: Plan, bank: Bank): Promise<Figures> {
  const balances = Array.from({ length: ACCOUNTS }, () => OPENING_BALANCE)
  const below = (end: number): number => Math.floor(Math.random() * end)
  const paidBy = (payers: number) => async (): Promise<void> => {
    const from = below(payers)
    const to = (from + 1 + below(ACCOUNTS - 1)) % ACCOUNTS
    await bank.transfer(counterKey(from), counterKey(to))
    balances[from]!--
    balances[to]!++
  }
  const rates = await ratesOf(plan, 30, { keys: paidBy(ACCOUNTS), hot: paidBy(1), alone: paidBy(ACCOUNTS) })
  const found = await Promise.all(balances.map((_, n) => bank.balance(counterKey(n))))
  if (found.join() !== balances.join()) throw new Error('the balances are not those of the transfers')
  return rates
}

/** `rate`: runs a second with 64 under way. `alone`: the median time of a run in ms, with no other one under way. */
export async function runsPerSecond(plan: Plan, run: Run): Promise<Figures> {
  let runs = 0
  const once = async (caller: number): Promise<void> => {
    const result = await run(`run-${process.pid}-${runs++}`, caller)
    if (result !== SUM_OF_STEPS) throw new Error(`a run has returned ${result}`)
  }
  // V8 needs some thousand runs to compile the code, and takes a core for that
  const longer = { ...slowCalls(plan, 5), warmup: plan.warmup * 30, budget: plan.budget * 5 }
  const loaded = await measureRate(longer, ms => load(CALLERS, ms, once))
  const aloneMs = plan.steady?.windowMs ?? plan.budget * 2
  const alone = await repeated(compiled(plan), 'p50', async () => summarize([await load(1, aloneMs, once)]))
  return { ...loaded, ...renamed(alone, 'p50', 'alone') }
}

/** The same two calls over HTTP, with a connection for each caller. Troupe's doors and Restate have the same paths. */
export async function overHttp(port: number): Promise<{ add: Add; run: Run }> {
  const connections = await Promise.all(Array.from({ length: CALLERS }, () => HttpConnection.open(port)))
  return {
    add: (key, caller) => connections[caller]!.post(`/counter/${key}/add`, 1),
    run: (id, caller) => connections[caller]!.post(`/steps/${id}/run`, STEPS),
  }
}
