// `assertDeterministic(behavior, init, calls)` checks whether a behavior can be replicated. It runs the same calls
// twice, with different global clocks and random numbers, and compares the replies, the sent messages and the state.
//
// Invariants:
// - `ctx` gives both runs the same time and random numbers, so any difference comes from another source.
// - The globals are restored after each call, even if it throws.
// - No message is actually sent.
import { typeOf } from '../client/tags.ts'
import { Core } from '../core/thread/core.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { TroupeError, UnknownMethod } from '../core/errors.ts'
import { defaultLimits } from '../core/platform.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'
import { ActorRef } from '../core/actors/ref.ts'
import { ValueHasher } from '../core/actors/value-hash.ts'
import { formatKey, serializerOf } from '../core/values/sendable.ts'
import type { AnyBehavior, Behavior } from '../api/behavior.ts'
import type { ArgumentsOf, ProtocolOf } from '../api/ref.ts'
import { type Outcome, RecordedActor, recordingOf } from '../hosting/recording/recorded-actor.ts'
import { NotDeterministic } from '../hosting/recording/recording.ts'
import { ProbePlatform } from './probe-platform.ts'

/** A call of one of a behavior's methods: `['add', 5]`. */
export type CallOf<B> = {
  [M in keyof ProtocolOf<B> & string]: readonly [method: M, ...args: ArgumentsOf<B, M>]
}[keyof ProtocolOf<B> & string]

/**
 * Thrown by `assertDeterministic` if two runs of the same calls differ, so two replicas of the behavior would diverge.
 */
export class NotAlike extends TroupeError {
  constructor(message: string) {
    super('not-alike', message)
  }
}

const SECOND = 1_000
const START = 1_700_000_000_000

/**
 * Runs the calls on two copies of a behavior that is to be replicated, and throws NotAlike if the copies differ. The
 * message says after which call, and what differs. Timers that come due between the calls, one second apart, run too.
 * A call of an unknown handler, or one that does what a replica may not, throws that call's error.
 */
export function assertDeterministic<I extends unknown[], S, H>(
  b: Behavior<I, S, H>,
  init: I[0],
  calls: readonly CallOf<Behavior<I, S, H>>[],
): void {
  const runs = [new Run(b, 0), new Run(b, 1)] as const
  const compare = (what: string, run: (one: Run) => unknown): void => {
    const [one, other] = runs.map(run)
    const where = difference(one, other, '', new Map())
    if (where === undefined) return
    const text = `${b.name}: after ${what}, ${where}: two replicas would not agree. Take time and chance from ctx.now() and ctx.random(), and all else from the arguments`
    throw new NotAlike(text)
  }
  compare('its start', one => one.begin(init))
  for (const [at, [method, ...args]] of calls.entries()) {
    compare(`call ${at + 1}, ${method}`, one => one.call(method, args, START + (at + 1) * SECOND))
  }
}

class Run {
  readonly #actor: RecordedActor
  /**
   * Selects which of two sets of fake clocks and random generators this copy sees, so that a handler that uses them
   * diverges.
   */
  readonly #variant: 0 | 1

  constructor(behavior: AnyBehavior, variant: 0 | 1) {
    const platform = new ProbePlatform()
    const core = new Core(platform, defaultLimits)
    platform.core = core as never
    const { none } = core.behaviors
    const self = new RoutedRef(core.groups.get(none, behavior.name), none, '', undefined)
    this.#actor = new RecordedActor({ [scopeOwner]: () => core } as never, behavior, self)
    this.#variant = variant
  }
  begin(init: unknown): unknown {
    return this.#observe(() => [this.#actor.begin(init, { time: START, seed: 1 })])
  }
  call(method: string, args: readonly unknown[], time: number): unknown {
    const { core, cell } = this.#actor[recordingOf]
    const call = { method, args: core.copyFor(args, cell) as unknown[], asked: true }
    const at = { time, seed: time }
    return this.#observe(() => [...this.#actor.fire(at), this.#actor.call(call, at)])
  }
  /** Runs turns with the fake globals, and returns a copy of their replies, their effects and the actor's state. */
  #observe(turns: () => Outcome[]): unknown {
    const outcomes = withFakeGlobals(this.#variant, turns)
    const ended = outcomes.map(({ answer, wanted }) => ({ ...plain(answer), sent: wanted }))
    return this.#actor[recordingOf].core.copyFor({ reply: ended, ...(this.#actor.snapshot() as object) }, undefined)
  }
}
function plain(answer: Outcome['answer']): object {
  if (!('error' in answer)) return answer
  // Both runs would fail alike, and the check would pass without having run the handler.
  if (answer.error instanceof NotDeterministic || answer.error instanceof UnknownMethod) throw answer.error
  return { error: answer.error.message }
}

