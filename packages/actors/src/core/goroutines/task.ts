// `go`, and the Task that it returns to its caller.
//
// Invariants:
// - `go` throws for invalid arguments. Any later failure rejects `done`.
// - `done` settles once, and never causes an unhandled rejection.
// - A failure emits an event if `done` was never read. Faults, stops, a close and lost threads are not reported again.
// - The mailbox is an ordinary channel. The caller's thread creates it, and closes it when the goroutine has ended.
import type { Address } from '../actors/address.ts'
import { fromRefusal } from '../values/declared-refusals.ts'
import { recordUnnamedGoroutine } from '../supervision/started-goroutines.ts'
import type { Cell } from '../turns/cell.ts'
import { Channel, collectArgumentChannels } from '../channels/ends.ts'
import type { SendableChannels } from '../channels/failed-senders.ts'
import { type Outcome, reportedErrors } from '../channels/stream.ts'
import {
  ActorFault,
  type ActorId,
  ActorStopped,
  NotSendable,
  Refusal,
  SystemClosed,
  isLoss,
  TroupeError,
} from '../errors.ts'
import { type GoroutineCall, parseGoArguments } from './goroutine.ts'
import { flush } from '../actors/gate.ts'
import { DeferredStart, type Started } from './spare-thread.ts'
import { watchForCycle } from './task-cycle.ts'
import { type GoroutineThread, threadOf } from './thread.ts'
import type { ScopeOwner } from '../turns/scope-owner.ts'
import { awaited } from '../keep-alive.ts'

/** The handle of a goroutine that `go` returns. */
export class Task {
  readonly #mailbox: Channel['sender']
  readonly #core: GoroutineThread
  /** The goroutine's start. If that is deferred, reading its address places it at once (spare-thread.ts). */
  readonly #start: Pick<Started, 'address'>
  readonly #by: Cell | undefined
  readonly #ended: Promise<unknown>
  #outcome: Outcome | undefined = undefined
  /** The promise of `done`, created on first access. */
  #done: Promise<unknown> | undefined = undefined

