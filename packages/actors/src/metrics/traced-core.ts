// The core of a thread that traces messages with OpenTelemetry. A tell or an ask starts a span, whose context
// (`carried`) goes with the message through frames and mailboxes, and becomes the parent (`taken`) of the turn's span.
//
// Invariants:
// - A message belongs to a trace only if a span was active where it was sent. So only the application or a library
//   starts traces, and any other message costs one check.
// - Threads without tracing use the plain core, and run none of this code.
// - Users get the same promises and values as without tracing.
import {
  type Attributes,
  context,
  diag,
  isSpanContextValid,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  trace,
  type Tracer,
} from '@opentelemetry/api'
import { FLUSH_SPANS_WITHIN_MS } from '../system/tracing.ts'
import type { Address } from '../core/actors/address.ts'
import type { Ask, From } from '../core/actors/ask.ts'
import { routedCall } from '../core/actors/call.ts'
import { ROUTE } from '../core/actors/keyed-ref.ts'
import { identify } from '../core/actors/keys.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { handlerIn } from '../core/behaviors/built-in.ts'
import type { SystemLimits } from '../core/platform.ts'
import type { ThreadPlatform } from '../core/thread/platform.ts'
import { Core } from '../core/thread/core.ts'
import type { HeaderOf, StepSpan, TraceHeaders } from '../core/trace.ts'
import type { Cell } from '../core/turns/cell.ts'
import { Mailbox, type TakenMessage } from '../core/turns/queues/mailbox.ts'
import { Turn } from '../core/turns/turn.ts'
import { within } from '../runtime/offload/time-limit.ts'
import { spanName } from './behavior-labels.ts'
import { endWithError, recordError, TracedBehaviors } from './traced-turns.ts'
import { fromHeaders, fromRequest, toHeaders } from './propagation.ts'
import { type MessageTrace, withBaggageOf } from './trace-context.ts'
import { TracedInbound, TracedOutbound } from './traced-frames.ts'

/** Methods that the OpenTelemetry API does not declare: `getDelegate` of its proxy, and `forceFlush` of the SDK. */
interface Flushable {
  getDelegate?(): Flushable
  forceFlush?(): Promise<void>
}

export class TracedCore extends Core {
  override readonly behaviors = new TracedBehaviors(this)
  override readonly inbound = new TracedInbound(this)
  override readonly outbound = new TracedOutbound(this)
  readonly tracer: Tracer = trace.getTracer('@troupe/actors')
  /** The trace context of the message that is being sent or received right now. */
  carried: MessageTrace | undefined = undefined
  /**
   * The trace context of the message that was just taken from a mailbox to start a turn. `withdrawn` is that of a
   * message taken out without a turn, for example to be sent on as a frame.
   */
  taken: MessageTrace | undefined = undefined
  withdrawn: MessageTrace | undefined = undefined

  /** Calls `run` with `carried` as the trace context of the messages that it sends. */
  carry<T>(carried: MessageTrace | undefined, run: () => T): T {
    const before = this.carried
    this.carried = carried
    try {
      return run()
    } finally {
      this.carried = before
    }
  }
  override deferred(send: () => void): () => void {
    const { carried } = this
    return () => this.carry(carried, send)
  }
  override newMailbox(): Mailbox {
    return new TracedMailbox(this)
  }
  override inTrace<T>(header: HeaderOf, send: () => T): T {
    return activeTrace() === undefined ? context.with(fromRequest(context.active(), header), send) : send()
  }
  override traceHeaders(): TraceHeaders {
    if (activeTrace() === undefined) return {}
    const { traceparent, tracestate, baggage } = toHeaders(context.active())
    return { ...(traceparent && { traceparent }), ...(tracestate && { tracestate }), ...(baggage && { baggage }) }
  }
  override inStepSpan(
    headers: TraceHeaders | undefined,
    { group, key, kind, name, attempt }: StepSpan,
    work: () => Promise<unknown>,
  ): Promise<unknown> {
    // The active context is that of whoever caused the last commit, and has nothing to do with this run.
    if (headers === undefined) return context.with(ROOT_CONTEXT, work)
    const outer = fromHeaders(headers)
    const attributes = {
      'troupe.workflow': group,
      'troupe.workflow.key': key,
      'troupe.workflow.attempt': attempt,
      'thread.id': this.platform.thread,
    }
    const span = this.tracer.startSpan(`${group}/${kind} ${name}`, { attributes }, outer)
    const ended = context.with(trace.setSpan(outer, span), work)
    ended.then(
      () => span.end(),
      (error: unknown) => endWithError(span, error, true),
    )
    return ended
  }
  /** Exports this thread's pending spans before it ends. A worker gets no `beforeExit`, so the application cannot. */
  override async flushSpans(): Promise<void> {
    const global = trace.getTracerProvider() as Flushable
    const provider = global.getDelegate?.() ?? global
    try {
      await within(FLUSH_SPANS_WITHIN_MS, Promise.resolve(provider.forceFlush?.()))
    } catch (error) {
      diag.error('@troupe/actors: the last spans of a thread could not be exported', error)
    }
  }

