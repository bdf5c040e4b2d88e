// Control calls between the cores of different threads. core/thread/call-table.ts lists them.
//
// Invariants:
// - Calls from one thread to another run in the order in which they were made.
// - An `ordered` call also stays behind the user frames that were sent before it.
// - A call for an actor follows the route of its messages. Any other goes only to the thread that it names.
// - An awaited call ends with its reply, or when its target thread is lost.
import type { Address } from '../actors/address.ts'
import { Ask } from '../actors/ask.ts'
import { MailboxFull, OVERLOAD, SystemClosed } from '../errors.ts'
import { fenceTo } from '../actors/gate.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import { HUB } from '../peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { MessagingThread } from './thread.ts'

/** Defines an internal RPC between threads: which threads may send it, and how the receiving thread runs it. */
export interface SystemCall<Thread> {
  /** The permitted senders: only this process's hub (its router to other nodes), this node's threads, or any thread. */
  readonly by: 'hub' | 'node' | 'all'
  /** Executes the call with its decoded arguments. `from` is the calling thread. */
  readonly run: (core: Thread, args: never, from: number) => unknown
  /** True if this internal RPC's reply must not overtake actor messages sent before it, as replies otherwise may. */
  readonly repliesInOrder?: boolean
}

export abstract class Calls<Name extends string, Thread extends MessagingThread> {
  protected readonly core: Thread
  /** The calls that this thread can run, by name. */
  readonly #calls: Record<string, SystemCall<Thread> | undefined>
  readonly #names: readonly Name[]
  /** For each pending idempotent control call to an actor: the function that repeats it after a thread is lost. */
  readonly #pending = new Map<Ask, () => Promise<unknown>>()
  constructor(core: Thread, names: readonly string[], calls: Readonly<Record<string, SystemCall<Thread>>>) {
    this.core = core
    this.#names = names as readonly Name[]
    this.#calls = { ...calls }
  }
  /** Registers the thread-to-thread calls of an optional feature, such as clustering. */
  define(calls: Readonly<Record<string, SystemCall<Thread>>>): void {
    Object.assign(this.#calls, calls)
  }
  /** Runs an operation on this thread, at once. */
  protected runHere(operation: Name, args: unknown): unknown {
    return this.#calls[operation]!.run(this.core, args as never, this.core.platform.thread)
  }

  /** Runs an operation on a thread, and resolves with its result. */
  ask(thread: number, operation: Name, args: unknown, ordered = false): Promise<unknown> {
    return new Promise(resolve => resolve(this.begin(thread, operation, args, ordered)))
  }
  /**
   * Sends an internal RPC like `ask`, but throws synchronously if it cannot be sent. Refs in the result belong to the
   * actor `by`.
   */
  begin(
    thread: number,
    operation: Name,
    args: unknown,
    ordered: boolean,
    by?: Address,
    mustDeliver = false,
  ): Promise<unknown> {
    const { core } = this
    const send = (number: number): boolean =>
      core.outbound.call(thread, this.#number(operation), number, args, ordered, mustDeliver)
    return this.#begin(core.systemOf(thread), operation, ordered, by, send)
  }
  /**
   * Runs an operation on the thread that hosts an actor. `deadlineOrRetry` is either the time at which the call fails,
   * or, for an idempotent call, a function that repeats it after any thread is lost.
   */
  protected askActor(
    to: Address,
    operation: Name,
    args: unknown,
    ordered: boolean,
    deadlineOrRetry: number | (() => Promise<unknown>),
  ): Promise<unknown> {
    const { core } = this
    const known = core.routes.of(to)
    const send = (number: number): boolean =>
      core.outbound.callActor(known, this.#number(operation), number, args, ordered)
    return new Promise(resolve => resolve(this.#begin(known, operation, ordered, undefined, send, deadlineOrRetry)))
  }
  /** Repeats the pending actor calls after a thread was lost. Calls to actors on that thread have already failed. */
  retryPending(): void {
    const pending = [...this.#pending]
    this.#pending.clear()
    for (const [ask, retry] of pending) {
      retry().then(
        value => ask.settle(value),
        (error: unknown) => ask.fail(this.core.failures.toTroupeError(error)),
      )
    }
  }
  #begin(
    to: Address,
    operation: Name,
    ordered: boolean,
    by: Address | undefined,
    send: (number: number) => boolean,
    deadlineOrRetry?: number | (() => Promise<unknown>),
  ): Promise<unknown> {
    const { core } = this
    if (core.phase.isClosed) return Promise.reject(new SystemClosed(`${operation}: the system is closed`))
    // Serial 0 addresses a thread, not an actor. Such a call is never redirected to a lost thread's replacement.
    const thread = to.serial > 0 ? core.routes.threadIdOf(to) : to.home
    if (thread >= FIRST_REMOTE_THREAD) core.nodes.meet(thread) // The thread's node may already be down.
    if (core.peers.hasLost(thread) && !(to.serial > 0 && core.peers.awaitsReplacement(thread))) {
      const ended = core.phase.isStoppingAll
        ? new SystemClosed(`${operation}: the system is closed`)
        : core.nodes.lossOf(thread, what => `${operation}: ${what}`, {})
      return Promise.reject(ended)
    }
    const ask = new Ask(core, to, operation, by, undefined)
    const reply = ask.promise()
    let sent = false
    try {
      sent = send(ask.handle().number)
    } finally {
      if (!sent) ask.settle(undefined) // Nobody gets its promise.
    }
    if (sent) return deadlineOrRetry === undefined ? reply : this.#awaited(ask, reply, deadlineOrRetry)
    // Only an ordered call is refused for lack of room. An unordered one fails only if the thread is lost.
    if (ordered)
      throw new MailboxFull(`the way to ${core.threadIds.describe(thread)} is full; ${operation} was not sent`, {
        cause: OVERLOAD,
      })
    throw core.nodes.lossOf(thread, what => `${operation}: ${what}`, {})
  }

  async #awaited(
    ask: Ask,
    reply: Promise<unknown>,
    deadlineOrRetry: number | (() => Promise<unknown>),
  ): Promise<unknown> {
    const { timers, platform } = this.core
    if (typeof deadlineOrRetry === 'function') this.#pending.set(ask, deadlineOrRetry)
    else if (!ask.settled) {
      ask.startedAt = platform.now()
      timers.set(ask, (ask.until = deadlineOrRetry))
    }
    try {
      return await reply
    } finally {
      this.#pending.delete(ask)
    }
  }

  send(thread: number, operation: Name, args: unknown): void {
    this.core.outbound.call(thread, this.#number(operation), -1, args, false)
  }
  /**
   * Sends a one-way internal RPC that does not overtake earlier actor messages to that thread. A full queue never
   * refuses it.
   */
  sendInOrder(thread: number, operation: Name, args: unknown): void {
    this.core.outbound.call(thread, this.#number(operation), -1, args, true, true)
  }
  /** Sends a one-way control call to the hub, which connects this process to other nodes. */
  tellHub(operation: Name, args: unknown): void {
    this.core.outbound.call(HUB, this.#number(operation), -1, args, false)
  }
  protected sendActor(to: Address, operation: Name, args: unknown): void {
    this.core.outbound.callActor(this.core.routes.of(to), this.#number(operation), -1, args, false)
  }
  /**
   * Sends a one-way internal RPC to an actor behind all earlier messages to it, including those that `sender` still
   * buffers because it has just changed threads.
   */
  protected sendBehindMessages(address: Address, operation: Name, args: unknown, sender: LiveActor | undefined): void {
    const { routes, outbound } = this.core
    const to = routes.of(address)
    const holder = fenceTo(sender, to) ?? { hold: (_to, frame) => void routes.dispatch(to, frame, true) }
    outbound.callActor(to, this.#number(operation), -1, args, true, holder)
  }
  #number(operation: Name): number {
    return this.#names.indexOf(operation)
  }

  /**
   * True if the thread `from` may invoke this internal RPC. `from` is the thread that delivered it: the original sender
   * that the message names is not trusted.
   */
  allows(operation: number, from: number): boolean {
    const by = this.#calls[this.#names[operation]!]?.by // An unknown operation is allowed here, and fails in `receive`.
    return by === 'hub' ? from === HUB : by !== 'node' || from < FIRST_REMOTE_THREAD
  }

  /** Runs a received call and sends its reply. `args` decodes the arguments; a decoding error fails the call. */
  receive(operation: number, number: number, from: number, args: () => unknown): void {
    const { core } = this
    const name = this.#names[operation]!
    const { thread } = core.platform
    const inOrder = this.#calls[name]?.repliesInOrder === true
    // The answer may come long after the caller's node has ended.
    const pin = from < FIRST_REMOTE_THREAD ? undefined : (core.threadIds.pins.get(from) ?? core.threadIds.pin(from))
    const answer = (value: unknown): void => {
      if (number < 0) return
      if (from === thread) core.asks.find(number)?.settle(value)
      else core.outbound.reply(pin?.thread ?? from, number, value, inOrder)
    }
    const failed = (error: unknown): void => {
      if (number >= 0) core.failTo(pin?.thread ?? from, number, core.failures.toTroupeError(error), inOrder)
      else core.deadLetter(core.systemOf(thread), name, 'unreadable')
    }
    try {
      const result = this.#calls[name]!.run(core, args() as never, from)
      if (result instanceof Promise) result.then(answer, failed)
      else answer(result)
    } catch (error) {
      failed(error)
    }
  }
}
