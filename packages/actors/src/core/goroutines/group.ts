// `goAll`: goroutines that fail together, as with Go's errgroup.
//
// A group has an **anchor**, an idle goroutine on the starter's thread. It is the parent of the group's goroutines, and
// of all that those start. So one stop ends them all, wherever they run, and so does the loss of the starter's thread.
//
// Invariants:
// - The promise settles only after the anchor and all its children have ended.
// - The first failure is the group's error, unless a member has only lost its producer. After it, nothing more is started.
// - A group is one of its starter's waits. Whatever rejects those ends the group: a cancellation, a restart, a cut, a rollback.
// - A signal that only asks its goroutine to end does the same to the members, so that each can finish its job.
import type { Address } from '../actors/address.ts'
import { checkOptions } from '../../client/check-options.ts'
import { reportGoroutineFailure, type SendableChannels } from '../channels/failed-senders.ts'
import { rejectWaitIfCancelled } from '../channels/waiter.ts'
import { Aborted, ActorStopped, describeValue, InvalidCall, isCausedBy, SystemClosed, WorkCut } from '../errors.ts'
import { checkOption } from '../option-checks.ts'
import type { ThreadLocation } from '../peers/thread-ids.ts'
import { CLOSE_GRACE_MS } from '../closing/shutdown.ts'
import { requestStop } from '../supervision/stop.ts'
import type { Cell } from '../turns/cell.ts'
import type { WaitNode } from '../turns/cancellation/waits.ts'
import { GoroutineCall, goroutineValue, notAGoroutine } from './goroutine.ts'
import { isOfCancelledProducer } from './producer.ts'
import { go, newMailbox, Task } from './task.ts'
import { watchForCycle } from './task-cycle.ts'
import { type ScopeOwner, scopeOwner } from '../turns/scope-owner.ts'
import { threadOf } from './thread.ts'
import type { CancelScope } from '../turns/cancellation/cancel-scope.ts'
import { paced } from '../turns/cancellation/paced-rejections.ts'

export interface GroupOptions {
  readonly limit?: number | undefined
  readonly on?: ThreadLocation | readonly ThreadLocation[] | undefined
  readonly signal?: AbortSignal | undefined
}

/** The argument of `goAll`: the goroutines to start, or a function that creates one for each thread. */
export type GoAllCalls = Iterable<unknown> | ((index: number, count: number) => unknown)

/** The anchor never leaves its thread, so no other thread has to find its definition. */
const ANCHOR = goroutineValue('troupe:goAll', 'goAll', ctx => {
  // Not `ctx.signal`: a request to end must leave the members time for their jobs.
  const signal = (ctx as { [scopeOwner](): Cell })[scopeOwner]().context!.lifeSignal
  return new Promise<void>(stopped => signal.addEventListener('abort', () => stopped()))
})

export const isAnchor = ({ loaded }: Cell): boolean => loaded?.behavior === ANCHOR

/** A place that the user has named, or the default one, with the number of the group's goroutines that run there. */
interface Placement {
  readonly on: ThreadLocation | undefined
  running: number
}

/** Runs the goroutines as a group, and resolves with their results. Throws InvalidCall or SystemClosed. */
export function goAll(by: ScopeOwner, calls: GoAllCalls, options: GroupOptions = {}): Promise<unknown[]> {
  if (typeof calls === 'function') {
    checkOptions('goAll with a function', options, ['signal'])
    const on = goroutineThreads(by)
    return goAll(
      by,
      on.keys().map(index => calls(index, on.length)),
      { ...options, on },
    )
  }
  checkArguments(calls, options)
  const { signal } = options
  if (signal?.aborted === true) return paced(threadOf(by), by.cell, Promise.reject(abortedError(signal, 'no')))
  return rejectWaitIfCancelled(by.cell) ?? new GoroutineGroup(by, calls[Symbol.iterator](), options).start()
}

/** Returns this process's host threads, except lost ones that have no replacement yet, or else the main thread. */
function goroutineThreads(by: ScopeOwner): ThreadLocation[] {
  const { platform, peers } = threadOf(by)
  const hosts = new Set(Array.from({ length: platform.threads - 1 }, (_, n) => platform.current(n + 1)))
  const usable = [...hosts].filter(thread => thread > 0 && !peers.hasLost(thread))
  return (usable.length > 0 ? usable : [0]).map(thread => ({ thread }))
}