  constructor(
    core: GoroutineThread,
    start: Pick<Started, 'address'>,
    by: Cell | undefined,
    ended: Promise<unknown>,
    mailbox: Channel,
  ) {
    this.#core = core
    this.#by = by
    this.#start = start
    this.#mailbox = mailbox.sender
    ended.catch((error: unknown) => this.#done === undefined && reportUnobserved(core, this.id, error))
    this.#ended = ended.catch((error: unknown) => {
      throw reasonOf(core, this.#start.address, error)
    })
    void this.#ended
      .then(
        value => (this.#outcome = { value }),
        (error: unknown) => (this.#outcome = { error }),
      )
      .finally(() => closeMailbox(mailbox))
  }
  /** What a copy of the task is made of (task-copy.ts). */
  static partsOf(task: Task) {
    return {
      core: task.#core,
      address: task.#start.address,
      mailbox: task.#mailbox,
      ended: task.#ended,
      outcome: task.#outcome,
    }
  }

  /** Like `done`, for Troupe's own code that passes a failure on. It counts as no wait of the task's owner. */
  static observe(task: Task): Promise<unknown> {
    return (task.#done ??= task.#ended)
  }
  static addressOf(task: Task): Address {
    return task.#start.address
  }
  static isDeferred(task: Task): boolean {
    return task.#start instanceof DeferredStart && !task.#start.isPlaced
  }

  get id(): ActorId {
    return this.#start.address.id
  }
  get mailbox(): Channel['sender'] {
    return this.#mailbox
  }
  /** Resolves with the goroutine's result, or rejects with the error that its body threw. */
  get done(): Promise<unknown> {
    flush(this.#by)
    if (this.#done === undefined) {
      const ended = this.#by === undefined ? awaited(this.#core, this.#ended, true) : this.#endedAfterMessages(this.#by)
      const done = this.#core.noted(ended, `the end of ${Task.isDeferred(this) ? 'a goroutine' : this.id}`)
      this.#done = this.#by?.extra?.run?.trackDone(this, done) ?? done
      this.#done.catch(() => {}) // The caller may attach its handler later.
    }
    return (this.#done = watchForCycle(this.#by, 'task.done', this.#done, () => [this.#start.address]))
  }
  /** Settles like the goroutine, but only after its earlier messages have reached the actor `by`. */
  async #endedAfterMessages(by: Cell): Promise<unknown> {
    try {
      return await this.#ended
    } finally {
      await this.#core.calls.afterMessagesFrom(this.#start.address.home, by)
    }
  }
  get isObserved(): boolean {
    return this.#done !== undefined
  }
  /** Stops the goroutine. Resolves when it has ended. */
  stop(): Promise<void> {
    this.#core.turnTracker?.running?.stops(this.id)
    const stopped = this.#core.stop(this.#start.address, false, this.#by)
    return watchForCycle(this.#by, 'task.stop()', stopped, () => [this.#start.address])
  }
}

/** Copies the arguments of a goroutine that may start again. Producers among them outlast its requests to end. */
export function keptArguments(
  core: GoroutineThread,
  { goroutine, args }: GoroutineCall,
  to: Cell | undefined,
): unknown[] {
  const [copies, { inputs }] = collectArgumentChannels(
    () => core.copyFor(args, to, `${goroutine.name}: arguments`) as unknown[],
  )
  for (const { stream } of inputs) stream!.handOn(true)
  return copies
}

/** Emits a `fault` event for a failure that no task waits for, unless it was reported elsewhere. */
export function reportUnobserved(core: GoroutineThread, id: ActorId, error: unknown): void {
  if (error instanceof ActorStopped || isLoss(error) || error instanceof SystemClosed) return
  if (error instanceof ActorFault && error.actor === id) return
  const method = error instanceof Refusal || error instanceof NotSendable ? 'body' : 'go'
  core.emit('fault', { actor: id, method, error: core.failures.portable(error), decision: 'stop' })
}

/** Converts an internal failure into the error that `done` rejects with, such as the body's original exception. */
export function reasonOf(core: GoroutineThread, { id, home }: Address, error: unknown): unknown {
  if (error instanceof ActorFault && error.actor === id && error.method === 'body') {
    if (error.cause instanceof Error) reportedErrors.add(error.cause)
    return error.cause ?? error
  }
  const about = { actor: id, method: 'body', ran: 'unknown' as const, cause: (error as Error).cause }
  // The loss error names the internal call that awaited the goroutine. Rebuild it to name the goroutine.
  if (isLoss(error)) return core.nodes.lossOf(home, what => `${id}: ${what}`, about)
  if (error instanceof SystemClosed) return new SystemClosed(`${id}: the system was closed`, about)
  return fromRefusal(error)
}

/** Closes the mailbox channel of an ended goroutine. Ignores that it may be closed already, or lost with a thread. */
export function closeMailbox(mailbox: Channel): void {
  try {
    // Not through the end, as this close is not the work of a persistent actor's turn.
    if (!mailbox.closed) Channel.chanOf(mailbox).close(true)
  } catch (error) {
    if (!(error instanceof TroupeError)) throw error
  }
}

/**
 * Starts a goroutine. `ended` settles with its result. One of a group is a child of the group's `anchor`. Throws
 * InvalidCall, NotSendable, MailboxFull or SystemClosed.
 */
export function go(
  by: ScopeOwner,
  what: unknown,
  rest: readonly unknown[],
  anchor?: Address,
): { task: Task; ended: Promise<unknown>; given: SendableChannels } {
  const core = threadOf(by)
  const { cell } = by
  const call = parseGoArguments(what, rest)
  const { goroutine, args, options } = call
  core.checkEarlyReply?.(cell, 'go', args)
  const mailbox = newMailbox(by)
  const { started, given } = core.spawning.goroutine(cell, goroutine, [...args, mailbox], options, anchor)
  const { outcome } = started
  const task = new Task(core, started, cell, outcome, mailbox)
  cell?.extra?.transactions?.ownTurn()?.started(started.address, task)
  if (cell !== undefined && anchor === undefined) recordUnnamedGoroutine(cell, started.address, args, outcome)
  return { task, ended: outcome, given }
}

/** Makes the mailbox of a goroutine that `by` starts. Throws SystemClosed. */
export function newMailbox(by: ScopeOwner): Channel {
  const core = threadOf(by)
  if (core.phase.isStoppingAll) throw new SystemClosed('go: the system is closed')
  // The system's limit may be Infinity or fractional, but a channel needs an integer.
  const capacity = Math.min(Math.ceil(core.limits.paced.capacity), Number.MAX_SAFE_INTEGER)
  const chan = core.channels.make({ capacity })
  chan.isMailbox = true
  return new Channel(chan, by.cell)
}
