// `transaction(…)`: checks a call, and gives its function the actors. coordinator.ts runs it.
//
// Invariant: a call that can never work is refused before any actor is held.
import type { AnyRef, AskOptions } from '../../api/ref.ts'
import { checkOptions } from '../../client/check-options.ts'
import { argumentList, type Identity } from '../../core/actors/caller.ts'
import { refuseToWait } from '../../core/actors/gate.ts'
import { heldActors } from '../../core/actors/held-actors.ts'
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { AskLimits, CallFollower, KeyedAsk, ReceiptAddress } from '../../core/actors/ref.ts'
import { ASK_OPTIONS } from '../../core/actors/ref.ts'
import { JOIN, calledAs } from '../../core/behaviors/built-in.ts'
import { scopeOwner } from '../../core/turns/scope-owner.ts'
import { InvalidCall, Refusal } from '../../core/errors.ts'
import { receiver, type Sends } from '../../hosting/host.ts'
import { compareNames } from '../../store/names.ts'
import { Coordinator, type TransactionPlan } from './coordinator.ts'
import { JointReceipt } from './joint-receipt.ts'
import type { StoringThread } from '../thread.ts'
import { beginWork, endWork } from '../../core/turns/work/under-way.ts'

const MAX_ACTORS = 100

/** A transaction in a workflow's step, before it has started. */
export interface StepTransaction {
  /** Where its outcome will be stored, and the hash of its actors. */
  readonly call: ReceiptAddress & { readonly digest: string }
  readonly refs: readonly RoutedRef[]
  start(): KeyedAsk
  /** After its end: false if it has certainly changed nothing. */
  mayHaveEffect(): boolean
}

export interface TransactionFollower extends CallFollower {
  /** Starts the transaction, unless an earlier attempt has made it, and resolves with its result. */
  transact(transaction: StepTransaction): Promise<unknown>
}

/**
 * Holds up to 100 persistent actors, and calls `work` with them, at most once. If it returns, all that their handlers
 * have changed is stored together. If it throws, or a handler faults, nothing is. Transactions are serializable.
 *
 * `by` is the system, the `ctx` of an actor that is not persistent, or a workflow's `step`, whose idempotency key and
 * signal then apply. The options mean what they do for an ask. An error with `ran: 'unknown'` leaves open whether the
 * transaction is stored: repeat it with the same `idempotencyKey` and the same actors. All calls to one actor form one
 * turn, in which `ctx.later`, `ctx.forward` and a call after `forget` are faults. PostgreSQL needs format 2.
 */
export async function transaction<const Refs extends readonly AnyRef[], Result>(
  by: Sends,
  actors: Refs,
  work: (...actors: { -readonly [At in keyof Refs]: Pick<Refs[At], 'id' | 'ask'> }) => Result,
  options: AskOptions = {},
): Promise<Awaited<Result>> {
  const { core, cell } = checkedCaller(by)
  const given = checkedRefs(core, actors)
  if (typeof work !== 'function') throw invalid('the third argument must be a function')
  const refs = given.toSorted(compareRefs).filter((ref, at, all) => at === 0 || compareRefs(ref, all[at - 1]!) !== 0)
  const ids = refs.map(({ id }) => id)
  const limits = limitsOf(by, options, given)
  const { deadline = core.limits.askDeadline, signal, caller } = limits
  const receipt = limits.idempotencyKey === undefined ? undefined : new JointReceipt({ core, cell, ids }, limits)
  const terms = { core, cell, refs, ids, signal, receipt }
  const run = async (): Promise<unknown> => {
    const entry = beginWork(core, cell, 'transaction')
    // Like an ask, it does not outlast the ask that its turn handles, unless the handler goes on to pipe it.
    if (cell?.current?.asker !== undefined) await Promise.resolve()
    const until = Math.min(core.platform.now() + deadline, cell?.current?.asker?.until ?? Infinity)
    return await coordinate({ ...terms, until }, given, caller, work as Work).finally(() => endWork(entry))
  }
  const step = limits['~calls'] as TransactionFollower | undefined
  return (await (step?.transact(inStep(terms, run)) ?? run())) as Awaited<Result>
}

type Work = (...actors: unknown[]) => unknown
type Terms = Omit<TransactionPlan, 'until'>

