// Finds a handler that waits for a goroutine or for an actor's stop, while an ask of that one waits behind the handler.
// The ask's call chain does not name the handler, so the mailbox is searched while the wait lasts.
//
// Invariants:
// - Only an ask that has waited for MIN_BLOCKED_MS counts, as the handler may race its wait against a short timeout.
// - Once one has, a stopping actor's further asks fail at once, as each of its waiting messages may make one.
// - The ask of a stopped goroutine or actor fails with AskCycle. Any other gets a warning: a long poll on `task.done` ends by
//   itself, and must not fail the work that it observes.
import { Address } from '../actors/address.ts'
import type { Asker } from '../actors/ask.ts'
import type { Chain } from '../actors/chain.ts'
import { inMessage } from '../actors/display-names.ts'
import { ActorStopped, AskCycle } from '../errors.ts'
import { childrenOf } from '../supervision/started-goroutines.ts'
import type { Cell } from '../turns/cell.ts'
import { threadOf } from './thread.ts'

const MIN_BLOCKED_MS = 1_000
const CHECK_INTERVAL_MS = 500
const CYCLE_CHECK_INTERVAL_MS = 1
const RESTART_CHECK_INTERVAL_MS = 20
/** Ends the checks after a minute, since an endless timer would hide the deadlock of a whole simulation. */
const MAX_CHECKS = 120

interface GoroutineWait {
  readonly cell: Cell
  readonly call: 'stop()' | 'task.stop()' | 'task.done' | 'goAll'
  readonly goroutines: () => Iterable<Address>
  /** The turn that has last been given the promise. */
  turn: Chain | undefined
  /** True once this wait has caused a deadlock, and an ask of the actor being stopped was failed to break it. */
  hasDetectedAskCycle?: boolean
}

