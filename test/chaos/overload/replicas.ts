// What a replicated actor does when it is asked for ten times what it can do, with handlers from none at all to slow.
//
//   clients that wait for their answers ─▶ a flood ─▶ 5 s of rest ─▶ one call ─▶ such clients again
//
// Invariants: what the group can do is the mean of before and after, so a machine that changes its speed counts less. The
// flood comes from this thread, which is one of the replicas': where it cannot ask so often, the load that it has reached is
// said. Speeds are measured, not judged. A violation is a call that is neither answered, nor surely refused, nor
// expired. The cell `replicated` judges the share of answers.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type Ref, type TroupeError } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import type { Options, Outcome } from '../main.ts'
import { mill } from '../overload-actors.ts'

/** Steps of a call, and how many clients keep the group busy with such. */
const HANDLERS = [
  [0, 200],
  [50_000, 200],
  [300_000, 50],
  [2_000_000, 10],
] as const
const TIMES = 10
/** ms between two bursts of a flood, and calls in one at most: a thread that only asks would read no answers. */
const [PAUSE, BURST] = [5, 1_500]
/** ms of a measurement with clients that wait, and of the rest after a flood. */
const [MODERATE, REST] = [2_000, 5_000]

const now = (): number => performance.now()

export async function floodReplicas({ seconds, signal }: Options): Promise<Outcome> {
  await using system = await createSystem({ threads: 3 })
  system.on('deadLetter', () => {}) // their askers are told
  const ref = await system.spawn(replicated(mill, { durable: false }))
  const counts: Record<string, Record<string, number>> = {}
  const violations: string[] = []
  await capacityOf(ref, ...HANDLERS[0]) // compiles
  for (const [steps, clients] of HANDLERS) {
    if (signal.aborted) break
    const before = await capacityOf(ref, steps, clients)
    const calls = await ref.ask.calls()
    const flood = new Flood(() => ref.ask.grind(steps))
    const { asked, answered } = await flood.pour(TIMES * before, (seconds * 1_000) / HANDLERS.length, signal)
    await sleep(REST)
    const since = now()
    await ref.ask.grind(0).catch((error: Error) => violations.push(`5 s after a flood: ${error.message}`))
    const later = now() - since
    await flood.over()
    const ran = (await ref.ask.calls()) - calls - 1
    if (ran < flood.answered || ran > flood.answered + flood.expired)
      violations.push(`${ran} calls of ${steps} steps have run: ${flood.answered} answered, ${flood.expired} expired`)
    violations.push(...flood.failures)
    const capacity = (before + (await capacityOf(ref, steps, clients))) / 2
    counts[`${steps.toLocaleString('en')} steps a call`] = {
      'can do /s': Math.round(capacity * 1_000),
      load: rounded(asked / capacity),
      answers: rounded(answered / capacity),
      'refusal ms': Math.round(median(flood.refusals)),
      'later ms': Math.round(later),
    }
  }
  const notes = [
    'load, answers: in the flood, as a multiple of what it can do',
    'refusal: the median; later: one call, 5 s after the flood',
  ]
  return { counts, notes, violations }
}

/** Calls a ms. */
async function capacityOf(ref: Ref<typeof mill>, steps: number, clients: number): Promise<number> {
  const since = now()
  let calls = 0
  const client = async (): Promise<void> => {
    for (; now() - since < MODERATE; calls++) await ref.ask.grind(steps)
  }
  await Promise.all(Array.from({ length: clients }, client))
  return calls / (now() - since)
}

class Flood {
  answered = 0
  /** The calls whose time has run out. They may have run. */
  expired = 0
  /** ms that each has taken. */
  readonly refusals: number[] = []
  readonly failures = new Set<string>()
  readonly #call: () => Promise<unknown>
  #open = 0

  constructor(call: () => Promise<unknown>) {
    this.#call = call
  }
  /** So many calls a ms are wanted. Gives how many a ms there were. */
  async pour(rate: number, ms: number, signal: AbortSignal): Promise<{ asked: number; answered: number }> {
    const since = now()
    let asked = 0
    for (; now() - since < ms && !signal.aborted; await sleep(PAUSE)) {
      for (const due = Math.min((now() - since) * rate, asked + BURST); asked < due; asked++) this.#ask()
    }
    const took = now() - since
    return { asked: asked / took, answered: this.answered / took }
  }
  #ask(): void {
    const since = now()
    this.#open++
    this.#call().then(
      () => {
        this.#open--
        this.answered++
      },
      ({ code, ran }: TroupeError) => {
        this.#open--
        if (ran === 'no') this.refusals.push(now() - since)
        else if (code === 'expired' || code === 'no-quorum') this.expired++
        else this.failures.add(`a call has failed with ${code}, and may have run`)
      },
    )
  }
  async over(): Promise<void> {
    while (this.#open > 0) await sleep(PAUSE)
  }
}

const rounded = (share: number): number => Math.round(share * 100) / 100
const median = (all: readonly number[]): number => Float64Array.from(all).sort()[all.length >> 1] ?? 0
