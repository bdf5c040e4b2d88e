// A turn as a span: the handler runs where it is active, so what it sends, and what instrumented libraries do in it,
// hangs below.
//
// Invariants: a turn whose message belongs to no trace calls its handler as it is. Asynchronous context is set once a
// turn, around its handler. A span ends with its turn: with the handler's promise, or with the life or limit that ends
// it before.
import { context, type Span, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import type { BehaviorValue, Handler } from '../core/behaviors/definition.ts'
import type { Loaded, Method } from '../core/behaviors/protocol.ts'
import { Behaviors } from '../core/behaviors/registry.ts'
import type { Context } from '../core/context/context.ts'
import { host } from '../core/context/scope.ts'
import { Refusal, words } from '../core/errors.ts'
import { contextOf, type MessageTrace } from './trace-context.ts'
import type { TracedCore } from './traced-core.ts'

/** Behaviors whose handlers run in spans. */
export class TracedBehaviors extends Behaviors {
  readonly #core: TracedCore
  readonly #traced = new WeakSet<Loaded>()
  constructor(core: TracedCore) {
    super(core)
    this.#core = core
  }

  override load(behavior: BehaviorValue): Loaded {
    const loaded = super.load(behavior)
    if (this.#traced.has(loaded)) return loaded
    this.#traced.add(loaded)
    for (const [id, method] of loaded.methods.entries()) {
      if (method !== undefined) loaded.methods[id] = { ...method, handler: traced(this.#core, loaded, method) }
    }
    return loaded
  }
}

function traced(core: TracedCore, { protocol }: Loaded, { name, handler }: Method): Handler {
  const called = `${protocol.name}/${name}`
  return (ctx, ...args) => {
    const { taken } = core
    core.taken = undefined
    return taken === undefined ? handler(ctx, ...args) : follow(core, called, taken, handler, ctx as Context, args)
  }
}

function follow(
  core: TracedCore,
  name: string,
  taken: MessageTrace,
  handler: Handler,
  ctx: Context,
  args: readonly unknown[],
): unknown {
  const outer = contextOf(context.active(), taken)
  const kind = ctx.asked ? SpanKind.SERVER : SpanKind.CONSUMER
  const attributes = core.attributesOf(ctx[host]().address, name)
  const span = core.tracer.startSpan(name, { kind, attributes }, outer)
  let result: unknown
  try {
    result = context.with(trace.setSpan(outer, span), handler, undefined, ctx, ...args)
  } catch (error) {
    ended(span, error, true)
    throw error
  }
  if (typeof (result as PromiseLike<unknown> | undefined | null)?.then !== 'function') {
    span.end()
    return result
  }
  return untilSettled(span, ctx, Promise.resolve(result)) // a thenable may do its work once for each `then`
}

function untilSettled(span: Span, ctx: Context, result: Promise<unknown>): Promise<unknown> {
  const turn = ctx[host]().turn!
  const { signal } = ctx
  const revoked = (): void => {
    if (turn.ended) ended(span, signal.reason)
  }
  signal.addEventListener('abort', revoked)
  const settled = (end: () => void) => (): void => {
    signal.removeEventListener('abort', revoked)
    end()
  }
  result.then(
    settled(() => span.end()),
    (error: unknown) => settled(() => ended(span, error, true))(),
  )
  return result
}

/** `answered`: at the actor, where a refusal is an answer like any other. */
export function ended(span: Span, error: unknown, answered = false): void {
  if (answered && error instanceof Refusal) span.setAttribute('error.type', error.code)
  else failed(span, error)
  span.end()
}
export function failed(span: Span, error: unknown): void {
  const own = error instanceof Error ? error : new Error(words(error))
  span.setAttribute('error.type', 'code' in own ? String(own.code) : own.name)
  span.recordException(own)
  span.setStatus({ code: SpanStatusCode.ERROR, message: own.message })
}
