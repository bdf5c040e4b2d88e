// Implements `ctx.pipe`: brings the outcome of a promise to its actor, wherever that is by then.
//
// Invariant: a promise that rejects after Troupe has cut its work fails with WorkCut, whatever its own error is. Code
// may have replaced the error that the cut gave it.
import { DeferredReply } from '../actors/deferred-reply.ts'
import { inMessage } from '../actors/display-names.ts'
import { isCut, messageOf, withRan, WorkCut } from '../errors.ts'
import { notePipe } from '../turns/work/background.ts'
import { isCancellation } from '../turns/cancellation/cancellable-ask.ts'
import type { Cell } from '../turns/cell.ts'
import { queuePipedResult } from '../turns/queues/end-notices.ts'
import { isOverload } from '../turns/overload/shedder.ts'
import * as pipes from '../turns/work/pipes.ts'
import { beginWork, endWork } from '../turns/work/under-way.ts'
import { threadOf } from './thread.ts'

export function pipe(cell: Cell, promise: Promise<unknown>, then: string, args: readonly unknown[]): void {
  const method = cell.methodNamed(then)
  notePipe(cell)
  const turn = cell.extra?.transactions?.ownTurn()
  if (turn !== undefined) {
    // The pipe begins with the commit, as a result that is queued during the turn could not be taken back.
    promise.then(undefined, () => {})
    return turn.onCommit(() => pipe(cell, promise, then, args))
  }
  const core = threadOf(cell)
  // An interleaved turn's context ends with that turn, but a pipe lasts as long as the incarnation.
  const context = (cell.context ??= core.contextOf(cell, undefined))
  const { address } = cell
  const incarnation = cell.extra?.endedIncarnations ?? 0
  const hasLeft = (): boolean => cell.status === 'leaving' || cell.status === 'moved'
  const isAway = (): boolean => hasLeft() || context.isEnded

  const deliver = (value: unknown): void => {
    const results = [...args, value]
    if (record.isResultForSuccessorActor === true) cell.extra!.as!.bound(undefined).tellUnknown(then, results)
    else if (isAway()) core.calls.piped(address, incarnation, number, results)
    else {
      const copies = results.map(arg => core.copyFor(arg, cell))
      if (pipes.end(cell, number) !== undefined) queuePipedResult(cell, method, copies)
    }
    endWork(work)
  }
  const fail = (reason: unknown): void => {
    const wasCut = endWork(work) && (context.hasInterrupted || isCut(reason))
    const error = wasCut ? asCut(cell, then, reason) : reason
    if (wasCut) rejectReplies(args, error as WorkCut)
    else if (isOverload(error) || isCancellation(error)) rejectReplies(args, withRan(error, 'unknown') as Error)
    // Work that has taken the signal of a cancelled turn ends without a result, and without a fault.
    if (isCancellation(error) && !hasLeft()) pipes.end(cell, number)
    else if (isAway()) core.calls.pipeFailed(address, incarnation, number, error)
    else if (pipes.end(cell, number) !== undefined) cell.fault(error, then, undefined)
  }
  const ended = promise.then(deliver).catch(fail)
  const number = pipes.begin(cell, then)
  const record = cell.extra!.pipes!.get(number)!
  const work = beginWork(core, cell, 'piped promise', fail)
  work.ended = ended
}

function asCut({ address: { id }, core }: Cell, method: string, cause: unknown): WorkCut {
  if (cause instanceof WorkCut) return cause
  const text = `${inMessage(id)}: the work that was piped to '${method}' was cut: ${messageOf(cause)}`
  return new WorkCut(text, { actor: id, method, ran: 'unknown', cause: core.failures.portable(cause) })
}

/** Fails the asks that the pipe's handler was to answer: those among its arguments, or among their fields. */
function rejectReplies(args: readonly unknown[], error: Error): void {
  const fields = args.flatMap((arg): unknown[] => (arg?.constructor === Object ? Object.values(arg) : [arg]))
  for (const value of fields) if (value instanceof DeferredReply) value.reject(error)
}