class GoroutineGroup implements WaitNode {
  listed: CancelScope | undefined = undefined
  prior: WaitNode | undefined = undefined
  later: WaitNode | undefined = undefined
  turn: number | undefined = undefined
  readonly kind = 'group'
  readonly #by: ScopeOwner
  readonly #limit: number
  readonly #placements: readonly Placement[]
  readonly #signal: AbortSignal | undefined
  readonly #anchor: Cell
  readonly #results: unknown[] = []
  readonly #outcome = Promise.withResolvers<unknown[]>()
  /** The goroutines that have yet to start. Undefined once there are none, or the group has failed. */
  #calls: Iterator<unknown> | undefined
  /** The running goroutines of this `goAll`, each with the channels on which it can send. */
  readonly #running = new Map<Task, SendableChannels>()
  #hasAnchorEnded = false
  /** Set once the members are asked to end: the group's error, unless one of them fails for another reason. */
  #endRequest: Error | undefined = undefined
  #failure: { readonly error: unknown } | undefined = undefined
  /** Set if a member has failed because a reader has left its producer. That reader may be about to throw the cause. */
  #suspended: { readonly error: unknown; readonly cancel: () => void } | undefined = undefined
  /** The promise that the user holds. A simulation wraps that of `#outcome`. */
  #promise = this.#outcome.promise