/** A promise for the end of goroutines. It notices that code awaits it as a TaskWait does (task-wait.ts). */
class WatchedEnd<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise
  readonly #wait: GoroutineWait

  constructor(ended: Promise<T>, wait: GoroutineWait) {
    super((resolve, reject) => void ended.then(resolve, reject))
    this.#wait = wait
  }
  giveToCurrentTurn(): this {
    const turn = this.#wait.cell.current
    this.#wait.turn = turn?.method.interleave === true ? undefined : turn?.chain
    return this
  }
  // oxlint-disable-next-line unicorn/no-thenable
  override then<A, B>(
    onResult?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const next = super.then(onResult, onError)
    if (!onResult || !onError) return new WatchedEnd(next, this.#wait)
    const unwatch = watch(this.#wait)
    if (unwatch !== undefined) void super.then(unwatch, unwatch)
    return next
  }
  /** The built-in `finally` passes both callbacks to `then`, and would count as a wait. */
  override finally(onEnd?: (() => void) | null): Promise<T> {
    return new WatchedEnd(super.then(value => value).finally(onEnd), this.#wait)
  }
}

/** Returns the promise to give to the code of `cell`. Call it again with its result each time that is handed out. */
export function watchForCycle<T>(
  cell: Cell | undefined,
  call: GoroutineWait['call'],
  ended: Promise<T>,
  goroutines: GoroutineWait['goroutines'],
): Promise<T> {
  if (cell === undefined || cell.extra?.run !== undefined) return ended
  if (ended instanceof WatchedEnd) return (ended as WatchedEnd<T>).giveToCurrentTurn()
  const watched = new WatchedEnd(ended, { cell, call, goroutines, turn: undefined })
  if (call === 'task.done') watched.catch(() => {}) // The caller may attach its handler later.
  return watched.giveToCurrentTurn()
}

/** The waits of one turn share a timer. */
const watches = new WeakMap<Chain, { readonly waits: Set<GoroutineWait>; clearTimer?: () => void }>()

/** Checks a wait while its turn is open. Returns the function that ends this. */
function watch(wait: GoroutineWait): (() => void) | undefined {
  const { cell, turn } = wait
  if (turn === undefined || cell.openTurn(turn.turn)?.hasPiped !== false) return undefined
  const shared = watches.get(turn) ?? { waits: new Set() }
  const checkLater = (checksLeft: number): void => {
    const hasDetectedAskCycle = shared.waits.values().some(one => one.hasDetectedAskCycle)
    shared.clearTimer = cell.core.later(hasDetectedAskCycle ? CYCLE_CHECK_INTERVAL_MS : CHECK_INTERVAL_MS, () => {
      if (checksLeft === 0 || cell.openTurn(turn.turn) === undefined) return
      reportBlockedAsks(cell, turn, shared.waits)
      checkLater(hasDetectedAskCycle ? checksLeft : checksLeft - 1)
    })
  }
  if (shared.waits.size === 0) checkLater(MAX_CHECKS)
  shared.waits.add(wait)
  watches.set(turn, shared)
  return () => void (shared.waits.delete(wait) && shared.waits.size === 0 && shared.clearTimer!())
}

function reportBlockedAsks(cell: Cell, { method }: Chain, waits: Set<GoroutineWait>): void {
  if (!cell.mailbox?.asks) return
  const { platform, stateChecks } = threadOf(cell)
  const calls = new Map<string, GoroutineWait>()
  for (const wait of waits) for (const { id } of wait.goroutines()) calls.set(id, wait)
  const blockedSince = platform.now() - MIN_BLOCKED_MS
  cell.mailbox.some((_, ask) => {
    if (ask === undefined || ask instanceof Address || ask.settled) return false
    const goroutine = waitersOf(cell, ask).find(({ id }) => calls.has(id))
    if (goroutine === undefined) return false
    const [wait, actor] = [calls.get(goroutine.id)!, cell.address.id]
    if (ask.startedAt > blockedSince && !wait.hasDetectedAskCycle) return false
    const { call } = wait
    wait.hasDetectedAskCycle = call === 'stop()'
    const kind = wait.hasDetectedAskCycle ? 'actor' : 'goroutine'
    const cycle = `'${method}' awaits ${call}, while the ${kind} '${goroutine.protocol.name}' asks the same actor`
    const text = `a cycle of waits: ${cycle}; use ctx.pipe instead of await, or let the ${kind} tell`
    if (call === 'stop()' || call === 'task.stop()') ask.fail(new AskCycle(`${inMessage(actor)}: ${text}`, { actor }))
    stateChecks.warnOnce(cell, text)
    return false
  })
}

/** A restart waits for the actor's goroutines, and handles no message meanwhile. So their asks fail, as in a stop. */
export function failAsksDuringRestart(cell: Cell, goroutines: ReadonlySet<string>): void {
  if (cell.status !== 'waiting' || !childrenOf(cell).some(({ id }) => goroutines.has(id))) return
  const actor = cell.address.id
  cell.mailbox?.some((_, ask) => {
    if (ask === undefined || ask instanceof Address || ask.settled) return false
    // An ask of another actor waits for the restart, as its failure would be a fault of that actor.
    const isOfGoroutine = ask.chain !== undefined && ask.chain.outer === undefined
    if (isOfGoroutine && waitersOf(cell, ask).some(({ id }) => goroutines.has(id)))
      ask.fail(
        new ActorStopped(`${inMessage(actor)} restarts, and stops the goroutine that asks`, { actor, ran: 'no' }),
      )
    return false
  })
  cell.core.later(RESTART_CHECK_INTERVAL_MS, () => failAsksDuringRestart(cell, goroutines))
}

/** Yields the code that waits for an ask: its call chain, and the goroutines of this thread above that. */
function* waitersOf({ core }: Cell, ask: Asker): Generator<Address, undefined> {
  for (let entry = ask.chain; entry !== undefined; entry = entry.outer) {
    yield entry.actor
    for (let at = core.directory.at(entry.actor); at?.extra?.run && at.parent; at = core.directory.at(at.parent))
      yield at.parent
  }
}
