// Runs one transaction over several actors, on its caller's thread: holds them, calls the user's function, and stores
// their commits as one. README.md has the protocol.
//
// Invariants:
// - Actors are taken in key order, and the function runs at most once, with all of them held.
// - Any failure of a call but a refusal ends the transaction, even if the function catches it.
// - Nothing here has to survive a crash: each participant finds the outcome in the store.
import { Ask } from '../../core/actors/ask.ts'
import type { HeldActors } from '../../core/actors/held-actors.ts'
import type { RoutedRef } from '../../core/actors/keyed-ref.ts'
import { fromRefusal, toRefusal } from '../../core/values/declared-refusals.ts'
import { Aborted, ActorFault, Expired, InvalidCall, SystemClosed, type TroupeError } from '../../core/errors.ts'
import { hasWaitedLong } from '../../core/turns/overload/congestion.ts'
import type { Commit } from '../../store/contract.ts'
import type { Order, Report } from './dialogue.ts'
import { isAnswer, NotStored, ranOf } from '../errors.ts'
import { passGate } from '../overload/gated-transaction.ts'
import type { StoreGate } from '../overload/store-gate.ts'
import { HeldActor, type JoinTerms, NO_KEY } from './held-actor.ts'
import type { JointReceipt } from './joint-receipt.ts'
import { PersistentThread } from '../thread.ts'
import type { Outcome } from '../turn.ts'
import { awaited } from '../../core/keep-alive.ts'
import { runAs } from '../../core/actors/running-code.ts'

/** How long a transaction at first waits for a further actor, whose handler may be asking one that is held. */
const DEADLOCK_TIMEOUT_MS = 1_000

type Phase = 'joining' | 'running' | 'preparing' | 'storing'

export interface TransactionPlan extends JoinTerms {
  /** In key order, each once, like `ids`. */
  readonly refs: readonly RoutedRef[]
  /** Set if the transaction has an idempotency key. */
  readonly receipt: JointReceipt | undefined
  readonly signal: AbortSignal | undefined
}

export class Coordinator {
  readonly #plan: TransactionPlan
  readonly #gate: StoreGate
  /** The caller's wait. As an ask of this thread, it ends at the deadline, and when the system closes. */
  readonly #outcome: Ask
  readonly #origin: { held?: HeldActors | undefined } = {}
  readonly #held: HeldActor[] = []
  #phase: Phase = 'joining'
  /** The id of the actor that was last asked to join. */
  #awaited = 'the store'
  #openCalls = 0

  constructor(plan: TransactionPlan) {
    const { core, cell } = plan
    this.#plan = plan
    this.#gate = PersistentThread.of(core).gate
    this.#outcome = new Ask(core, core.systemOf(core.platform.thread), 'transaction', cell?.address, undefined)
  }