  constructor(by: ScopeOwner, calls: Iterator<unknown>, { limit = Infinity, on, signal }: GroupOptions) {
    this.#by = by
    this.#calls = calls
    this.#limit = limit
    this.#placements = [on].flat().map(place => ({ on: place, running: 0 }))
    this.#signal = signal
    const { cell, ended } = threadOf(by).spawning.anchor(by.cell, ANCHOR, [newMailbox(by)])
    this.#anchor = cell
    by.cell?.extra?.run?.passRequestTo(cell.address)
    ended.then(this.#onAnchorEnded, this.#onAnchorEnded)
  }

  start(): Promise<unknown[]> {
    const core = threadOf(this.#by)
    const ended = core.noted(this.#outcome.promise, 'the end of its goAll')
    this.#promise = watchForCycle(this.#by.cell, 'goAll', ended, () => this.#members())
    core.channels.waitsOf(this.#by.cell).add(this)
    this.#signal?.addEventListener('abort', this.#onAbort)
    this.#fill()
    return this.#promise
  }

  /** Ends the group because its starter stops, or must go elsewhere. */
  abandon(error: Error): void {
    this.listed?.remove(this)
    // Code that is being stopped may never await its group.
    if (this.#failure === undefined) this.#promise.catch(() => {})
    this.#fail(error)
  }
  /** Cancels the `goAll`. If one of its goroutines has already failed, it rejects with that error instead. */
  cancel(reason: Error): void {
    if (this.#failure === undefined) this.abandon(reason)
  }
  readonly #onAbort = (): void => {
    const error = abortedError(this.#signal!, 'unknown')
    const isRequest = this.#by.cell?.extra?.run !== undefined && isCausedBy(error, WorkCut)
    if (!isRequest || this.#failure !== undefined) return this.#fail(error)
    this.#endRequest = error
    this.#startNoMore()
    for (const member of this.#members()) void threadOf(this.#by).calls.awaitGoroutineEnd(member, 'replace')
  }

  /** Starts goroutines up to the limit. After the last one has ended, stops the anchor, and so what they left running. */
  #fill(): void {
    try {
      while (this.#calls !== undefined && this.#running.size < this.#limit && !this.#anchor.extra!.stop?.isImmediate) {
        const next = this.#calls.next()
        if (next.done === true) this.#calls = undefined
        else if (this.#calls !== undefined) this.#launch(next.value) // a generator may have aborted the signal
      }
    } catch (error) {
      this.#fail(error)
    }
    if (this.#calls === undefined && this.#running.size === 0) requestStop(this.#anchor, false)
  }

  #members(): Address[] {
    return Array.from(this.#running.keys(), task => Task.addressOf(task))
  }
  #launch(call: unknown): void {
    if (!(call instanceof GoroutineCall)) throw new InvalidCall(`goAll: ${notAGoroutine(call)}`)
    const placement = this.#placements.reduce((least, other) => (other.running < least.running ? other : least))
    const { task, given } = go(this.#by, call, [{ on: placement.on }], this.#anchor.address)
    const index = this.#results.push(undefined) - 1
    placement.running++
    this.#running.set(task, given)
    if (!Task.isDeferred(task)) this.#anchor.extra!.run!.passRequestTo(Task.addressOf(task))
    const onEnded = (): void => {
      placement.running--
      this.#running.delete(task)
      this.#fill()
      this.#settle()
    }
    task.done.then(
      value => {
        this.#results[index] = value
        onEnded()
      },
      (error: unknown) => {
        // If Troupe has stopped the group, as in a close, that is reported there.
        if (error instanceof ActorStopped && this.#isStoppedByTroupe) this.abandon(error)
        else if (this.#isAskedToEnd && isCausedBy(error, WorkCut)) this.#onMemberMadeWay(error as Error)
        else if (isOfCancelledProducer(error)) this.#failLater(error)
        else this.#onMemberFailed(task, error)
        onEnded()
      },
    )
  }
  /** One failure stops all goroutines of a `goAll`, so the readers of the others' channels get the same error. */
  #onMemberFailed(member: Task, error: unknown): void {
    if (this.#failure !== undefined) return
    this.#fail(error)
    if (error instanceof ActorStopped || error instanceof SystemClosed) return
    const { directory } = threadOf(this.#by)
    for (const [task, given] of this.#running)
      if (task !== member) reportGoroutineFailure(given, directory.at(Task.addressOf(task)), error)
  }
  #onMemberMadeWay(error: Error): void {
    this.#endRequest ??= error
    this.#anchor.extra!.run!.hasLostMember = true
  }
  get #isAskedToEnd(): boolean {
    return this.#endRequest !== undefined || this.#anchor.extra!.run!.isAskedToEnd
  }
  get #isStoppedByTroupe(): boolean {
    const { phase } = threadOf(this.#by)
    return this.#failure === undefined && (phase.isStoppingAll || this.#anchor.extra!.stop?.isImmediate === true)
  }

  #failLater(error: unknown): void {
    this.#suspended ??= { error, cancel: threadOf(this.#by).later(CLOSE_GRACE_MS, () => this.#fail(error)) }
    this.#startNoMore()
  }
  #fail(error: unknown): void {
    if (this.#failure !== undefined) return
    this.#failure = { error }
    this.#startNoMore()
    // A member whose start is deferred must be a child before the anchor stops.
    threadOf(this.#by).goroutines.spread.spare.placeAll()
    requestStop(this.#anchor, false)
  }
  #startNoMore(): void {
    const calls = this.#calls
    this.#calls = undefined
    try {
      calls?.return?.()
    } catch {
      // As in a `for … of` loop that throws, an error of the iterator's cleanup does not replace the first one.
    }
  }

  readonly #onAnchorEnded = (): void => {
    this.#hasAnchorEnded = true
    // Troupe has stopped the anchor, and the goroutines that ran have returned instead of throwing.
    if (this.#calls !== undefined) this.abandon(new ActorStopped('goAll was stopped before all had started'))
    this.#settle()
  }

  #settle(): void {
    if (!this.#hasAnchorEnded || this.#running.size > 0) return
    this.listed?.remove(this)
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.#suspended?.cancel()
    const failure = this.#failure ?? this.#suspended
    if (failure !== undefined) this.#outcome.reject(failure.error)
    else if (this.#endRequest !== undefined) this.#outcome.reject(this.#endRequest)
    else this.#outcome.resolve(this.#results)
  }
}

function abortedError({ reason }: AbortSignal, ran: 'no' | 'unknown'): Aborted {
  return new Aborted('goAll: its signal was aborted', { method: 'goAll', ran, cause: reason })
}

function checkArguments(calls: Iterable<unknown>, options: GroupOptions): void {
  if (typeof calls?.[Symbol.iterator] !== 'function') {
    const advice =
      Symbol.asyncIterator in Object(calls)
        ? 'for work that arrives over time, start workers that receive it from a channel'
        : 'pass an array: goAll([worker(a), worker(b)])'
    throw new InvalidCall(`goAll: ${describeValue(calls)} is not a list of goroutines; ${advice}`)
  }
  checkOptions('goAll', options, ['limit', 'on', 'signal'] satisfies (keyof GroupOptions)[])
  const { limit = Infinity, on, signal } = options
  const isLimit = limit === Infinity || (Number.isInteger(limit) && limit > 0)
  checkOption('goAll', 'limit', limit, isLimit, 'a whole number above 0')
  checkOption('goAll', 'on', on, [on].flat().length > 0, 'a place, or a list of at least one')
  const isSignal = signal === undefined || typeof signal?.addEventListener === 'function'
  checkOption('goAll', 'signal', signal, isSignal, 'an AbortSignal')
}
