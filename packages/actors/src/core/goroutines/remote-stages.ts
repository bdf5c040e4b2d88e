// The questions that the stages of one run ask each other when they are on different threads or nodes. Each has a
// method that asks, and one that answers (core/thread/calls/spawn-calls.ts). Goroutines never move, so each question
// goes straight to a thread.
//
// Invariant: a thread that is lost counts as one that knows of no such stage.
import type { Address } from '../actors/address.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Chan } from '../channels/channel.ts'
import { type InputState, inputStates, isAtWork, onPrefetchedValuesPutBack, runOf, takeReturned } from './draining.ts'
import { birthOf, keyOf, serialOf } from '../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { askGoroutineToEnd } from '../supervision/cuts.ts'
import { childrenOf } from '../supervision/started-goroutines.ts'
import type { Cell } from '../turns/cell.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import type { Started } from './spare-thread.ts'
import type { GoroutineThread } from './thread.ts'

export type StageCall = 'stageInputs' | 'stageAtWork' | 'stageStalled' | 'endService'
/** A channel's key, in a form that other nodes understand. Sending an end would make the thread one of its users. */
export type ChannelName = [birth: ThreadNumber, serial: number]

export class RemoteStages {
  readonly #core: GoroutineThread
  /** By id: the goroutines that those of this thread have started elsewhere, each with the address that its channels know. */
  readonly #started = new Map<string, { readonly address: Address; readonly starter: Cell }>()
  /** By the parent of a goroutine of this thread: false once it is known to belong to no service. */
  readonly #askedParents = new WeakMap<Address, boolean>()

  constructor(core: GoroutineThread) {
    this.#core = core
  }
  add({ address, outcome }: Started, starter: Cell): void {
    const { id } = address
    this.#started.set(id, { address, starter })
    void Promise.allSettled([outcome]).then(() => this.#started.delete(id))
  }

  /** Asks the thread that has started `stage` for the states of the channels that it drains. */
  async inputStates(stage: Address, inputs: readonly Chan[]): Promise<InputState[]> {
    const shared = inputs.filter(({ key }) => key !== undefined)
    const names = shared.map(({ key }): ChannelName => [new ThreadNumber(birthOf(key!)), serialOf(key!)])
    const states = (await this.#ask(stage.birth, 'stageInputs', stage, names, shared.map(takeReturned))) as
      | InputState[]
      | undefined
    return inputs.map(chan => states?.[shared.indexOf(chan)] ?? 'outside')
  }
  async answerInputStates(
    stage: Address,
    names: readonly ChannelName[],
    returned: readonly number[],
  ): Promise<InputState[]> {
    const started = this.#started.get(stage.id)
    const inputs = names.map(([birth, serial]) => this.#core.channels.entries.get(keyOf(birth.number, serial))?.known)
    for (const [index, chan] of inputs.entries())
      if (chan !== undefined) onPrefetchedValuesPutBack(chan, returned[index] ?? 0)
    const known = inputs.filter(chan => chan !== undefined)
    const states = started === undefined ? [] : await inputStates(started.address, started.starter, known)
    return inputs.map(chan => states[known.indexOf(chan!)] ?? 'outside')
  }

  /** Resolves with true if the stage, or a goroutine below it, may still send. */
  async isAtWork(stage: Address): Promise<boolean> {
    const cell = this.#cellAt(stage)
    if (stage.home !== this.#core.platform.thread) return (await this.#ask(stage.home, 'stageAtWork', stage)) === true
    if (cell?.extra?.run === undefined) return false
    if (isAtWork(cell.address, this.#core.platform.now())) return true
    return (await Promise.all(childrenOf(cell).map(child => this.isAtWork(child)))).includes(true)
  }

  /** Logs what a member of a group waits for, after another member has ended. */
  reportStall(member: Address): void {
    if (member.home !== this.#core.platform.thread) void this.#ask(member.home, 'stageStalled', member)
    else this.#cellAt(member)?.extra?.run?.reportStall(true)
  }

  /**
   * For a goroutine whose thread must end: asks its service on another thread to end, so that the stages drain. One on
   * another node is asked only once the cut `isDue`, since the request may abort a job that would have ended in time.
   * True if the cut should wait for such a service.
   */
  awaitsService(goroutine: Cell, isDue: boolean): boolean {
    const { parent, extra } = runOf(goroutine)
    if (!extra?.run?.owner || extra.run.supervised || !parent) return false
    const isOnOtherNode = parent.home >= FIRST_REMOTE_THREAD
    if (!this.#askedParents.has(parent) && (isDue || !isOnOtherNode)) {
      this.#askedParents.set(parent, true)
      void this.endService(parent).then(isAsked => this.#askedParents.set(parent, isAsked))
    }
    return isOnOtherNode && this.#askedParents.get(parent) === true
  }
  /** Asks the service that a goroutine is or belongs to, if any, to end and start again. Resolves with true if there is one. */
  async endService(goroutine: Address): Promise<boolean> {
    const cell = this.#cellAt(goroutine)
    if (goroutine.home !== this.#core.platform.thread)
      return (await this.#ask(goroutine.home, 'endService', goroutine)) === true
    const run = cell?.extra?.run
    if (run?.supervised?.kind !== 'service')
      return run?.owner && cell!.parent ? await this.endService(cell!.parent) : false
    askGoroutineToEnd(cell!, 'a thread of its goroutines is about to end')
    return true
  }

  #cellAt(address: Address): Cell | undefined {
    return this.#core.directory.at(this.#core.routes.of(address))
  }
  async #ask(thread: number, call: StageCall, about: Address, ...rest: unknown[]): Promise<unknown> {
    const core = this.#core
    if (core.peers.hasLost(thread)) return undefined
    try {
      return await core.calls.ask(thread, call, [new ActorRef(about, undefined), ...rest])
    } catch {
      return undefined
    }
  }
}