  async run(work: () => unknown): Promise<unknown> {
    const { core, until, signal } = this.#plan
    const outcome = this.#outcome
    const ended = awaited(core, outcome.promise()) as Promise<() => unknown>
    outcome.handle()
    core.timers.set(outcome, until)
    // Once the commit has begun, its answer is worth the wait.
    const abort = (): void => {
      if (!this.#isCommitting) outcome.fail(new Aborted('its signal was aborted', { cause: signal!.reason }))
    }
    signal?.addEventListener('abort', abort)
    if (signal?.aborted) abort()
    const performed = this.#perform(work).then(
      result => result && outcome.settle(result),
      (error: TroupeError) => outcome.fail(error),
    )
    try {
      const result = await core.noted(ended, 'a transaction').catch(error => Promise.reject(this.#explain(error)))
      return result()
    } finally {
      signal?.removeEventListener('abort', abort)
      this.#origin.held = undefined
      if (this.#isCommitting) void performed.then(() => this.#release({ kind: 'abort' }))
      else this.#release({ kind: 'abort' })
    }
  }

  /** True once the function has ended. The commit then goes on, even if the caller no longer waits. */
  get #isCommitting(): boolean {
    return this.#phase === 'preparing' || this.#phase === 'storing'
  }

  /** Calls a handler of the actor at this position of the plan. */
  call(at: number, method: string, args: readonly unknown[]): Promise<unknown> {
    const reply: Promise<unknown> = this.#order(at, method, args).catch((error: unknown) => {
      // The transaction's own failure is reported, so this one need not be handled.
      if (this.#outcome.settled && this.#phase === 'running') reply.catch(() => {})
      throw error
    })
    return reply
  }
  async #order(at: number, method: string, args: readonly unknown[]): Promise<unknown> {
    const { core, ids } = this.#plan
    if (this.#phase !== 'running' || this.#outcome.settled)
      throw new InvalidCall(`${ids[at]}: its transaction has ended; await each call inside the function`)
    let report: Report
    this.#openCalls++
    try {
      const copies = core.copyFor(args, core, `${ids[at]}: arguments`) as unknown[]
      report = await this.#held[at]!.order({ kind: 'call', method, args: copies })
    } catch (error) {
      this.#outcome.fail(error as TroupeError)
      throw error
    }
    this.#openCalls--
    if (report.refusal !== undefined) throw fromRefusal(report.refusal)
    this.#plan.receipt?.noteCall(ids[at]!, method)
    return report.value
  }

  /** Resolves with a function that returns or throws what the user's has, unless the gate has refused. Else rejects. */
  async #perform(work: () => unknown): Promise<(() => unknown) | undefined> {
    const { core, ids, receipt, until } = this.#plan
    const startedAt = core.platform.now()
    if (this.#gate.isActive && !(await passGate(this.#gate, this.#plan, this.#outcome))) return undefined
    const hasWaited = hasWaitedLong({ startedAt, until }, core.platform.now())
    this.#gate.joining++
    const earlier = await this.#holdAll(hasWaited).finally(() => this.#gate.joining--)
    if (earlier !== undefined) return earlier
    this.#enter('running')
    this.#origin.held = { core, ids }
    let value: unknown
    try {
      value = await runAs(core.platform, { coordinator: this.#origin }, work)
    } catch (thrown) {
      const error = toRefusal(thrown)
      if (receipt !== undefined && isAnswer(error)) await this.#commit(this.#held.slice(0, 1), { error })
      return () => Promise.reject(thrown)
    }
    if (this.#openCalls > 0) throw new InvalidCall('its function has returned before one of its calls; await each call')
    await this.#commit(this.#held, { value })
    return () => value
  }

  /** Throws if the caller has been told of a failure, so that nothing happens after that. */
  #enter(phase: Phase): void {
    if (this.#outcome.settled) throw new Aborted('the transaction has ended')
    this.#phase = phase
  }

  /** Resolves when all actors are held, or with the outcome of an earlier transaction under this key. */
  async #holdAll(hasWaited: boolean): Promise<(() => unknown) | undefined> {
    const { core, refs } = this.#plan
    const key = this.#plan.receipt?.key ?? NO_KEY
    let timeoutMs = DEADLOCK_TIMEOUT_MS
    while (this.#held.length < refs.length) {
      this.#enter('joining')
      const at = this.#held.length
      const actor = new HeldActor(this.#plan, refs[at]!, at === 0 ? key : NO_KEY, hasWaited)
      this.#held.push(actor)
      this.#awaited = refs[at]!.id
      const startedAt = core.platform.now()
      const { receipt } = await (at === 0 ? actor.joined : actor.joined.finally(this.#yieldIfWanted(timeoutMs)))
      const replay = at === 0 ? this.#plan.receipt?.replayOf(receipt) : undefined
      if (replay !== undefined) return replay
      if (this.#held.length > at) continue
      // The earlier actors have been let go. This one may only be busy, so the next attempt waits longer.
      timeoutMs = 2 * (core.platform.now() - startedAt)
      this.#release({ kind: 'abort' })
    }
    return undefined
  }

  /**
   * Checks every `ms` whether a message waits for an actor that is held already, and then lets them go. Without one
   * there is no deadlock, and the transaction keeps its place. Returns a function that ends the checks.
   */
  #yieldIfWanted(ms: number): () => void {
    const { core } = this.#plan
    let isWaiting = true
    const check = (): void => {
      cancel = core.later(ms, check)
      const earlier = this.#held.slice(0, -1)
      Promise.all(earlier.map(actor => actor.order({ kind: 'probe' }))).then(
        reports =>
          isWaiting && reports.some(({ value }) => value) && this.#release({ kind: 'yield' }, this.#held.length - 1),
        (error: TroupeError) => this.#outcome.fail(error),
      )
    }
    let cancel = core.later(ms, check)
    return () => {
      isWaiting = false
      cancel()
    }
  }

  async #commit(actors: readonly HeldActor[], outcome: Outcome): Promise<void> {
    const { receipt, refs, until } = this.#plan
    const isRefused = 'error' in outcome
    this.#enter('preparing')
    const receipts = receipt?.toStore(outcome)
    const reports = await Promise.all(
      actors.map((actor, at) => actor.order({ kind: 'prepare', receipts: receipts?.[at], isRefused })),
    )
    this.#phase = 'storing'
    const commits = reports.map(({ commit }) => JSON.parse(commit!) as Commit)
    const answer = await this.#gate.send(jointCommit(receipt?.complete(commits) ?? commits), until)
    if (answer.kind === 'committed') return this.#release({ kind: 'stored', epoch: answer.epoch }, actors.length)
    if (answer.kind === 'fenced') throw new NotStored(refs[0]!.id, 'one of its actors has another owner')
    throw new NotStored(refs[0]!.id, answer.reason, ranOf(answer))
  }

  /** Lets the first `count` of the held actors go. */
  #release(order: Order, count = Infinity): void {
    for (const actor of this.#held.splice(0, count)) actor.release(order)
  }

  /** Restates the failure of one message as that of the transaction. */
  #explain(error: TroupeError): TroupeError {
    if (error instanceof ActorFault) return error
    const { ids } = this.#plan
    const hasGivenUp = error instanceof Expired || error instanceof SystemClosed
    const mayBeStored = hasGivenUp ? this.#isCommitting : this.#phase === 'storing'
    const ran = !mayBeStored ? 'no' : error instanceof NotStored ? error.ran : 'unknown'
    const subject = `the transaction on ${ids.slice(0, 3).join(', ')}${ids.length > 3 ? ', …' : ''}`
    if (!(error instanceof Expired)) return Object.assign(error, { ran, message: `${subject}: ${error.message}` })
    const awaited = { joining: this.#awaited, running: 'its function', preparing: 'the store', storing: 'the store' }
    const fate = mayBeStored ? 'it may still be stored' : 'nothing is stored'
    const text = `${subject}: its time ran out while it waited for ${awaited[this.#phase]}; ${fate}`
    return new Expired(text, { ran, cause: error.cause })
  }
}

function jointCommit(commits: readonly Commit[]): Commit {
  const follows = commits.flatMap(commit => commit.follows ?? [])
  const [first, ...others] = commits.map(commit => ({ ...commit, follows: undefined }))
  return { ...first!, others, ...(follows.length > 0 && { follows }) }
}
