// What one turn has started and cancelled, so that a rollback takes back exactly that. Refs and contexts know only
// their actor, so the turn travels with its work, in the async context.
//
// Invariants:
// - Turns, resources and the store's callbacks start outside any origin, so they never count as the work of a turn.
// - An origin keeps no lists once its turn has ended, as a socket that the turn has opened keeps it alive.
import type { Address } from '../core/actors/address.ts'
import type { HeldActors } from '../core/actors/held-actors.ts'
import type { LastingEffect, RevocableTurn, TurnTracker } from '../core/actors/revocable-turn.ts'
import type { Context } from '../core/context/context.ts'
import { TurnEnded } from '../core/errors.ts'
import type { Platform } from '../core/platform.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { Activation } from './activation.ts'
import { runningCode } from '../core/actors/running-code.ts'

const AFTER_COMMIT = 'Do that in a handler which the turn calls with ctx.after(0, …)'
const REPORTS: Readonly<Record<LastingEffect, string>> = {
  channel: `it has used a channel, which cannot be undone. ${AFTER_COMMIT}`,
  stop: `it has stopped an actor, which cannot be undone. ${AFTER_COMMIT}`,
  child: `it has started a child or a goroutine. That is stopped, but what it sends to other actors stays. ${AFTER_COMMIT}`,
  lentRef:
    "work that it has left running has told through another actor's ref, which is sent. Use a ref from its own ctx, state or message",
  unknownSender:
    'a callback of unknown origin has made a tell meanwhile, which is sent. If it belongs to the turn, tell after an await instead. If it is a listener, add it in started, wrapped in AsyncResource.bind',
}
/** How many children of rolled-back turns an actor remembers. */
const MAX_DISOWNED = 10_000

interface TurnWork {
  readonly onCommit: (() => void)[]
  readonly onRollback: (() => void)[]
  readonly children: Set<string>
  readonly effects: Set<LastingEffect>
  abort?: AbortController
}

export class Origin implements RevocableTurn {
  readonly activation: Activation
  status: 'open' | 'committed' | 'takenBack' = 'open'
  /** True once the turn has told through a ref that is not its actor's. */
  hasBorrowedRef = false
  isReported = false
  held: HeldActors | undefined = undefined
  #work: TurnWork | undefined = undefined
  /** The callback of the event loop in which the handler has begun to await. */
  #awaitsSince: number | undefined = undefined

  constructor(activation: Activation) {
    this.activation = activation
  }

  #ensureWork(): TurnWork {
    // Work that outlives the rollback may still begin something, such as a wait at a channel.
    if (this.#work === undefined && this.status === 'takenBack') void Promise.resolve().then(() => this.#undo())
    return (this.#work ??= { onCommit: [], onRollback: [], children: new Set(), effects: new Set() })
  }
  get signal(): AbortSignal {
    return (this.#ensureWork().abort ??= new AbortController()).signal
  }
  onCommit(run: () => void): void {
    this.#ensureWork().onCommit.push(run)
  }
  onRollback(undo: () => void): void {
    this.#ensureWork().onRollback.push(undo)
  }
  cannotUndo(effect: LastingEffect): void {
    this.#ensureWork().effects.add(effect)
  }
  started(child: Address, task?: { readonly isObserved: boolean }): void {
    const { activation } = this
    this.#ensureWork().children.add(child.id)
    this.onRollback(() => {
      const disowned = (activation.disowned ??= new Set()).add(child.id)
      if (disowned.size > MAX_DISOWNED) disowned.delete(disowned.values().next().value!)
      // A goroutine that runs for its result is like an ask.
      if ((child.cell as Cell | undefined)?.status !== 'placed' && task?.isObserved !== true) this.cannotUndo('child')
      activation.core.stop(child, false).catch(() => {}) // Its thread is lost, or the system is closed.
    })
  }
  stops(actor: string): void {
    if (this.#work?.children.has(actor) !== true) this.cannotUndo('stop')
  }

  onAwait(): void {
    if (this.activation.hooks.followsWork) this.#awaitsSince = this.#tracker.callback()
  }
  get #tracker(): OriginTracker {
    return this.activation.core.turnTracker as OriginTracker
  }

  commit(): void {
    // A refused transaction over several actors commits its receipt after the rollback.
    if (this.status !== 'open') return
    const work = this.#work
    this.status = 'committed'
    this.#work = undefined
    if (work !== undefined) for (const run of work.onCommit) run()
  }
  /** Ends what the turn has started, and makes all that its work does from now on late. */
  takeBack(isUploadCut: boolean): void {
    // A callback that tells, and then lets a waiting turn fail, has probably worked for that turn.
    if (this.#awaitsSince !== undefined && this.#tracker.isStrayCallbackAfter(this.#awaitsSince))
      this.cannotUndo('unknownSender')
    this.status = 'takenBack'
    ;(this.activation.cell.context as Context | undefined)?.guard()
    this.#undo(isUploadCut)
  }
  #undo(isUploadCut: boolean = false): void {
    const { core, cell, group } = this.activation
    const work = this.#work
    if (work === undefined) return
    work.abort?.abort(new TurnEnded('its turn was taken back', { ran: 'unknown' }))
    while (work.onRollback.length > 0) work.onRollback.pop()!()
    this.#work = undefined
    if (isUploadCut) work.effects.delete('channel') // the retry of the upload brings its chunks again
    for (const effect of work.effects)
      core.stateChecks.warnOnce(cell, `a turn of '${group}' was rolled back, but ${REPORTS[effect]}`)
  }
}

export class OriginTracker implements TurnTracker {
  /** True once a turn of this thread has awaited. Until then no callback can work for one. */
  hasAwaited = false
  #callbacks = 0
  #isCounted = false
  /** The latest callback that has told in the name of no open turn. */
  #strayCallback = -1
  readonly #platform: Platform

  constructor(platform: Platform) {
    this.#platform = platform
  }
  get running(): Origin | undefined {
    const origin = runningOrigin(this.#platform)
    return origin?.status === 'committed' ? undefined : origin
  }
  /** Returns a number for the running callback of the event loop, its microtasks included. */
  callback(): number {
    if (this.#isCounted) return this.#callbacks
    this.#isCounted = this.hasAwaited = true
    void this.#platform.afterMicrotasks?.().then(() => (this.#isCounted = false))
    return ++this.#callbacks
  }
  onStrayTell(): void {
    if (runningCode(this.#platform).transaction !== null) this.#strayCallback = this.callback()
  }
  isStrayCallbackAfter(callback: number): boolean {
    return this.#strayCallback > callback && this.#strayCallback === this.callback()
  }
}

/** Returns the turn that has started the running code, if that is one of a persistent actor. */
export function runningOrigin(platform: Platform): Origin | undefined {
  return (runningCode(platform).transaction ?? undefined) as Origin | undefined
}
