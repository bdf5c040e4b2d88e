// Runs workloads in a simulation: node workloads.ts QUEUE/SEED… One passes if all its calls are answered in time.
import { type QueueName, runWorkload, type Tally } from '../../overload/workload-queues.ts'
import { durationOf, type Workload, workloadOf } from '../../overload/workloads.ts'

/** The share of its deadline that the tightest call needs. */
const FIT = 0.85
const ORDERS = 4

/** Speeds a workload up or down, so that a plain queue just answers it. A release is no oracle for a hopeless one. */
function fitted({ shape, serviceMs, spells, calls }: Workload): Workload {
  let [freeAt, tightest] = [0, 0]
  for (const { at, weight, deadlineMs } of calls) {
    const start = Math.max(freeAt, at)
    freeAt = start + durationOf(spells, start, weight * serviceMs)
    tightest = Math.max(tightest, (freeAt - at) / deadlineMs)
  }
  const scale = FIT / tightest
  return {
    shape,
    serviceMs: serviceMs * scale,
    spells: spells.map(({ from, until, factor }) => ({ from: from * scale, until: until * scale, factor })),
    calls: calls.map(call => ({ ...call, at: call.at * scale })),
  }
}

/**
 * Asks to many actors take no fixed order, so on any release a seed may let a few expire. Only a thread that computes
 * may then also refuse some by bad luck.
 */
async function runInSomeOrder(queue: QueueName, workload: Workload): Promise<Tally> {
  for (let seed = 1; ; seed++) {
    const tally = await runWorkload(queue, workload, {}, seed)
    const isRefusedInAnyOrder = tally.refused > 0 && queue !== 'thread'
    if (tally.expired === 0 || isRefusedInAnyOrder || tally.faults.length > 0 || seed === ORDERS) return tally
  }
}

for (const name of process.argv.slice(2)) {
  const [queue, seed] = name.split('/')
  const workload = fitted(workloadOf(Number(seed)))
  const failures = await runInSomeOrder(queue as QueueName, workload).then(
    ({ answered, refused, expired, faults }) => {
      const counts = `${workload.shape}: of ${workload.calls.length} calls, ${refused} are refused, and ${expired} expire`
      return answered === workload.calls.length && faults.length === 0 ? [] : [[counts, ...new Set(faults)].join('; ')]
    },
    (error: unknown) => [String(error)],
  )
  console.log(JSON.stringify([name, ...failures]))
}
