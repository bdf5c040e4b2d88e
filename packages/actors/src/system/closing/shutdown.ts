// The one sequence that ends a system, real or simulated: for `close`, `leave`, a signal and an expulsion.
//
//   leave:  steps end, actors move ─▶ messages, jobs, copies end ─▶ hooks ─▶ all others stop ─▶ another node takes over ─▶ close
//   close:  messages, steps, jobs end ─▶ hooks ─▶ all others stop ─▶ resources ─▶ commits ─▶ channels ─▶ threads ─▶ links, store
//
// Invariants:
// - The deadline becomes a point in time once, and all stages share it (core/closing/stage-times.ts).
// - A leave ends in a close, even if it fails. A close overtakes a leave, which then starts no further stage.
// - Messages are handled and jobs are finished, unless the program abandons them or the node is expelled.
// - Whatever a stage has cut off is reported once, by the close.
import { checkOptions } from '../../client/check-options.ts'
import type { Drained } from '../../core/cluster/leave.ts'
import { type CutOff, InvalidCall, SystemClosed } from '../../core/errors.ts'
import { checkTimeout } from '../../core/option-checks.ts'
import { checkCloseOptions, type CloseOptions, type Ending, stopActors } from '../../core/closing/close.ts'
import { rejectAsks } from '../../core/closing/shutdown.ts'
import { type Deadline, stageTimes } from '../../core/closing/stage-times.ts'
import type { HostingThread } from '../../hosting/thread.ts'
import { withTimeout } from '../../core/timeout.ts'
import type { Sends } from '../../hosting/host.ts'
import { dataHosts } from '../../hosting/nodes/data-hosts.ts'
import { drainStore } from '../storage/store-close.ts'
import { awaited } from '../../core/keep-alive.ts'

/** The default deadline of `drain` and `leave`. */
const LEAVE_TIMEOUT_MS = 30_000
/** The deadline of an expelled node's close. Its keys run elsewhere, and nothing that it asks of other nodes is answered. */
const EXPELLED_CLOSE_TIMEOUT_MS = 2_000
/** How long worker threads get to exit by themselves after their actors have stopped, before they are terminated. */
const THREAD_EXIT_TIMEOUT_MS = 1_000

/** What a real and a simulated process do differently, in the order in which a close calls it. */
export interface ClosingProcess extends Pick<Ending, 'threads' | 'hooksOn' | 'actorsOn' | 'onActorsStopped'> {
  /** Refuses calls from outside. Returns a promise if messages must be delivered before any actor stops. */
  beginClose?(): Promise<void> | undefined
  stopReplacingThreads(): void
  usesStore(): boolean
  /** Asks the other threads to exit, and terminates those that still run after `ms`. */
  endThreads(ms: number): Promise<void>
  /** Closes the links to other nodes, and the store. */
  disconnect(): Promise<void>
  /** Gives up whatever keeps the process alive. */
  release(): Promise<void> | void
}

/** What the shutdown needs of a node's membership. */
export interface ClusterMember {
  readonly isExpelled: boolean
  /** Tells the other nodes to send no more actors. */
  announceLeaving(): void
  /** Delivers the last frames, and tells the other nodes that this one has left. */
  announceLeft(): Promise<void>
}

export class Shutdown {
  /** Undefined unless the process is a node. */
  cluster: ClusterMember | undefined
  /** Set once the process ends for another reason than a call of the program. */
  cause: 'signal' | 'idle' | undefined
  /** True if the shutdown has interrupted a job goroutine, a `ctx.shield` or a workflow step. */
  hasCutWork = false
  readonly #core: HostingThread
  readonly #process: ClosingProcess
  readonly #system: Sends
  readonly #cutOff: CutOff[] = []
  /** Rejects the drains, upgrades and the leave that are under way. */
  readonly #onClose = new Set<() => void>()
  #isLeavingCluster = false
  #handingOver: Promise<Drained> | undefined
  #leaving: Promise<Drained> | undefined
  #closing: Promise<void> | undefined

  constructor(core: HostingThread, process: ClosingProcess, system: Sends) {
    this.#core = core
    this.#process = process
    this.#system = system
  }

  get isClosing(): boolean {
    return this.#closing !== undefined
  }

  async drain(options: CloseOptions = {}): Promise<Drained> {
    checkOptions('drain', options, ['deadline'])
    const { deadline = LEAVE_TIMEOUT_MS } = options
    const { at } = this.#deadlineIn(timeToMove('drain', deadline))
    return await this.#asLeavingNode('drain', () => this.#core.nodeStages!.drain(this.#process, at))
  }

