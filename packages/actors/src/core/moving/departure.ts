// One outgoing move, from its offer until the actor is live on the target. departures.ts starts and ends it.
//
// Invariant: the source retains the mailbox that it sent until the actor is known to be live on the target.
import type { Asker } from '../actors/ask.ts'
import { flushSends } from '../channels/remote/send-order.ts'
import type { TroupeError } from '../errors.ts'
import type { HeldFrame } from '../frames/frame.ts'
import { FrameQueue } from '../frames/frame-queue.ts'
import { ASKED } from '../frames/message.ts'
import * as moveFrame from '../frames/move-frame.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { cutContext } from '../supervision/cuts.ts'
import type { Cell } from '../turns/cell.ts'
import type { MoveRequest } from '../turns/extra.ts'
import { transferWork } from '../turns/work/kept-work.ts'
import type { Mailbox, TakenMessage } from '../turns/queues/mailbox.ts'
import type { UserTimer } from '../turns/self-calls.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import type { LiveRoute } from './live-route.ts'
import { threadOf } from './thread.ts'
import { setStatus } from '../turns/status.ts'
import type { CarriedKeys } from './carried-keys.ts'

/** The state of one outgoing move. */
export class Departure {
  readonly cell: Cell
  readonly request: MoveRequest
  readonly ticket: number
  /** The time at which the actor was suspended. */
  readonly startedAt: number
  readonly timers: readonly UserTimer[]
  /** The mailbox frames that were sent, retained until the actor is known to be live on the target. */
  readonly sent: FrameQueue = new FrameQueue()
  /** Calls for the actor that arrived during the move: frames from other threads, and callbacks from this thread. */
  readonly waiting: (HeldFrame | (() => void))[] = []
  /** Set until the actor's values are at their channels. It may use half of the time that is left. */
  flush: Promise<unknown> | undefined
  carried: CarriedKeys | undefined = undefined

  constructor(cell: Cell, request: MoveRequest, ticket: number, startedAt: number, timers: readonly UserTimer[]) {
    this.cell = cell
    this.request = request
    this.ticket = ticket
    this.startedAt = startedAt
    this.timers = timers
    const leftMs = (request.finalUntil ?? request.until) - cell.core.platform.now()
    this.flush = flushSends(threadOf(cell).channels, cell, leftMs / 2)?.then(() => (this.flush = undefined))
  }

  /** Sends the mailbox and then the COMMIT that makes the target's copy live. */
  commit(route: LiveRoute): void {
    const { cell, request, ticket, waiting } = this
    const core = threadOf(cell)
    const { address, extra } = cell
    const { subscribers } = route
    const { to } = request
    if (to >= FIRST_REMOTE_THREAD) core.checkpoints.given(cell, to)
    transferWork(cell)
    cutContext(cell)
    setStatus(cell, 'moved')
    core.left(cell, to)
    extra?.parked?.putBackAll()
    this.sendAhead(route, extra?.interleavedQueue)
    this.sendAhead(route, cell.mailbox)
    cell.mailbox = undefined
    route.commit(to)
    this.carried?.commit(to)
    core.outbound.handoff(to, address, moveFrame.COMMIT, ticket, route.epoch, core.platform.thread, {
      value: threadNumbers(subscribers),
    })
    // Queued move requests follow the actor, ahead of the calls that arrived since.
    const rest = extra!.moving!.requests.filter(pending => pending !== request)
    extra!.moving!.requests = [request]
    for (const pending of rest) void reportOutcome(forwardRequest(cell, pending), pending.done)
    for (const pending of waiting) {
      if (typeof pending === 'function') pending()
      else core.routes.dispatch(address, pending)
    }
    for (const done of extra?.onRoom ?? []) void reportOutcome(core.calls.ready(address), done)
    core.handoffs.senders.left(address, to)
    extra!.supervisor?.onMoved()
  }
  /** After an aborted move, delivers the calls that arrived for the actor meanwhile. */
  takeIn(): void {
    const { cell, waiting } = this
    for (const pending of waiting) {
      if (typeof pending === 'function') pending()
      else threadOf(cell).inbound.takeIn(pending, cell)
    }
  }
  /** Undoes a commit that the target never acted on: the local copy continues with its mailbox and timers. */
  undoCommit(route: LiveRoute): void {
    const { cell, sent, timers } = this
    const core = threadOf(cell)
    route.returned()
    core.arrived(cell)
    core.checkpoints.returned(cell)
    this.carried?.takeBack()
    core.routes.settled(route)
    for (const frame of sent.drain()) core.inbound.takeIn(frame, cell)
    for (const timer of timers) core.timers.set(timer, timer.due)
  }

  /** Sends the messages in one of the actor's queues to the target, in order, stamped with the next epoch. */
  sendAhead(route: LiveRoute, queue: Mailbox | undefined): void {
    const message: TakenMessage = { head: 0, from: undefined, argument: undefined }
    while (queue !== undefined && queue.count > 0) {
      queue.take(message)
      this.#sendOneAhead(route, message)
    }
  }
  #sendOneAhead(route: LiveRoute, { head, from, argument }: TakenMessage): void {
    const core = threadOf(this.cell)
    // The asker has been told that its call will not run, and only this thread knows that.
    if ((head & ASKED) !== 0 && (from as Asker).settled)
      return core.undeliverable(route.address, head, from, 'expired', argument)
    try {
      const frame = core.outbound.mail(route.address, head, from, argument)
      this.sent.push(frame)
      core.routes.sendAhead(route, this.request.to, frame)
    } catch {
      // Only a user's codec that succeeded earlier and fails now can cause this.
      core.undeliverable(route.address, head, from, 'unreadable')
    }
  }
}

/** Forwards a move request to an actor that has left this thread. */
export function forwardRequest(cell: Cell, { to, until, isAutomatic }: Omit<MoveRequest, 'done'>): Promise<void> {
  const { calls, handoffs } = threadOf(cell)
  const moved = isAutomatic ? calls.shift(cell.address, to, until) : calls.move(cell.address, to, until)
  handoffs.departures.forwarded++
  return moved.finally(() => handoffs.departures.forwarded--)
}

/** Calls `done` when the promise settles, with the error if it rejects. */
async function reportOutcome(end: Promise<unknown>, done: (error: TroupeError | undefined) => void): Promise<void> {
  const [outcome] = await Promise.allSettled([end])
  done(outcome.status === 'fulfilled' ? undefined : (outcome.reason as TroupeError))
}
