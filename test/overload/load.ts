// Offers a service a multiple of what it can do, with clients that retry, in virtual or real time.
//
//   clients that wait for their answers ─▶ a sudden flood ─▶ half of the capacity
//
// Invariant: an answer counts only if it comes within the deadline of the first attempt, and during the flood.
const DEADLINE_MS = 5_000
/** By the multiple of the capacity that is offered: the share of it that must be answered. */
export const GOALS: ReadonlyMap<number, number> = new Map([
  [3, 0.8],
  [10, 0.4],
])
const RECOVERY_MS = 5_000
const FLOOD_MS = 12_000
const AFTER_MS = 7_000
const RETRY_AFTER_MS = 1_000
const TICK_MS = 20
const CAPACITY = { clients: 16, ms: 3_000 }

export interface Clock {
  now(): number
  sleep(ms: number): Promise<void>
}
/** Starts a call, and returns the function that makes one attempt at it. */
export type Caller = () => (deadline: number) => Promise<unknown>

export interface FloodResult {
  /** The answers in time, as a share of the capacity: in the whole flood, and in its second half. */
  readonly answered: number
  readonly settled: number
  /** The median time that a failed attempt has taken, in the second half. */
  readonly refusalMs: number
  /** How long after the flood the last call started that was not answered at its first attempt. */
  readonly recoveryMs: number
  /** How long after the flood the last call started that was not answered at any attempt. */
  readonly lastLossMs: number
  /** The numbers of failed attempts, by code. */
  readonly errors: Readonly<Record<string, number>>
}

/** Returns calls per ms. */
export async function capacityOf(clock: Clock, caller: Caller, clients: number = CAPACITY.clients): Promise<number> {
  const since = clock.now()
  let calls = 0
  const client = async (): Promise<void> => {
    for (; clock.now() - since < CAPACITY.ms; calls++) await caller()(DEADLINE_MS)
  }
  await Promise.all(Array.from({ length: clients }, client))
  return calls / (clock.now() - since)
}

/** Starts `rate` calls per ms, and returns them. */
export async function offer<T>(clock: Clock, rate: number, ms: number, call: () => T): Promise<T[]> {
  const calls: T[] = []
  for (const since = clock.now(); clock.now() - since < ms; await clock.sleep(TICK_MS))
    while (calls.length < (clock.now() - since) * rate) calls.push(call())
  return calls
}

export async function flood(clock: Clock, caller: Caller, capacity: number, times: number): Promise<FloodResult> {
  const [middle, end] = [clock.now() + FLOOD_MS / 2, clock.now() + FLOOD_MS]
  const [answers, refusals]: [number[], number[]] = [[], []]
  const errors: Record<string, number> = {}
  let [recoveryMs, lastLossMs] = [0, 0]
  const call = async (): Promise<void> => {
    const [attempt, since] = [caller(), clock.now()]
    const until = since + DEADLINE_MS
    for (let at = since; at < until; at = clock.now()) {
      try {
        await attempt(until - at)
        if (clock.now() <= Math.min(until, end)) answers.push(clock.now())
        return
      } catch (error) {
        const { code } = error as { code: string }
        errors[code] = (errors[code] ?? 0) + 1
        if (at > middle && at < end) refusals.push(clock.now() - at)
        recoveryMs = Math.max(recoveryMs, since - end)
        if (clock.now() + RETRY_AFTER_MS >= until) break
        await clock.sleep(RETRY_AFTER_MS)
      }
    }
    lastLossMs = Math.max(lastLossMs, since - end)
  }
  await Promise.all([
    ...(await offer(clock, times * capacity, FLOOD_MS, call)),
    ...(await offer(clock, capacity / 2, AFTER_MS, call)),
  ])
  return {
    answered: answers.length / (capacity * FLOOD_MS),
    settled: answers.filter(at => at > middle).length / ((capacity * FLOOD_MS) / 2),
    refusalMs: Float64Array.from(refusals).sort()[refusals.length >> 1] ?? 0,
    recoveryMs,
    lastLossMs,
    errors,
  }
}

/**
 * Returns the goals that a flood has missed. With `allowsRetries`, a service is back to normal once each call is answered,
 * even at a later attempt. A run without a fixed seed needs that, because the last refusal has no fixed time.
 */
export function missedGoals(times: number, result: FloodResult, { allowsRetries = false } = {}): string[] {
  const { answered, settled, errors } = result
  const share = Math.min(answered, settled)
  const recoveryMs = allowsRetries ? result.lastLossMs : result.recoveryMs
  return [
    share < GOALS.get(times)! && `only ${Math.round(100 * share)} % of the capacity were answered in time`,
    recoveryMs > RECOVERY_MS && `calls still failed ${Math.round(recoveryMs)} ms after the flood`,
    'fault' in errors && `${errors['fault']} calls ended in a fault`,
  ].filter(text => text !== false)
}

/** Throws the problem in a door's response. */
export function checkResponse(status: number, hasRetryAfter: boolean, text: string): void {
  if (status < 300) return
  const isMute = status === 503 && !hasRetryAfter
  throw Object.assign(new Error(text), { code: isMute ? 'fault' : (JSON.parse(text) as { code: string }).code })
}
export function requestWithin(deadline: number): { method: string; headers: Record<string, string> } {
  return {
    method: 'POST',
    headers: { 'content-type': 'application/json', prefer: `wait=${(deadline / 1_000).toFixed(3)}` },
  }
}