async function coordinate(
  plan: TransactionPlan,
  given: readonly RoutedRef[],
  caller: Identity | undefined,
  work: Work,
): Promise<unknown> {
  const { refs } = plan
  const coordinator = new Coordinator(plan)
  const views = given.map(ref => {
    const at = refs.findIndex(other => compareRefs(ref, other) === 0)
    return { id: ref.id, ask: asksOf(ref, ref.limits?.caller ?? caller, coordinator.call.bind(coordinator, at)) }
  })
  return await coordinator.run(() => work(...views))
}

const invalid = (why: string): InvalidCall => new InvalidCall(`transaction: ${why}`)

const compareRefs = (a: RoutedRef, b: RoutedRef): number =>
  compareNames(a.group.name, b.group.name) || compareNames(a.key, b.key)

function checkedCaller(by: Sends): ReturnType<typeof receiver> {
  if (!(scopeOwner in Object(by)))
    throw invalid("the first argument must be the system, an actor's ctx, or in a workflow the argument of a step")
  const { core, cell } = receiver(by)
  refuseToWait(cell, 'transaction')
  if (cell?.extra?.transactions !== undefined)
    throw invalid('the turn of a persistent actor may still be taken back; start a workflow, and use one of its steps')
  if (heldActors(core) !== undefined) throw invalid('transactions do not nest; name all actors in the outer one')
  return { core, cell }
}

function checkedRefs(core: StoringThread, actors: unknown): RoutedRef[] {
  if (!Array.isArray(actors) || actors.length === 0 || actors.length > MAX_ACTORS)
    throw invalid(`the second argument must be an array of 1 to ${MAX_ACTORS} refs`)
  const at = actors.findIndex(
    ref => !(ref instanceof RoutedRef && ref.protocol.isPersistent && ref.group.core === core),
  )
  if (at >= 0) throw invalid(`actors[${at}] is not a persistent actor of this system, such as accounts.at('ann')`)
  return actors as RoutedRef[]
}

/** Combines the options with those of a step, and checks them as `ref.with` does. */
function limitsOf(by: Sends, options: AskOptions, refs: readonly RoutedRef[]): AskLimits {
  checkOptions<AskLimits>('transaction', options, ASK_OPTIONS)
  const step: AskLimits = 'idempotencyKey' in by ? (by as AskLimits) : {}
  const { idempotencyKey = step.idempotencyKey, signal = step.signal } = options
  const limits = { ...step, ...options, idempotencyKey, signal }
  refs[0]!.with(limits)
  if (refs.some(ref => (ref.limits?.idempotencyKey ?? idempotencyKey) !== idempotencyKey))
    throw invalid('the idempotency key of a ref has no effect here; give it to the transaction, in the fourth argument')
  return limits
}

function inStep(terms: Terms, run: () => Promise<unknown>): StepTransaction {
  const { refs, receipt } = terms
  const [{ group, key }, { key: idempotencyKey, digest }] = [refs[0]!, receipt!.key]
  return {
    call: { group: group.name, key, handler: JOIN, idempotencyKey, digest: digest! },
    refs,
    start: () => asKeyedAsk(terms, run()),
    mayHaveEffect: () => receipt!.mayHaveEffect,
  }
}

/** For a step with an undo, which must learn the outcome. The first actor joins again only when that is final. */
function asKeyedAsk(plan: Terms, reply: Promise<unknown>): KeyedAsk {
  const { core, refs, signal, receipt } = plan
  const repeat = (): Promise<unknown> => {
    const until = core.platform.now() + core.limits.askDeadline
    receipt!.acceptAnyActors()
    const lookup = new Coordinator({ ...plan, refs: refs.slice(0, 1), until, signal: undefined })
    return lookup.run(() => Promise.reject(new Refusal('in-doubt', undefined, { ran: 'unknown' })))
  }
  return {
    actor: refs[0]!.id,
    handler: JOIN,
    isPersistent: true,
    isIdempotent: false,
    signal,
    reply,
    repeat,
    calls: () => receipt!.calls!,
  }
}

type Call = (method: string, args: readonly unknown[]) => Promise<unknown>

/** Returns an object like `ref.ask`, whose methods go to `call`. */
function asksOf({ protocol }: RoutedRef, caller: Identity | undefined, call: Call): object {
  const askUnknown: Call = caller === undefined ? call : (name, args) => call(calledAs(name), [caller, ...args])
  const sendAsk: RoutedRef['sendAsk'] = (_, name, shape, argument) => askUnknown(name, argumentList(shape, argument))
  return new protocol.Asks({ askUnknown, sendAsk } as RoutedRef)
}