  async leave(options: CloseOptions = {}): Promise<Drained> {
    checkOptions('leave', options, ['deadline', 'drain'])
    checkOptions('leave', { drain: options.drain }, { drain: 'boolean' })
    const { deadline = LEAVE_TIMEOUT_MS } = options
    const isFirm = options.deadline !== undefined || this.cluster === undefined
    const ms = timeToMove('leave', deadline)
    return await (this.#leaving ??= this.#leave(this.#deadlineIn(ms, isFirm), pendingMessagePolicy(options.drain, ms)))
  }
  /** A leave without its close, for a process that must exit on time. Its moves end early, after `moveMs`. */
  handOver(ms: number, moveMs: number): Promise<Drained> {
    return this.#handOver(this.#deadlineIn(ms), this.#deadlineIn(moveMs).at, 'handle')
  }

  close(options: CloseOptions = {}): Promise<void> {
    try {
      checkCloseOptions(options)
    } catch (error) {
      return Promise.reject(error)
    }
    const { deadline = this.cluster?.isExpelled ? EXPELLED_CLOSE_TIMEOUT_MS : undefined } = options
    const messages = pendingMessagePolicy(options.drain, deadline)
    return (this.#closing ??= this.#close(this.#deadlineIn(deadline ?? 0, deadline !== undefined), messages))
  }
  /** Closes the system. The error of an earlier `close` is ignored, because its caller has received it. */
  dispose(options?: CloseOptions): Promise<void> {
    return this.#closing?.catch(() => {}) ?? this.close(options)
  }
  /** Closes an expelled node. The program has made no call that could reject, so an error becomes an event. */
  closeExpelled(): Promise<void> {
    return this.close().catch((error: unknown) => this.#core.emit('unhandledRejection', { thread: 0, error }))
  }

  async #leave(deadline: Deadline, messages: Ending['messages']): Promise<Drained> {
    this.#isLeavingCluster = true
    let drained: Drained = { moved: 0, left: [] }
    try {
      if (this.cluster !== undefined) drained = await this.#handOver(deadline, deadline.at, messages)
    } catch (error) {
      if (!this.isClosing) await (this.#closing = this.#close(deadline, messages))
      throw error
    }
    await (this.#closing ??= this.#close(deadline, messages))
    return drained
  }

  #handOver(deadline: Deadline, movesEnd: number, messages: Ending['messages']): Promise<Drained> {
    return (this.#handingOver ??= this.#asLeavingNode('leave', async cluster => {
      const drained = await this.#core.nodeStages!.leave(
        this.#shutdownPlan(deadline, messages, () => this.isClosing),
        movesEnd,
        this.#core.platform.node?.dataDir === undefined ? undefined : ms => this.#finishCopies(ms),
      )
      await cluster.announceLeft()
      return drained
    }))
  }

  /** Waits while other nodes copy data from this one. Logs and returns why its disk must be kept, if it must. */
  async #finishCopies(ms: number): Promise<string | undefined> {
    const reasons = await Promise.all(dataHosts.values().map(async host => await host.finishCopies?.(this.#system, ms)))
    const text = reasons.filter(reason => reason !== undefined).join('; ')
    if (text === '') return undefined
    this.#core.emit('log', { actor: 'shutdown', level: 'error', text, data: undefined })
    return text
  }

  #asLeavingNode(call: string, work: (cluster: ClusterMember) => Promise<Drained>): Promise<Drained> {
    const { cluster } = this
    if (cluster === undefined)
      return Promise.reject(new InvalidCall(`${call}: this process is not a node of a cluster (createSystem: node)`))
    return this.untilClose(call, () => {
      cluster.announceLeaving()
      return work(cluster)
    })
  }
  /** Rejects as soon as the system closes, because `work` might then never finish. */
  untilClose<T>(call: string, work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const closed = (): void => reject(new SystemClosed(`${call}: the system is closed`))
      if (this.isClosing || this.#core.phase.isClosed) return closed()
      this.#onClose.add(closed)
      void awaited(this.#core, work())
        .finally(() => this.#onClose.delete(closed))
        .then(resolve, reject)
    })
  }

  async #close(deadline: Deadline, messages: Ending['messages']): Promise<void> {
    const core = this.#core
    const process = this.#process
    core.goroutines.spread.spare.placeAll()
    for (const closed of this.#onClose) closed()
    const delivered = process.beginClose?.()
    if (delivered !== undefined) await withTimeout(core, stageTimes(deadline, core.platform.now()).totalMs, delivered)
    process.stopReplacingThreads()
    const ending = this.#shutdownPlan(
      deadline,
      this.cluster?.isExpelled && messages === 'handle' ? 'drop and log' : messages,
      () => false,
    )
    const isMember = this.cluster?.isExpelled === false && this.#handingOver === undefined
    if (isMember && core.nodes.others.length > 0) await core.nodeStages!.beforeActorsStop(ending)
    let incomplete = await stopActors(core, ending)
    if (process.usesStore()) incomplete = await drainStore(core, process.threads(), deadline, incomplete)
    if (isMember && !this.cluster!.isExpelled && core.nodes.others.length > 0)
      await core.nodeStages!.afterActorsStop(process.threads(), deadline)
    rejectAsks(core)
    await core.offloads.close()
    await process.endThreads(THREAD_EXIT_TIMEOUT_MS)
    await process.disconnect()
    core.deadLetters.publish()
    core.phase.advance('close')
    await process.release()
    if (incomplete !== undefined) throw incomplete
  }

  #deadlineIn(ms: number, isFirm = true): Deadline {
    return { at: this.#core.platform.now() + ms, isFirm }
  }
  #shutdownPlan(deadline: Deadline, messages: Ending['messages'], isOvertaken: () => boolean): Ending {
    const { threads, hooksOn, actorsOn, onActorsStopped } = this.#process
    const onWorkCut = (): void => void (this.hasCutWork = true)
    return {
      onWorkCut,
      deadline,
      messages,
      isDirectCloseCall: this.cause === undefined && !this.#isLeavingCluster,
      isIdleExit: this.cause === 'idle',
      // An idle process has no working goroutines to wait for when it exits, only ones that wait for input.
      finishesJobs: messages === 'handle' && this.cause !== 'idle' && !this.#core.closeStages.endsJobs,
      threads,
      hooksOn,
      actorsOn,
      onActorsStopped,
      cutOff: this.#cutOff,
      isOvertaken,
    }
  }
}

const pendingMessagePolicy = (drain = true, deadline?: number): Ending['messages'] =>
  !drain ? 'drop' : deadline === 0 ? 'drop and log' : 'handle'

/** Validates the time for moving actors off a node. A negative one counts as 0, as programs pass their time left. */
function timeToMove(call: string, deadline: number): number {
  const ms = typeof deadline === 'number' ? Math.max(0, deadline) : deadline
  checkTimeout(call, 'deadline', ms)
  return ms
}
