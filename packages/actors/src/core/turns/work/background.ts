// Tells the code that a turn awaits from background work, which the turn has piped or left running. Only the former
// shares the turn's deadline and call chain. Both use the same refs.
//
// Invariants:
// - Code that may be background work counts as such. A missed deadline wastes time, but a wrong one fails the work.
// - An ask inherits a deadline before its handler can pipe it. So it gets its own deadline back at a pipe, or when the
//   turn ends without it. A frame cannot be corrected once it is sent, so it waits until the handler yields.
// - Only the async handlers of an actor that has background work pay for an async context.
import type { Address } from '../../actors/address.ts'
import type { Ask } from '../../actors/ask.ts'
import type { FrameHolder, LiveActor } from '../../actors/live-actor.ts'
import { type HeldFrame, setDeadline } from '../../frames/frame.ts'
import type { Cell } from '../cell.ts'
import type { TurnThread } from '../thread.ts'
import type { Turn } from '../turn.ts'
import { managesOwnWork } from './under-way.ts'
import { runningCode } from '../../actors/running-code.ts'

const AsyncFunction = (async () => {}).constructor

/** True if the running code may be background work, although it runs while `turn` awaits. */
export function mayBeBackground(cell: Cell, turn: Turn): boolean {
  const { core, extra } = cell
  if (turn === core.spare || turn.after !== undefined) return false
  const oldest = extra!.underWay?.entries.values().next().value
  const hasOlderWork = oldest !== undefined && oldest.turn !== turn.serial
  if ((!hasOlderWork && !turn.hasPiped) || managesOwnWork(cell)) return false
  if (turn.hasPiped) return true
  if (extra!.transactions !== undefined) return extra!.transactions.ownTurn() === undefined
  return runningCode(core.platform).turn !== turn.chain
}

/** True if a turn must run with its call chain in the async context, so that `mayBeBackground` knows its code. */
export function needsContext({ core, extra }: Cell, { method }: Turn): boolean {
  if (!extra!.underWay?.entries.size || extra!.transactions !== undefined) return false
  // A simulation wraps each handler in a plain function.
  return method.handler instanceof AsyncFunction || core.platform.simulated !== undefined
}

/** An ask whose deadline is shortened to that of the ask which its turn handles. */
export class NestedAsk implements FrameHolder {
  readonly ask: Ask
  readonly ownUntil: number
  readonly #cell: Cell
  #frame: HeldFrame | undefined = undefined

  constructor(turn: Turn, ask: Ask) {
    this.ask = ask
    this.ownUntil = ask.until
    this.#cell = turn.cell
    ask.until = turn.asker!.until
    const nested = (turn.nested ??= [])
    while (nested.length > 0 && nested[nested.length - 1]!.ask.settled) nested.pop()
    nested.push(this)
  }

  hold(_to: Address, frame: HeldFrame): void {
    const { core } = this.#cell
    this.#frame = frame
    // A handler that has awaited yields without the core's knowledge.
    if (core.heldAsks.push(this) === 1 && this.#cell.turn !== core.spare)
      void Promise.resolve().then(() => sendHeldAsks(core))
  }
  send(sender: LiveActor | undefined): void {
    const { ask } = this
    const { core } = this.#cell
    setDeadline(this.#frame!, sender === this.#cell ? this.ownUntil : ask.until, ask.startedAt)
    const to = core.routes.of(ask.target)
    if (!core.routes.dispatch(to, this.#frame!, false)) core.inbound.undeliverable(this.#frame!, 'full')
    this.#frame = undefined
  }
}

/**
 * Sends the frames of nested asks. `sender` is an actor that is about to send something else, which must not overtake
 * them. Its handler may still pipe them, so they leave with their own deadlines.
 */
export function sendHeldAsks({ heldAsks }: TurnThread, sender?: LiveActor): void {
  if (heldAsks.length > 0) for (const nested of heldAsks.splice(0)) nested.send(sender)
}

/** Gives the open asks of a turn their own deadlines back, unless the turn's deadline has passed already. */
function detachAsks(turn: Turn): void {
  const { nested, cell } = turn
  const { timers, platform } = cell.core
  turn.nested = undefined
  for (const { ask, ownUntil } of nested ?? []) {
    if (ask.settled || ask.until <= platform.now()) continue
    ask.until = ownUntil
    if (ownUntil < Infinity) timers.set(ask, ownUntil)
    else timers.clear(ask)
  }
  sendHeldAsks(cell.core)
}

/** Called when a turn with nested asks ends. They stay bound to an asker who still waits for a deferred reply. */
export function endNestedAsks(turn: Turn): void {
  if (turn.fate === 'later') turn.nested = undefined
  detachAsks(turn)
}

/** Called when the running code pipes a promise, which may stand for any open ask of its turn. */
export function notePipe(cell: Cell): void {
  const turn = cell.current
  if (turn === undefined || managesOwnWork(cell)) return
  turn.hasPiped = true
  detachAsks(turn)
}
