// `takes(schema, handler)`: a handler that says what it takes, so that it can stand at a door (http/door.ts). The
// schema gives the arguments their types.
//
// Invariants: schemas are checked at doors alone: refs inside the system are typed, and pay nothing. Any schema will do
// that keeps to Standard Schema, as those of zod, valibot and arktype do. Wrappers keep what the handler in them says.
import type { Handler } from '../core/behaviors/definition.ts'
import { InvalidCall, inWords, Refusal, TroupeError } from '../core/errors.ts'

/** What zod, valibot, arktype and others have in common (Standard Schema). */
export interface Schema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => Validated<Output> | Promise<Validated<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}
/** What a schema says of a value. */
export type Validated<T> = { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly Issue[] }
/** What is wrong with a value, and where. */
export interface Issue {
  readonly message: string
  readonly path?: readonly unknown[] | undefined
}
type TypesOf<S> = S extends { readonly '~standard': { readonly types?: infer T } } ? NonNullable<T> : never
export type InputOf<S> = TypesOf<S> extends { readonly input: infer I } ? I : never
type OutputOf<S> = TypesOf<S> extends { readonly output: infer O } ? O : never

/** A schema, for a handler of one argument, or a list of them. */
export type Schemas = Schema<any, any> | readonly Schema<any, any>[]
type Outputs<S> = S extends readonly unknown[] ? { -readonly [I in keyof S]: OutputOf<S[I]> } : [OutputOf<S>]

/** A handler that says what it takes. Refs inside the system see a handler like any other. */
export interface Taking<C, S, A extends unknown[], R, G> {
  // (as an intersection this would cost `ctx` its type)
  (this: void, ctx: C, ...args: A): R
  readonly '~takes': S
  readonly '~gives': G
}

/**
 * Says what a handler takes, so that a door can let others call it:
 * `say: takes(z.string().max(500), (ctx, text) => …)`. For several arguments, pass a list of schemas. `gives` is a
 * schema of the reply: only what it leaves goes out through a door.
 */
export function takes<
  C,
  const S extends Schemas,
  // it is there for the names of the handler's parameters, which callers then see
  A extends Outputs<S>,
  R,
  G extends Schema<any, any> | undefined = undefined,
>(schemas: S, handler: (this: void, ctx: C, ...args: A) => R, gives?: G): Taking<C, S, A, R, G> {
  if (typeof handler !== 'function')
    throw new InvalidCall(`takes: the second argument must be the handler, and not ${inWords(handler)}`)
  const all: readonly unknown[] = [schemas].flat()
  for (const schema of gives === undefined ? all : [...all, gives]) {
    if (typeof (schema as Partial<Schema> | undefined)?.['~standard']?.validate !== 'function')
      throw new InvalidCall(`takes: ${inWords(schema)} is not a schema (zod, valibot, arktype: any Standard Schema)`)
  }
  const own = all.some(isStreamed) ? reading(all, handler as Handler) : (handler as Handler)
  // the function itself, as one around it would cost each message a call; one that says something else already is
  // another handler
  const said = '~takes' in own ? own.bind(undefined) : own
  return Object.assign(said, { '~takes': schemas, '~gives': gives }) as unknown as Taking<C, S, A, R, G>
}
interface Described extends Handler {
  readonly '~takes'?: Schemas
  readonly '~gives'?: Schema | undefined
}
/** What a handler says that it takes, and gives. */
export function described(handler: Handler): {
  readonly takes: readonly Schema[] | undefined
  readonly gives: Schema | undefined
} {
  const { '~takes': schemas, '~gives': gives } = handler as Described
  return { takes: schemas === undefined ? undefined : ([schemas].flat() as readonly Schema[]), gives }
}
/** The second handler says what the first one does. */
export function describedAs(handler: Handler, around: Handler): Handler {
  const { '~takes': schemas, '~gives': gives } = handler as Described
  return schemas === undefined ? around : Object.assign(around, { '~takes': schemas, '~gives': gives })
}

// ── bytes ─────────────────────────────────────────────────────────────────────────────────────────────────────────

/** A schema for raw bytes, which doors know. */
export interface RawSchema {
  readonly '~raw': 'bytes' | 'chunks'
  /** In bytes. */
  readonly max: number
}
export const rawIn = (schema: unknown): RawSchema | undefined =>
  (schema as Partial<RawSchema> | undefined)?.['~raw'] === undefined ? undefined : (schema as RawSchema)
const isStreamed = (schema: unknown): boolean => rawIn(schema)?.['~raw'] === 'chunks'

function raw<I, O>(kind: RawSchema['~raw'], max: number, isOne: (value: unknown) => boolean): Schema<I, O> & RawSchema {
  if (!(max > 0)) throw new InvalidCall(`${kind}: the limit must be a number of bytes above 0, and not ${inWords(max)}`)
  const validate = (value: unknown): Validated<O> =>
    isOne(value) ? { value: value as O } : { issues: [{ message: `this must be at most ${max} bytes` }] }
  return { '~raw': kind, max, '~standard': { version: 1, vendor: 'troupe', validate } }
}
/** A schema for a file, or any bytes, in one piece: `setIcon: takes(bytes(64_000), (ctx, icon) => …)`. */
export function bytes(max: number): Schema<Uint8Array | Blob, Uint8Array<ArrayBuffer>> {
  return raw('bytes', max, value => value instanceof Uint8Array && value.length <= max)
}
/**
 * A schema for a file that arrives in pieces, so that it is never in memory as a whole: `for await (const part of
 * parts)`. It arrives no faster than the handler reads. If it is cut off, the loop throws a Refusal with the code
 * `interrupted`.
 */
export function chunks(max: number): Schema<Blob | ReadableStream<Uint8Array>, AsyncIterable<Uint8Array<ArrayBuffer>>> {
  return raw('chunks', max, value => Symbol.asyncIterator in Object(value) || isListOfBytes(value, max))
}
/** Pieces as JSON or msgpack can have them. */
const isListOfBytes = (value: unknown, max: number): boolean =>
  Array.isArray(value) &&
  value.every(piece => piece instanceof Uint8Array) &&
  value.reduce((sum, piece) => sum + piece.length, 0) <= max

/** The same handler, which gets what comes in pieces as a loop that ends well only with the whole. */
function reading(schemas: readonly unknown[], handler: Handler): Handler {
  return (ctx, ...args) =>
    handler(ctx, ...args.map((arg, at) => (isStreamed(schemas[at]) ? whole(arg as AsyncIterable<unknown>) : arg)))
}
/** In place of a piece comes the reason why there are no more. */
async function* whole(parts: AsyncIterable<unknown>): AsyncGenerator<Uint8Array> {
  try {
    for await (const part of parts) {
      if (typeof part === 'string') throw new Refusal(part, undefined, { message: `the data was cut off: ${part}` })
      yield part as Uint8Array
    }
  } catch (error) {
    if (error instanceof Refusal || !(error instanceof TroupeError)) throw error
    // whoever sent it is lost: that is no fault of the actor's
    throw new Refusal('interrupted', undefined, { message: `the data was cut off: ${error.message}` })
  }
}
