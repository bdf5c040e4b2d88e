// Traces a turn as a span. The span is active while the handler runs, so the handler's messages, and the work of
// instrumented libraries, become its children.
//
// Invariants:
// - A turn whose message belongs to no trace calls its handler directly.
// - The asynchronous context is set once per turn, around the handler.
// - A span ends with its turn: when the handler's promise settles, or earlier if the actor ends or the turn times out.
import { context, type Span, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import type { BehaviorValue, Handler } from '../core/behaviors/definition.ts'
import type { LoadedBehavior, Method } from '../core/behaviors/protocol.ts'
import { Behaviors } from '../core/behaviors/registry.ts'
import type { Context } from '../core/context/context.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { Refusal, messageOf } from '../core/errors.ts'
import { errorTypeOf, spanName } from './behavior-labels.ts'
import { contextOf, type MessageTrace } from './trace-context.ts'
import type { TracedCore } from './traced-core.ts'

/** A behavior registry that wraps each handler in a span. */
export class TracedBehaviors extends Behaviors {
  readonly #core: TracedCore
  readonly #traced = new WeakSet<LoadedBehavior>()
  constructor(core: TracedCore) {
    super(core)
    this.#core = core
  }

  override load(behavior: BehaviorValue): LoadedBehavior {
    const loaded = super.load(behavior)
    if (this.#traced.has(loaded)) return loaded
    this.#traced.add(loaded)
    for (const [id, method] of loaded.methods.entries()) {
      if (method !== undefined) loaded.methods[id] = { ...method, handler: traced(this.#core, loaded, method) }
    }
    return loaded
  }
}

function traced(core: TracedCore, { protocol }: LoadedBehavior, { name, handler }: Method): Handler {
  const names = { span: spanName(protocol.name, name), rpcMethod: `${protocol.name}/${name}` }
  return (ctx, ...args) => {
    const { taken } = core
    core.taken = undefined
    return taken === undefined ? handler(ctx, ...args) : runInSpan(core, names, taken, handler, ctx as Context, args)
  }
}

function runInSpan(
  core: TracedCore,
  names: { readonly span: string; readonly rpcMethod: string },
  taken: MessageTrace,
  handler: Handler,
  ctx: Context,
  args: readonly unknown[],
): unknown {
  const outer = contextOf(context.active(), taken)
  const kind = ctx.asked ? SpanKind.SERVER : SpanKind.CONSUMER
  const attributes = core.attributesOf(ctx[scopeOwner]().address, names.rpcMethod)
  const span = core.tracer.startSpan(names.span, { kind, attributes }, outer)
  let result: unknown
  try {
    result = context.with(trace.setSpan(outer, span), handler, undefined, ctx, ...args)
  } catch (error) {
    endWithError(span, error, true)
    throw error
  }
  if (typeof (result as PromiseLike<unknown> | undefined | null)?.then !== 'function') {
    span.end()
    return result
  }
  // converted once, because a thenable may repeat its work for each `then`
  return untilSettled(span, ctx, Promise.resolve(result))
}

function untilSettled(span: Span, ctx: Context, result: Promise<unknown>): Promise<unknown> {
  const turn = ctx[scopeOwner]().turn!
  const { signal } = ctx
  const revoked = (): void => {
    if (turn.ended) endWithError(span, signal.reason)
  }
  signal.addEventListener('abort', revoked)
  const settled = (end: () => void) => (): void => {
    signal.removeEventListener('abort', revoked)
    end()
  }
  result.then(
    settled(() => span.end()),
    (error: unknown) => settled(() => endWithError(span, error, true))(),
  )
  return result
}

/** Ends a span with an error. With `isHandlerSpan`, a Refusal counts as a normal reply and sets no error status. */
export function endWithError(span: Span, error: unknown, isHandlerSpan = false): void {
  if (isHandlerSpan && error instanceof Refusal) span.setAttribute('error.type', error.code)
  else recordError(span, error)
  span.end()
}
export function recordError(span: Span, error: unknown): void {
  const exception = error instanceof Error ? error : new Error(messageOf(error))
  span.setAttribute('error.type', errorTypeOf(error))
  span.recordException(exception)
  span.setStatus({ code: SpanStatusCode.ERROR, message: exception.message })
}