/** Calls `run` with the global clocks and random number generators replaced by those of `variant`. */
function withFakeGlobals<T>(variant: 0 | 1, run: () => T): T {
  const { Date: RealDate, Math: math, crypto, performance } = globalThis
  const shift = variant * 40_000_000_000 + variant
  const { random } = math
  const { randomUUID, getRandomValues } = crypto
  const { now } = performance
  const ShiftedDate = new Proxy(RealDate, {
    construct: (target, args: number[]) =>
      new target(...((args.length === 0 ? [target.now() + shift] : args) as [number])),
    get: (target, key) => (key === 'now' ? () => target.now() + shift : (Reflect.get(target, key) as unknown)),
  })
  try {
    globalThis.Date = ShiftedDate
    math.random = () => (variant + 1) / 3
    crypto.randomUUID = () => `${variant}0000000-0000-4000-8000-000000000000`
    crypto.getRandomValues = array =>
      (array instanceof Uint8Array ? array.fill(variant + 1) : getRandomValues.call(crypto, array)) as never
    performance.now = () => now.call(performance) + shift
    return run()
  } finally {
    globalThis.Date = RealDate
    math.random = random
    crypto.randomUUID = randomUUID
    crypto.getRandomValues = getRandomValues
    performance.now = now
  }
}

/** Describes the first difference between two values, or returns undefined if they are equal. */
function difference(
  first: unknown,
  second: unknown,
  path: string,
  compared: Map<unknown, unknown>,
): string | undefined {
  if (Object.is(first, second)) return undefined
  const where = path.replace(/^\./, '')
  if (!isObject(first) || !isObject(second))
    return `${where} is ${describe(first)} in one run and ${describe(second)} in another`
  if (compared.get(first) === second) return undefined // a cycle, or a shared part
  compared.set(first, second)
  const [left, right] = [partsOf(first), partsOf(second)]
  if (left === undefined || right === undefined) {
    const [one, other] = [first, second].map(value => new ValueHasher(undefined).hash(value))
    return one === other ? undefined : `${where} differs between two runs`
  }
  for (const key of new Set([...left.keys(), ...right.keys()])) {
    const step = typeof key === 'number' ? `[${key}]` : formatKey(key)
    const found = difference(left.get(key), right.get(key), path + step, compared)
    if (found !== undefined) return found
  }
  return undefined
}
/** Returns the contents of an object in order, or undefined if only the hash that replicas compare shows them. */
function partsOf(value: object): Map<string | number, unknown> | undefined {
  if (value instanceof Map || value instanceof Set || Array.isArray(value)) return new Map([...value].entries())
  if (value instanceof Date) return new Map([['time', value.getTime()]])
  if (value instanceof ActorRef) return new Map([['id', value.id]])
  const isRecord = value instanceof Error || (typeOf(value) === 'Object' && serializerOf(value) === undefined)
  return isRecord ? new Map(Object.entries(value)) : undefined
}
const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null
const describe = (value: unknown): string =>
  isObject(value)
    ? 'an object'
    : typeof value === 'string'
      ? JSON.stringify(value)
      : Object.is(value, -0)
        ? '-0'
        : String(value)
