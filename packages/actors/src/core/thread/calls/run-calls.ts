// The control calls that carry the jobs of `run` between a caller's thread and the main thread.
import type { JobOutcome } from '../../offload/job.ts'
import type { Patience } from '../../offload/patience.ts'
import type { Framed, RunBatch } from '../../offload/thread.ts'
import { byNode } from '../call-schemas.ts'

export const runCalls = {
  run: byNode((core, call: [string, string, RunBatch], from) => core.offloads.receive(...call, from)),
  cancelRun: byNode((core, call: [number, boolean], from) => core.offloads.receivedFrom(from).cancel(...call)),
  runProgress: byNode((core, call: [number, number, Framed<JobOutcome>]) => core.offloads.sent().progress(...call)),
  runPatience: byNode((core, call: [number, Patience], from) => core.offloads.receivedFrom(from).setPatience(...call)),
  runOutcomes: byNode((core, batch: unknown[]) => core.offloads.sent().settle(batch)),
}
