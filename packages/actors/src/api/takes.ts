// `takes(schema, handler)` attaches argument schemas to a handler, so that a door can expose it (http/door.ts). The
// schemas also give the arguments their types.
//
// Invariants:
// - Only doors validate arguments. Calls inside the system are typed, and pay nothing.
// - Any Standard Schema works, such as those of zod, valibot and arktype.
// - A wrapper keeps the schemas of the handlers that it wraps.
import type { Handler } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { InvalidCall, describeValue, Refusal, TroupeError } from '../core/errors.ts'

/** The Standard Schema interface, which validators such as zod, valibot and arktype implement. */
export interface Schema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => Validated<Output> | Promise<Validated<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}
/** The result of validating a value against a schema. */
export type Validated<T> = { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly Issue[] }
/** A validation error, with the path of the invalid part. */
export interface Issue {
  readonly message: string
  readonly path?: readonly unknown[] | undefined
}
/** Makes a schema of a function. */
export function schemaFromValidator(validate: (value: unknown) => Validated<unknown>): Schema {
  return { '~standard': { version: 1, vendor: 'troupe', validate } }
}
/** Makes a schema that accepts only these strings. */
export const oneOf = (names: readonly string[]): Schema =>
  schemaFromValidator(value =>
    names.includes(value as string) ? { value } : { issues: [{ message: `this must be one of ${names.join(', ')}` }] },
  )
/** Returns the keys that lead to the invalid part. */
export const keysOfIssue = ({ path = [] }: Issue): string[] =>
  Array.from(path, key => String(typeof key === 'object' && key !== null ? (key as { key: unknown }).key : key))

export function checkSchema(what: string, schema: unknown): void {
  if (typeof (schema as Partial<Schema> | undefined)?.['~standard']?.validate !== 'function')
    throw new InvalidCall(
      `${what}: ${describeValue(schema)} is not a schema (zod, valibot, arktype: any Standard Schema)`,
    )
}
type TypesOf<S> = S extends { readonly '~standard': { readonly types?: infer T } } ? NonNullable<T> : never
export type InputOf<S> = TypesOf<S> extends { readonly input: infer I } ? I : never
type OutputOf<S> = TypesOf<S> extends { readonly output: infer O } ? O : never

/** A schema, for a handler of one argument, or a list of them. */
export type Schemas = Schema<any, any> | readonly Schema<any, any>[]
type Outputs<S> = S extends readonly unknown[] ? { -readonly [I in keyof S]: OutputOf<S[I]> } : [OutputOf<S>]

/**
 * A handler with schemas that validate the arguments of external callers. Refs inside the system see a handler like any
 * other.
 */
export interface Taking<C, S, A extends unknown[], R, G> {
  // A call signature, because an intersection with a function type would lose the type of `ctx`.
  (this: void, ctx: C, ...args: A): R
  readonly '~takes': S
  readonly '~gives': G
}

/**
 * Declares the schemas of a handler's arguments, so that a door (an endpoint for external callers) can expose and
 * validate it: `say: takes(z.string().max(500), (ctx, text) => …)`. For several arguments, pass a list of schemas.
 * `gives` is a schema of the reply: a door sends only the output of that schema.
 */
export function takes<
  C,
  const S extends Schemas,
  // This type parameter keeps the names of the handler's parameters visible to callers.
  A extends Outputs<S>,
  R,
  G extends Schema<any, any> | undefined = undefined,
>(schemas: S, handler: (this: void, ctx: C, ...args: A) => R, gives?: G): Taking<C, S, A, R, G> {
  if (typeof handler !== 'function')
    throw new InvalidCall(`takes: the second argument must be the handler, and not ${describeValue(handler)}`)
  const schemaList: readonly unknown[] = [schemas].flat()
  for (const schema of gives === undefined ? schemaList : [...schemaList, gives]) checkSchema('takes', schema)
  const streaming = schemaList.some(isStreamed)
    ? withCheckedStreams(schemaList, handler as Handler)
    : (handler as Handler)
  // Annotate the function itself, because a wrapper would cost a call per message. A function that already has schemas
  // is copied first.
  const annotated = '~takes' in streaming ? streaming.bind(undefined) : streaming
  return Object.assign(annotated, { '~takes': schemas, '~gives': gives }) as unknown as Taking<C, S, A, R, G>
}
interface Described extends Handler {
  readonly '~takes'?: Schemas
  readonly '~gives'?: Schema | undefined
  /** Marks the handler `signal` of a workflow. Lists the signals that have a schema. */
  readonly '~signals'?: readonly string[]
}
/** Returns the schemas of a handler's arguments and of its reply, and its signals if it is a workflow's `signal`. */
export function schemasOf(handler: Handler): {
  readonly takes: readonly Schema[] | undefined
  readonly gives: Schema | undefined
  readonly signals: readonly string[] | undefined
} {
  const { '~takes': schemas, '~gives': gives, '~signals': signals } = handler as Described
  return { takes: schemas === undefined ? undefined : ([schemas].flat() as readonly Schema[]), gives, signals }
}
/** Copies the argument and reply schemas of `handler` to `around`, the function that wraps it, and returns `around`. */
export function copySchemas(handler: Handler, around: Handler): Handler {
  const { '~takes': schemas, '~gives': gives, '~signals': signals } = handler as Described
  if (signals !== undefined) Object.assign(around, { '~signals': signals })
  return schemas === undefined ? around : Object.assign(around, { '~takes': schemas, '~gives': gives })
}

