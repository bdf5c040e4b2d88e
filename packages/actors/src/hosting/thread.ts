// The services that hosts, and the folders that build on them, need from their thread. `receiver` (host.ts) returns it.
//
// The compiler checks that a thread has them where a system hands out its own (system/local-system.ts).
import type { ActorCalls } from '../core/thread/actor-calls.ts'
import type { ControlCallThread } from '../core/thread/call-schemas.ts'
import type { HeaderOf, StepSpan, TraceHeaders } from '../core/trace.ts'

export interface HostingThread extends ControlCallThread {
  readonly calls: ActorCalls
  readonly outbound: ControlCallThread['outbound'] & {
    /** Encodes `args` once for all the messages that `send` sends with them. */
    broadcast(args: readonly unknown[], send: () => void): void
  }
  /** The thread's client of the store, which is created on first use. */
  storeClient: ControlCallThread['storeClient']
  /** Calls `send` within the trace that a request's headers name. */
  inTrace<T>(header: HeaderOf, send: () => T): T
  /** The W3C headers of the active trace. */
  traceHeaders(): TraceHeaders
  /** Calls `work` in a span for one attempt of a workflow's step, if the run belongs to a trace. */
  inStepSpan(trace: TraceHeaders | undefined, step: StepSpan, work: () => Promise<unknown>): Promise<unknown>
}
