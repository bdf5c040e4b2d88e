// The core of a thread that follows messages with OpenTelemetry: spans where they are sent and where they are handled,
// and the trace's context with each message, in mailboxes and frames.
//
//   a span is active ─ tell, ask ─▶ a span, whose context is `carried` ─ mailbox, or frame and mailbox ─▶ `taken` ─▶
//   the turn's span, active while its handler runs
//
// Invariants: a message belongs to a trace only if it was sent where a span was active, so traces begin where the
// program, or a library, begins them, and all other messages cost a look. Threads without tracing have none of this:
// what is overridden here is the plain core's own. No promise or value that users get is another one than without.
import {
  type Attributes,
  context,
  diag,
  isSpanContextValid,
  type Span,
  SpanKind,
  trace,
  type Tracer,
} from '@opentelemetry/api'
import { FLUSH_SPANS_WITHIN_MS } from '../system/tracing.ts'
import type { Address } from '../core/actors/address.ts'
import type { From } from '../core/actors/ask.ts'
import { ROUTE, routedTo } from '../core/actors/keyed-ref.ts'
import { identify } from '../core/actors/keys.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { handlerIn } from '../core/behaviors/built-in.ts'
import type { Limits } from '../core/platform.ts'
import type { ThreadPlatform } from '../core/thread/platform.ts'
import { Core, type HeaderOf, type TraceHeaders } from '../core/thread/core.ts'
import type { Cell } from '../core/turns/cell.ts'
import { Mailbox, type Taken } from '../core/turns/mailbox.ts'
import { Turn } from '../core/turns/turn.ts'
import { ended, failed, TracedBehaviors } from './traced-turns.ts'
import { fromRequest, toHeaders } from './propagation.ts'
import { type MessageTrace, withBaggageOf } from './trace-context.ts'
import { TracedInbound, TracedOutbound } from './traced-frames.ts'

/** The API knows neither: the first is of its proxy, the second of the SDK's provider. */
interface Flushable {
  getDelegate?(): Flushable
  forceFlush?(): Promise<void>
}

export class TracedCore extends Core {
  override readonly behaviors = new TracedBehaviors(this)
  override readonly inbound = new TracedInbound(this)
  override readonly outbound = new TracedOutbound(this)
  readonly tracer: Tracer = trace.getTracer('@troupe/actors')
  /** What the message belongs to that is on its way at this moment. */
  carried: MessageTrace | undefined = undefined
  /** What the message belonged to whose turn begins; and the one that was taken out of a mailbox for anything else. */
  taken: MessageTrace | undefined = undefined
  withdrawn: MessageTrace | undefined = undefined

  /** Calls `run`, whose messages belong to that. */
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
  /** A worker is ended without `beforeExit`, so the program's own handlers would not export its last batch. */
  override async flushSpans(): Promise<void> {
    const global = trace.getTracerProvider() as Flushable
    const provider = global.getDelegate?.() ?? global
    const late = Promise.withResolvers<void>()
    const timeout = setTimeout(late.resolve, FLUSH_SPANS_WITHIN_MS)
    try {
      await Promise.race([provider.forceFlush?.(), late.promise])
    } catch (error) {
      diag.error('@troupe/actors: the last spans of a thread could not be exported', error)
    } finally {
      clearTimeout(timeout)
    }
  }

  // ── messages out ──────────────────────────────────────────────────────────────────────────────────────────────

  override tell(to: Address, owner: Cell | undefined, method: number, shape: number, argument: unknown): void {
    const send = (): void => super.tell(to, owner, method, shape, argument)
    if (activeTrace() === undefined) return this.carry(undefined, send)
    const name = this.platform.methods.text(method)
    const routed = name === ROUTE ? routedTo(argument as unknown[]) : undefined
    const span = this.#span(SpanKind.PRODUCER, to, handlerIn(typeof routed === 'string' ? routed : name))
    try {
      this.carry(withBaggageOf(context.active(), span.spanContext()), send)
    } catch (error) {
      failed(span, error)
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
      ended(span, error)
      throw error
    }
    reply.then(
      () => span.end(),
      (error: unknown) => ended(span, error),
    )
    return reply
  }
  /** The next turn is one more of this one's, with no span between them. */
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
    const name = `${to.protocol.name}/${method}`
    return this.tracer.startSpan(name, { kind, attributes: this.attributesOf(to, name) })
  }
  /** After the semantic conventions for remote calls. */
  attributesOf({ id }: Address, name: string): Attributes {
    return {
      'rpc.system.name': 'troupe',
      'rpc.method': name,
      'troupe.actor': id,
      'thread.id': this.platform.thread,
    }
  }
}

/** What this code belongs to, if it does. */
function activeTrace(): MessageTrace | undefined {
  const active = context.active()
  const span = trace.getSpanContext(active)
  return span !== undefined && isSpanContextValid(span) ? withBaggageOf(active, span) : undefined
}

/** A mailbox that keeps what its messages belong to, by how many had come before each. */
class TracedMailbox extends Mailbox {
  readonly #core: TracedCore
  readonly #traces = new Map<number, MessageTrace>()
  #pushed = 0
  #taken = 0
  constructor(core: TracedCore) {
    super()
    this.#core = core
  }

  override push(head: number, from: From, argument: unknown, bytes: number): void {
    // the actor's own calls, which count no bytes, belong to what their code does: a promise that was piped settles in
    // its turn's context
    const carried = this.#core.carried ?? (bytes === 0 ? activeTrace() : undefined)
    if (carried !== undefined) this.#traces.set(this.#pushed, carried)
    this.#pushed++
    super.push(head, from, argument, bytes)
  }
  override take(into: Taken): void {
    const carried = this.#traces.size === 0 ? undefined : this.#traces.get(this.#taken)
    if (carried !== undefined) this.#traces.delete(this.#taken)
    this.#taken++
    if (into instanceof Turn) this.#core.taken = carried
    else this.#core.withdrawn = carried
    super.take(into)
  }
}

/** By each thread of a system that follows messages (tracing.ts). */
export function makeCore(platform: ThreadPlatform, limits: Limits): Core {
  return new TracedCore(platform, limits)
}