/**
 * A schema that stands for another one, which depends on the arguments before it: the value of a workflow's signal has
 * the schema that belongs to its name.
 */
export interface DependentSchema extends Schema {
  readonly '~choose': (earlier: readonly unknown[]) => Schema | undefined
}
/** Returns the schema that validates an argument, given the valid arguments before it. */
export const chosenSchema = (schema: Schema, earlier: readonly unknown[]): Schema =>
  (schema as Partial<DependentSchema>)['~choose']?.(earlier) ?? schema

// ── bytes ─────────────────────────────────────────────────────────────────────────────────────────────────────────

/**
 * A schema for raw bytes, made by `bytes` or `chunks`. HTTP gateways recognize it, and accept a binary upload for that
 * argument.
 */
export interface RawSchema {
  readonly '~raw': 'bytes' | 'chunks'
  /** The size limit, in bytes. */
  readonly max: number
}
export const rawIn = (schema: unknown): RawSchema | undefined =>
  (schema as Partial<RawSchema> | undefined)?.['~raw'] === undefined ? undefined : (schema as RawSchema)
const isStreamed = (schema: unknown): boolean => rawIn(schema)?.['~raw'] === 'chunks'

function raw<I, O>(
  kind: RawSchema['~raw'],
  max: number,
  isValid: (value: unknown) => boolean,
): Schema<I, O> & RawSchema {
  if (!(max > 0))
    throw new InvalidCall(`${kind}: the limit must be a number of bytes above 0, and not ${describeValue(max)}`)
  const validate = (value: unknown): Validated<O> =>
    isValid(value) ? { value: value as O } : { issues: [{ message: `this must be at most ${max} bytes` }] }
  return { '~raw': kind, max, '~standard': { version: 1, vendor: 'troupe', validate } }
}
/** A schema for a file, or any bytes, in one piece: `setIcon: takes(bytes(64_000), (ctx, icon) => …)`. */
export function bytes(max: number): Schema<Uint8Array | Blob, Uint8Array<ArrayBuffer>> {
  return raw('bytes', max, value => value instanceof Uint8Array && value.length <= max)
}
/**
 * A schema for a file that arrives in pieces, so that it is never in memory as a whole: `for await (const part of
 * parts)`. It arrives no faster than the handler reads. If it is cut off, the loop throws a Refusal with the code
 * `interrupted`. The client then sends a Blob again if the handler is `idempotent` or the actor persistent. An upload
 * may pause for 10 s, and take 10 minutes unless the handler has its own `deadline`.
 */
export function chunks(max: number): Schema<Blob | ReadableStream<Uint8Array>, AsyncIterable<Uint8Array<ArrayBuffer>>> {
  return raw('chunks', max, value => Symbol.asyncIterator in Object(value) || isListOfBytes(value, max))
}
/** True if the value is an array of byte chunks within the limit, which is how JSON and msgpack carry a stream. */
const isListOfBytes = (value: unknown, max: number): boolean =>
  Array.isArray(value) &&
  value.every(piece => piece instanceof Uint8Array) &&
  value.reduce((sum, piece) => sum + piece.length, 0) <= max

/** Wraps a handler so that each of its streamed arguments throws if the stream is cut off. */
function withCheckedStreams(schemas: readonly unknown[], handler: Handler): Handler {
  return (ctx, ...args) =>
    handler(
      ctx,
      ...args.map((arg, at) =>
        isStreamed(schemas[at]) ? readChunks(arg as AsyncIterable<unknown>, turnExtender(ctx as Context)) : arg,
      ),
    )
}
const cutOffs = new WeakSet<object>()
/** True for a streamed argument that has ended before its file, and for the Refusal that it has thrown. */
export const wasCutOff = (value: unknown): boolean => cutOffs.has(value as object)
/**
 * Yields the chunks of an upload, and throws a Refusal if it is cut off. A string in the stream is the Refusal's code.
 */
async function* readChunks(parts: AsyncIterable<unknown>, onChunk: () => void): AsyncGenerator<Uint8Array> {
  // The refusal's `ran` is not 'yes', so that a persistent actor rolls back the turn of a broken upload.
  const cutOff = (code: string, why: string): Refusal => {
    const refusal = new Refusal(code, undefined, { message: `the data was cut off: ${why}`, ran: 'unknown' })
    cutOffs.add(parts).add(refusal)
    return refusal
  }
  try {
    for await (const part of parts) {
      if (typeof part === 'string') throw cutOff(part, part)
      onChunk()
      yield part as Uint8Array
    }
  } catch (error) {
    if (error instanceof Refusal || !(error instanceof TroupeError)) throw error
    // The sender was lost, which must not count as a fault of the receiving actor.
    throw cutOff('interrupted', error.message)
  }
}
/** Returns a function that restarts the system's time limit for this turn. A handler's own `deadline` stays as it is. */
function turnExtender(ctx: Context): () => void {
  const { turn } = ctx
  if (turn === undefined || turn.method.limit !== undefined) return () => {}
  const { core } = ctx[scopeOwner]()
  return () => {
    if (!turn.ended && turn.slot >= 0) core.timers.set(turn, core.platform.now() + core.limits.turnLimit)
  }
}
