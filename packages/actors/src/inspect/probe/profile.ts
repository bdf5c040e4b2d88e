// Measures what a thread's actors and handlers do while somebody watches. It reads the turns that the balancer's
// sampler times (core/balance/sampling.ts), so a turn that is not sampled costs nothing.
//
// Invariants:
// - About SAMPLES_PER_SECOND turns are sampled. Below that rate all are, and the figures are exact.
// - Figures describe the last one or two windows. A window ends at the first reading after WINDOW_MS.
// - An actor's calls come from its own count of turns. So one sample does not make a quiet actor look busy.
// - A replica's figures are those of the calls that it applies, and not of its messages to other replicas.
import type { Address } from '../../core/actors/address.ts'
import { type Sampler, samplerOf } from '../../core/balance/sampling.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { TurnObserver } from '../../core/turns/scheduling/scheduler.ts'
import { insideOf } from './labels.ts'
import type { Load } from '../views.ts'
import type { ProbedThread } from './thread.ts'

const SAMPLES_PER_SECOND = 2_000
const WINDOW_MS = 1_000
/** How long the first reading waits for samples. */
const FIRST_WINDOW_MS = 250
/** The maximum number of callers that are kept for one actor in one window. */
const MAX_CALLERS = 100

interface ActorSamples {
  /** The actor's count of turns before its first sample. */
  readonly turnsBefore: number
  samples: number
  ms: number
  /** The estimated calls by the id of their sender, which is empty for code outside of actors. */
  readonly callers: Map<string, number>
}
/** The estimated number of calls, and the time in them. */
export interface HandlerSamples {
  calls: number
  ms: number
}
interface Window {
  readonly startedAt: number
  /** The thread's count of turns, and the time that it had worked, at the start. */
  readonly turns: number
  readonly busyMs: number
  readonly actors: Map<Cell, ActorSamples>
  /** By the behavior's name, and the method's number. */
  readonly handlers: Map<string, Map<number, HandlerSamples>>
}

export class Profile implements TurnObserver {
  readonly #core: ProbedThread
  readonly #sampler: Sampler
  readonly #warm: Promise<void>
  /** The older window, if there is one, and the current one. */
  #windows: readonly Window[]
  #current: Window
  #isStopped = false

  constructor(core: ProbedThread) {
    this.#core = core
    this.#sampler = samplerOf(core)
    this.#sampler.observe(this, 1)
    this.#windows = [(this.#current = this.#newWindow())]
    this.#warm = core.sleep(FIRST_WINDOW_MS)
  }

  sampled(cell: Cell, method: number, from: Pick<Address, 'id'> | undefined, ms: number, weight: number): void {
    if (insideOf(cell) !== undefined) return
    const { actors, handlers } = this.#current
    let actor = actors.get(cell)
    if (actor === undefined)
      actors.set(cell, (actor = { turnsBefore: cell.turns - 1, samples: 0, ms: 0, callers: new Map() }))
    actor.samples++
    actor.ms += ms
    const caller = from?.id ?? ''
    const calls = actor.callers.get(caller)
    if (calls !== undefined || actor.callers.size < MAX_CALLERS) actor.callers.set(caller, (calls ?? 0) + weight)

    const { protocol } = cell.address
    const name = cell.extra?.recorded === undefined ? protocol.name : `replica(${protocol.name})`
    let methods = handlers.get(name)
    if (methods === undefined) handlers.set(name, (methods = new Map()))
    let handler = methods.get(method)
    if (handler === undefined) methods.set(method, (handler = { calls: 0, ms: 0 }))
    handler.calls += weight
    handler.ms += ms * weight
  }

  /** Resolves when there are figures to read. Call it before each reading. */
  async update(): Promise<void> {
    await this.#warm
    // A thread that was blocked runs the timers of the first window and of the stop together, before it gets here.
    if (this.#isStopped || this.#core.platform.now() - this.#current.startedAt < WINDOW_MS) return
    const ended = this.#current
    this.#windows = [ended, (this.#current = this.#newWindow())]
    this.#sampler.observe(this, Math.max(1, Math.round(this.turnsPerSecond / SAMPLES_PER_SECOND)))
  }
  stop(): void {
    this.#isStopped = true
    this.#sampler.stopObserving()
  }

  get turnsPerSecond(): number {
    return this.perSecond(this.#sampler.turns - this.#windows[0]!.turns)
  }
  /** The share of time in which the thread has worked. */
  get busy(): number {
    return Math.max(0, Math.min(1, (this.#core.platform.busy() - this.#windows[0]!.busyMs) / this.#ms))
  }
  /** The actors that were sampled, without those inside replicas. Some may have ended. */
  get actors(): Set<Cell> {
    return new Set(this.callees.values().filter(cell => cell.extra?.recorded === undefined))
  }
  /** The actors that were sampled, with those inside replicas in place of their replicas. */
  get callees(): Set<Cell> {
    return new Set(this.#windows.flatMap(({ actors }) => [...actors.keys()]))
  }
  loadOf(actor: Cell): Load {
    const cell = insideOf(actor)?.cell ?? actor
    const all = this.#windows.flatMap(({ actors }) => actors.get(cell) ?? [])
    if (all.length === 0) return { callsPerSecond: 0, busy: 0 }
    const calls = Math.max(1, (cell.turns - all[0]!.turnsBefore) | 0) // the count wraps at 32 bits
    const meanMs = all.reduce((sum, { ms }) => sum + ms, 0) / all.reduce((sum, { samples }) => sum + samples, 0)
    return { callsPerSecond: this.perSecond(calls), busy: Math.min(1, (calls * meanMs) / this.#ms) }
  }
  /** Returns the calls a second that an actor gets, by the id of their sender. */
  callersOf(actor: Cell): Map<string, number> {
    const cell = insideOf(actor)?.cell ?? actor
    const rates = new Map<string, number>()
    for (const { actors } of this.#windows)
      for (const [id, calls] of actors.get(cell)?.callers ?? [])
        rates.set(id, (rates.get(id) ?? 0) + this.perSecond(calls))
    return rates
  }
  /** Yields the load of the handlers. One may come twice, and its loads then add up. */
  *handlers(): Iterable<Load & { readonly behavior: string; readonly method: number }> {
    for (const { handlers } of this.#windows)
      for (const [behavior, methods] of handlers)
        for (const [method, { calls, ms }] of methods)
          yield { behavior, method, callsPerSecond: this.perSecond(calls), busy: ms / this.#ms }
  }

  perSecond(count: number): number {
    return (count * 1_000) / this.#ms
  }
  get #ms(): number {
    return Math.max(1, this.#core.platform.now() - this.#windows[0]!.startedAt)
  }
  #newWindow(): Window {
    const { platform } = this.#core
    const { turns } = this.#sampler
    return { startedAt: platform.now(), turns, busyMs: platform.busy(), actors: new Map(), handlers: new Map() }
  }
}
