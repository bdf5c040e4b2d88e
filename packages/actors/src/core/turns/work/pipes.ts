// Tracks the promises that an actor has passed to `ctx.pipe`. A promise stays on its thread when the actor moves.
//
// Invariant: each pipe ends once, with its promise's outcome, or with a fault if the promise's thread is lost first. So
// no actor waits forever for a lost promise.
import { inMessage } from '../../actors/display-names.ts'
import type { Cell } from '../cell.ts'
import { ThreadNumber } from '../../values/local-numbers.ts'
import { WorkCut } from '../../errors.ts'

export interface Pipe {
  /** The thread that holds the promise. */
  readonly thread: number
  /** The name of the handler to call with the result. */
  readonly method: string
  /** True if the actor that called `ctx.pipe` ended after a timeout, so the result goes to its key's next actor. */
  isResultForSuccessorActor?: boolean
}
/** A pending `ctx.pipe` (a promise whose result goes to a handler) as plain data, for an actor's move. */
export type PipeData = [number: number, thread: ThreadNumber, method: string]

/** Registers a pipe to the handler `method`, and returns the pipe's number. */
export function begin(cell: Cell, method: string): number {
  const { core } = cell
  const extra = cell.ensureExtra()
  const number = ++extra.timerCount
  ;(extra.pipes ??= new Map()).set(number, { thread: core.platform.thread, method })
  return number
}
/** Removes and returns the record of a pending `ctx.pipe`. Returns undefined if the pipe has already ended. */
export function end({ extra }: Cell, number: number): Pipe | undefined {
  const pipe = extra?.pipes?.get(number)
  extra?.pipes?.delete(number)
  return pipe
}
/**
 * Removes and returns the pending `ctx.pipe` for a promise that settled on the actor's previous thread. Returns
 * undefined if the actor has restarted since it called `pipe`.
 */
export function pipeOf(cell: Cell, incarnation: number, number: number): Pipe | undefined {
  return (cell.extra?.endedIncarnations ?? 0) === incarnation ? end(cell, number) : undefined
}
/** Faults the actor for each pipe whose promise was on a lost thread. An orderly end of the thread is a cut. */
export function endLost(cell: Cell): void {
  const { core, extra, address, status } = cell
  // A moving actor is checked again on the thread where it ends up.
  if (extra?.pipes === undefined || status === 'leaving') return
  for (const [number, { thread, method }] of [...extra.pipes]) {
    if (!core.peers.hasLost(thread) || end(cell, number) === undefined) continue
    const text = (what: string): string =>
      `${inMessage(address.id)}: the promise that was piped to '${method}' is lost, as ${what}`
    const about = { actor: address.id, method }
    const loss = core.nodes.lossOf(thread, text, about)
    cell.fault(core.peers.hasEnded(thread) ? new WorkCut(loss.message, about) : loss, method, undefined)
  }
}

export function dataOf(pipes: ReadonlyMap<number, Pipe> | undefined): PipeData[] {
  return [...(pipes ?? [])].map(([number, { thread, method }]) => [number, new ThreadNumber(thread), method])
}
export function pipesOf(all: readonly PipeData[]): Map<number, Pipe> {
  return new Map(all.map(([number, thread, method]) => [number, { thread: thread.number, method }]))
}
