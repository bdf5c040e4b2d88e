// The services that runs need from their thread, beyond those of any persistent actor.
import type { StepSpan, TraceHeaders } from '../core/trace.ts'
import { receiver } from '../hosting/host.ts'
import type { KeyData } from '../persistent/key-data.ts'
import type { StoringThread } from '../persistent/thread.ts'

export interface WorkflowThread extends StoringThread {
  /** The headers of the active trace, which a run stores at its start. */
  traceHeaders(): TraceHeaders
  /** Calls `work` in a span for one attempt of a step, if the run belongs to a trace. */
  inStepSpan(trace: TraceHeaders | undefined, step: StepSpan, work: () => Promise<unknown>): Promise<unknown>
}

export const threadOf = ({ thread }: KeyData): WorkflowThread => receiver(thread.scope).core
