// The limit for calls across threads: each worker has a ring of numbers in shared memory, and answers in place.
//
// It cannot carry an object, cancel a call, survive a crash, or run a timer on its workers. Both sides spin while each
// has a core, and the caller's event loop does not run meanwhile.

import { availableParallelism } from 'node:os'
import { isMainThread, Worker, workerData } from 'node:worker_threads'
import { type Call, inFlight, type Trial, type Trials } from '../harness/measure.ts'
import { addBriefly, CALLERS } from '../workloads/busy-work.ts'

/** More than there are callers, so a ring is never full. */
const SLOTS = 256
/** Indexes into the shared words, two cache lines apart. */
const [SENT, ANSWERED, WORKER_SLEEPS, CALLER_SLEEPS, DATA] = [0, 32, 64, 96, 128]
const SPINS = 4_000
/** A caller without a core of its own is woken once for so many answers. */
const ANSWERS_PER_WAKE = 16

interface Ring {
  readonly words: Int32Array
  readonly spins: number
  readonly isBrief: boolean
}

/** Spins until the counter `at` differs from `seen`. If it does not, sets the flag `sleeps`, and returns false. */
function hasChanged({ words, spins }: Ring, at: number, seen: number, sleeps: number): boolean {
  for (let spin = 0; spin <= spins; spin++) if (Atomics.load(words, at) !== seen) return true
  Atomics.store(words, sleeps, 1)
  return Atomics.load(words, at) !== seen
}
function publish(words: Int32Array, at: number, count: number, sleeps: number): void {
  Atomics.store(words, at, count)
  if (Atomics.load(words, sleeps) === 1 && Atomics.exchange(words, sleeps, 0) === 1) Atomics.notify(words, sleeps)
}

function serve(ring: Ring): never {
  const { words, isBrief } = ring
  for (let next = 0; ;) {
    if (!hasChanged(ring, SENT, next, WORKER_SLEEPS)) Atomics.wait(words, WORKER_SLEEPS, 1)
    for (const sent = Atomics.load(words, SENT); next !== sent;) {
      const at = DATA + (next % SLOTS)
      words[at] = isBrief ? addBriefly(words[at]!) : words[at]! + 1
      if (++next % ANSWERS_PER_WAKE === 0 || next === sent) publish(words, ANSWERED, next, CALLER_SLEEPS)
    }
  }
}

function open(spins: number, isBrief: boolean): Call {
  const words = new Int32Array(new SharedArrayBuffer((DATA + SLOTS) * 4))
  const ring: Ring = { words, spins, isBrief }
  void new Worker(new URL(import.meta.url), { workerData: ring })
  const waiting = Array.from({ length: SLOTS }, (): ((value: number) => void) => () => {})
  let [sent, received] = [0, 0]
  const receive = (): void => {
    if (!hasChanged(ring, ANSWERED, received, CALLER_SLEEPS))
      return void Promise.resolve(Atomics.waitAsync(words, CALLER_SLEEPS, 1).value).then(receive)
    for (const answered = Atomics.load(words, ANSWERED); received !== answered; received++)
      waiting[received % SLOTS]!(words[DATA + (received % SLOTS)]!)
    if (received !== sent) queueMicrotask(receive)
  }
  return n => {
    if (sent === received) queueMicrotask(receive)
    const slot = sent % SLOTS
    words[DATA + slot] = n
    publish(words, SENT, ++sent, WORKER_SLEEPS)
    return new Promise(resolve => (waiting[slot] = resolve))
  }
}

function onRings(threads: number, isBrief: boolean): Trial {
  return plan => {
    const calls = Array.from({ length: threads }, () => open(threads < availableParallelism() ? SPINS : 0, isBrief))
    let next = 0
    return inFlight(plan, CALLERS, n => calls[next++ % threads]!(n))
  }
}

export const trials: Trials = { 'calls-empty': onRings(1, false), 'calls-brief': onRings(2, true) }

if (!isMainThread) serve(workerData as Ring)