  // ── messages out ──────────────────────────────────────────────────────────────────────────────────────────────

  override tell(to: Address, owner: Cell | undefined, method: number, shape: number, argument: unknown): void {
    const send = (): void => super.tell(to, owner, method, shape, argument)
    if (activeTrace() === undefined) return this.carry(undefined, send)
    const name = this.platform.methods.text(method)
    const handler = name === ROUTE && Array.isArray(argument) ? routedCall(argument).handler : handlerIn(name)
    const span = this.#span(SpanKind.PRODUCER, to, handler)
    try {
      this.carry(withBaggageOf(context.active(), span.spanContext()), send)
    } catch (error) {
      recordError(span, error)
      throw error
    } finally {
      span.end()
    }
  }
  override ask(ref: ActorRef, method: number, name: string, shape: number, argument: unknown): Promise<unknown> {
    const send = (): Promise<unknown> => super.ask(ref, method, name, shape, argument)
    if (activeTrace() === undefined) return this.carry(undefined, send)
    const span = this.#span(SpanKind.CLIENT, ref.address, name)
    let reply: Promise<unknown>
    try {
      reply = this.carry(withBaggageOf(context.active(), span.spanContext()), send)
    } catch (error) {
      endWithError(span, error)
      throw error
    }
    reply.then(
      () => span.end(),
      (error: unknown) => endWithError(span, error),
    )
    return reply
  }
  /** An ask that belongs to a trace passes through its router, so that the trace shows the router's span. */
  protected override pastRouter(ask: Ask, method: number): Address {
    return this.carried === undefined ? super.pastRouter(ask, method) : ask.target
  }
  /** Forwards a message in the current trace, without a span of its own. The next turn becomes a child of this one. */
  override forward(to: Address, owner: Cell, head: number, from: From, argument: unknown): void {
    this.carry(activeTrace(), () => super.forward(to, owner, head, from, argument))
  }
  override log(cell: Cell, level: string, text: string, data: unknown): void {
    const active = activeTrace()
    if (active === undefined) return super.log(cell, level, text, data)
    const { traceId, spanId } = active
    const log = { ...identify(cell.address), level, text, data: this.failures.portable(data) }
    this.emit('log', { ...log, trace: { traceId, spanId } })
  }

  #span(kind: SpanKind, to: Address, method: string): Span {
    const { name } = to.protocol
    return this.tracer.startSpan(spanName(name, method), {
      kind,
      attributes: this.attributesOf(to, `${name}/${method}`),
    })
  }
  /** Returns the attributes of a span, following OpenTelemetry's semantic conventions for RPC. */
  attributesOf({ id }: Address, rpcMethod: string): Attributes {
    return {
      'rpc.system.name': 'troupe',
      'rpc.method': rpcMethod,
      'troupe.actor': id,
      'thread.id': this.platform.thread,
    }
  }
}

/** Returns the trace context of the running code, or undefined if no valid span is active. */
function activeTrace(): MessageTrace | undefined {
  const active = context.active()
  const span = trace.getSpanContext(active)
  return span !== undefined && isSpanContextValid(span) ? withBaggageOf(active, span) : undefined
}

/** A mailbox that stores the trace context of each message, keyed by the message's sequence number. */
class TracedMailbox extends Mailbox {
  readonly #core: TracedCore
  readonly #traces = new Map<number, MessageTrace>()
  #pushed = 0
  #taken = 0
  #takenTrace: MessageTrace | undefined = undefined
  constructor(core: TracedCore) {
    super(core.platform.budget, core.platform)
    this.#core = core
  }

  override push(head: number, from: From, argument: unknown, bytes: number): void {
    // an actor's calls to itself, such as piped results, have 0 bytes and continue the active trace
    const carried = this.#core.carried ?? (bytes === 0 ? activeTrace() : undefined)
    if (carried !== undefined) this.#traces.set(this.#pushed, carried)
    this.#pushed++
    super.push(head, from, argument, bytes)
  }
  override take(into: TakenMessage): void {
    const carried = this.#traces.size === 0 ? undefined : this.#traces.get(this.#taken)
    if (carried !== undefined) this.#traces.delete(this.#taken)
    this.#taken++
    if (into instanceof Turn) this.#core.taken = carried
    else this.#core.withdrawn = carried
    this.#takenTrace = carried
    super.take(into)
  }
  override get takenTrace(): unknown {
    return this.#takenTrace
  }
  override unshift(message: TakenMessage, bytes: number, trace: unknown): void {
    this.#taken--
    if (trace !== undefined) this.#traces.set(this.#taken, trace as MessageTrace)
    super.unshift(message, bytes, trace)
  }
}

/** Creates a thread's actor runtime, with tracing. Each thread of a traced system calls this (tracing.ts). */
export function makeCore(platform: ThreadPlatform, limits: SystemLimits): Core {
  return new TracedCore(platform, limits)
}
