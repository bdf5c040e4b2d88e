// Sheds the handlers that wait too long for something which a package hands out in order, such as a lock. Otherwise
// each would get it just as its own caller leaves.
//
// Invariant: a line has the waiters of one thread, and exists only while it has some.
import type { AnyRef } from '../../api/ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { MailboxFull } from '../../core/errors.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { Congestion, type Waiter } from '../../core/turns/overload/congestion.ts'
import { OVERLOAD } from '../../core/turns/overload/shedder.ts'
import type { TurnThread } from '../../core/turns/thread.ts'

/** A handler's place in a line: the result of `joinLine`. */
export interface PlaceInLine {
  /** @deprecated Always false: a handler is refused only after it has waited. */
  readonly isRefused: boolean
  /** Call it once, when the wait has ended in any way. */
  leave(isServed: boolean): void
}
interface LineWaiter extends Waiter {
  fail(error: Error): void
}

/** By thread, then by server and name. */
const lines = new WeakMap<TurnThread, Map<string, Line>>()
/** The result of `askerOf` until the actor's next turn starts, so that a burst of handlers is searched once. */
const patientAskers = new WeakMap<Cell, { readonly turns: number; readonly asker: Waiter | undefined }>()

/**
 * Notes that the running handler waits for the lock `name` at `server`, a ref of its actor. Under overload, `onRefused`
 * gets the error with which it must give up. Returns undefined if no caller with a deadline waits for the handler.
 */
export function joinLine(server: AnyRef, name: string, onRefused: (error: Error) => void): PlaceInLine | undefined {
  const { owner, limits } = server as unknown as Partial<ActorRef>
  const asker = limits?.lasting === true || owner === undefined ? undefined : askerOf(owner as Cell)
  if (asker === undefined || asker.until === Infinity) return undefined
  const { core } = owner as Cell
  const ofThread = lines.get(core) ?? new Map<string, Line>()
  const id = `${server.id} ${name}`
  const line = ofThread.get(id) ?? new Line(core, name, () => ofThread.delete(id))
  lines.set(core, ofThread.set(id, line))
  return line.join({ startedAt: core.platform.now(), until: asker.until, sender: asker.sender, fail: onRefused })
}

/**
 * Returns who waits for the running handler. Among several open turns that is unknown, so it is the most patient of their
 * askers, and nobody if one of them has none.
 */
function askerOf(cell: Cell): Waiter | undefined {
  const { current, turn, turns } = cell
  const concurrent = cell.extra?.concurrentTurns
  if (current !== undefined || !concurrent?.size) return current?.asker
  const known = patientAskers.get(cell)
  if (known?.turns === turns) return known.asker
  const askers = [...concurrent, ...(turn === undefined ? [] : [turn])].map(({ asker }) => asker)
  const asker = askers.reduce((a, b) => a && b && (a.until > b.until ? a : b))
  patientAskers.set(cell, { turns, asker })
  return asker
}

class Line {
  readonly #core: TurnThread
  readonly #name: string
  readonly #onEmpty: () => void
  readonly #waiters = new Set<LineWaiter>()
  readonly #congestion: Congestion
  #served = 0

  constructor(core: TurnThread, name: string, onEmpty: () => void) {
    this.#core = core
    this.#name = name
    this.#onEmpty = onEmpty
    this.#congestion = new Congestion(core)
  }

  join(waiter: LineWaiter): PlaceInLine {
    this.#waiters.add(waiter)
    // oxlint-disable-next-line typescript/no-deprecated -- released programs read it
    return { isRefused: false, leave: isServed => this.#leave(waiter, isServed) }
  }

  #leave(waiter: LineWaiter, isServed: boolean): void {
    const waiters = this.#waiters
    if (!waiters.delete(waiter)) return
    if (waiters.size === 0) return this.#onEmpty()
    const now = this.#core.platform.now()
    if (waiter.until <= now) this.#congestion.noteExpiry(waiter, now)
    if (!isServed) return
    this.#served = (this.#served + 1) | 0
    for (const oldest of waiters) {
      if (!this.#congestion.refusesQueued(oldest, now, waiters.size - 1, this.#served)) return
      waiters.delete(oldest)
      const text = `lock '${this.#name}' is overloaded: more handlers wait than can get it in time; try again later`
      this.#core.shedder.refuse(oldest, 'lock', () => new MailboxFull(text, { cause: OVERLOAD }))
    }
  }
}
