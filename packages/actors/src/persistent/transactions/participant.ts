// An actor's part in a transaction over several actors: one turn, which runs the handlers that the coordinator names,
// and then hands its commit over. That turn is the lock, so the mailbox is the queue, and a move waits for it.
//
// Invariants:
// - Before the hand-over, any failure takes the turn back.
// - After it, the actor learns that the commit is stored, or it claims its key again. That claim either reads the whole
//   transaction, or makes the store refuse all of it.
import type { Address } from '../../core/actors/address.ts'
import type { Asker } from '../../core/actors/ask.ts'
import type { Chain } from '../../core/actors/chain.ts'
import { type CallKey, readCall } from '../../core/actors/call.ts'
import { JOIN } from '../../core/behaviors/built-in.ts'
import { persistence } from '../../core/behaviors/definition.ts'
import type { Context } from '../../core/context/context.ts'
import { toRefusal } from '../../core/values/declared-refusals.ts'
import { Expired, InvalidCall, NotSendable, relocated, OVERLOAD, type TroupeError } from '../../core/errors.ts'
import type { Turn } from '../../core/turns/turn.ts'
import type { Activation } from '../activation.ts'
import { Dialogue, type Order, type Report } from './dialogue.ts'
import { isRefusalCreatedByThisHandler, NotStored } from '../errors.ts'
import { Origin } from '../origin.ts'
import { receiptName } from '../idempotency/receipts.ts'
import type { Transaction } from '../transaction.ts'
import type { AwaitingCall } from '../turn.ts'

const ABORT: Order = { kind: 'abort' }
/** A transaction may take this much longer than the quicker of the last two, as its commit may wait for a batch. */
const TIME_MARGIN = 1.5
const FIRST_ESTIMATE_MS = 50

/** Handles `~join`. `ids` are those of all the transaction's actors. A reply of undefined tells it to queue again. */
export function takePart(activation: Activation, ctx: Context, key: CallKey, ids: readonly string[]): unknown {
  const { admission, cell, receipts, id } = activation
  const mustYield = admission.yielding > 0
  admission.started()
  if (cell.loaded!.behavior[persistence]!.usersBehavior() === undefined) {
    const text = `${id} is a run of a workflow, which cannot take part; let a handler of another actor tell it`
    return ctx.turn!.asker!.fail(new InvalidCall(text, { actor: id }))
  }
  const receipt = key.keepMs === 0 ? null : receipts.take(receiptName(key, JOIN))
  if (isTooLate(activation, ctx.turn!.asker!)) {
    cell.extra!.congestion!.noteExpiry(ctx.turn!.asker!, activation.core.platform.now())
    activation.core.shedder.count('actor')
    admission.refusedJoins++
    return ctx.turn!.asker!.fail(new Expired(`${id} is too busy to end the transaction in time`, { cause: OVERLOAD }))
  }
  return mustYield ? undefined : new Participant(activation, ctx, ids).run({ receipt })
}

/**
 * While asks keep expiring in the mailbox, a transaction that has less time left than the last two have needed makes room
 * for those behind it. The rule of all queues gains too little time for one that takes several trips to the store.
 *
 * After as many refusals as the lead allows, the next one runs and tests the estimate. Only if it ends too late may more follow.
 */
function isTooLate({ admission, cell, core }: Activation, { until }: Asker): boolean {
  const [now, size] = [core.platform.now(), cell.mailbox?.count ?? 0]
  const maxLead = size === 0 ? 0 : (cell.extra?.congestion?.maxLead(now, size) ?? 0)
  if (maxLead === 0) admission.provenRefusals = 0
  if (admission.refusedJoins >= maxLead + admission.provenRefusals) return false
  return until - now < TIME_MARGIN * Math.min(...(admission.transactionMs ?? [0]))
}

/**
 * A transaction that was cut off after `ms` needed at least that long. Otherwise a key that wakes behind a full queue
 * would never finish one, and never learn which are too late. The estimate at most doubles, as a function may hang.
 */
function noteUnfinished({ admission }: Activation, ms: number): void {
  const latestMs = admission.transactionMs?.[0] ?? 0
  const limitMs = Math.max(2 * latestMs, FIRST_ESTIMATE_MS)
  if (TIME_MARGIN * ms > latestMs) admission.transactionMs = [Math.min(ms, limitMs), latestMs]
}

/** True if a message waits for the actor, in this process or in another one. */
function isWanted(activation: Activation): boolean {
  return (activation.cell.mailbox?.count ?? 0) > 0 || activation.thread.sharing.isWanted(activation)
}

/** It stands in for the asker of its turn, so the core reports a fault or a cut-off turn to the coordinator. */
class Participant implements Asker, AwaitingCall {
  readonly sender: Address | undefined
  readonly chain: Chain | undefined
  readonly startedAt: number
  readonly until: number
  readonly settled = false
  readonly #activation: Activation
  readonly #ctx: Context
  readonly #turn: Turn
  readonly #dialogue: Dialogue<Report, Order>
  readonly #origin: Origin
  #transaction: Transaction | undefined
  #failure: TroupeError | undefined

  constructor(activation: Activation, ctx: Context, ids: readonly string[]) {
    const { core, cell } = activation
    const turn = ctx.turn!
    const asker = turn.asker!
    this.sender = asker.sender
    this.chain = asker.chain
    this.startedAt = asker.startedAt
    this.until = asker.until
    this.#activation = activation
    this.#ctx = ctx
    this.#turn = turn
    this.#origin = new Origin(activation)
    this.#origin.held = { core, ids }
    this.#dialogue = new Dialogue(core, cell, asker.until)
    this.#dialogue.accept(asker.handle())
    turn.from = this
    // The deadline limits the whole turn, and each handler has its own limit.
    turn.method = { ...turn.method, name: JOIN, limit: Infinity }
  }

  async run(joined: Report): Promise<void> {
    const { admission, cell, core } = this.#activation
    this.#activation.awaitingCall = this
    try {
      let order = await this.#nextOrder(joined)
      while (order.kind === 'probe') order = await this.#nextOrder({ value: isWanted(this.#activation) })
      const startedAt = core.platform.now()
      while (order.kind === 'call') order = await this.#nextOrder(await this.#call(order))
      if (order.kind === 'yield') admission.yielding = cell.mailbox?.count ?? 0
      if (order.kind !== 'prepare') return noteUnfinished(this.#activation, core.platform.now() - startedAt)
      await this.#commit(order)
      admission.transactionMs = [core.platform.now() - startedAt, admission.transactionMs?.[0] ?? 0]
    } finally {
      if (core.platform.now() > this.until - 1) admission.provenRefusals += admission.refusedJoins + 1
      admission.refusedJoins = 0
      if (this.#activation.awaitingCall === this) this.#activation.awaitingCall = undefined
      this.#origin.held = undefined
      this.#takeBack()
    }
  }

  failAsker(error: NotStored): void {
    this.fail(this.#activation.core.failures.toTroupeError(error))
  }

  async #nextOrder(report: Report): Promise<Order> {
    if (this.#failure !== undefined) return ABORT
    const order = await this.#dialogue.ask(report).catch((error: TroupeError) => {
      const root = `the reply of ${this.#activation.id}.${this.#turn.method.name}: `
      this.fail(error instanceof NotSendable ? relocated(error, error.path.slice(1), { root }) : error)
    })
    if (this.#failure === undefined) return order!
    this.#dialogue.end(this.#failure)
    return ABORT
  }

  /** Runs a handler, under its own name, caller and time limit. Throws its fault. */
  async #call({ method, args }: Extract<Order, { kind: 'call' }>): Promise<Report> {
    const [activation, turn] = [this.#activation, this.#turn]
    const { core, cell } = activation
    const call = readCall(method, args)
    const handler = activation.handlerNamed(call.handler)
    if (handler === undefined) {
      this.fail(core.failures.unknownMethod(cell.address, call.handler))
      return {}
    }
    turn.method = cell.loaded!.methods[core.platform.methods.intern(method)]!
    turn.argument = args
    activation.data.refuseIfForgetting(call.handler)
    const until = core.platform.now() + (turn.method.limit ?? core.limits.turnLimit)
    core.timers.set(turn, until)
    try {
      const transaction = this.#open()
      const before = turn.method.readonly ? activation.storedState.currentText() : undefined
      const check = (): void => activation.lateChanges?.throwIfTransactionReadChangedState(call.handler, before)
      const run = (): unknown => activation.follow(transaction, () => handler(this.#ctx, ...call.args))
      return { value: await (before === undefined ? run() : Promise.resolve().then(run).finally(check)) }
    } catch (thrown) {
      const error = toRefusal(thrown)
      if (error instanceof NotStored && error.actor === activation.id) this.failAsker(error)
      if (!isRefusalCreatedByThisHandler(error)) throw error
      return { refusal: core.failures.tracedRefusal(error, cell.address, call.handler) }
    } finally {
      core.timers.clear(turn)
      // No timer fires while a handler computes.
      if (core.platform.now() > until) cell.expire(turn)
    }
  }

  async #commit({ receipts = [], isRefused }: Extract<Order, { kind: 'prepare' }>): Promise<void> {
    const activation = this.#activation
    const { commits, transactions } = activation
    this.#dialogue.beginCommit()
    if (isRefused) this.#takeBack()
    const transaction = this.#open()
    while (this.#failure === undefined && !commits.canHandOver) {
      commits.createKey()
      await activation.data.stored().catch((error: TroupeError) => this.fail(error))
    }
    if (this.#failure !== undefined) return
    for (const receipt of receipts) transaction.changes.addReceipt(receipt)
    const commit = JSON.stringify(commits.handOver(() => transactions.commit(transaction)))
    const order = await this.#dialogue.ask({ commit }).catch((error: TroupeError) => this.fail(error))
    if (order?.kind === 'stored') commits.confirmHandOver(order.epoch)
    else activation.lose('the commit of its transaction was not confirmed')
  }

  #open(): Transaction {
    return (this.#transaction ??= this.#activation.transactions.begin(this.#turn, this.#origin))
  }
  /** Does nothing after the hand-over. */
  #takeBack(): void {
    if (this.#transaction !== undefined)
      this.#activation.transactions.abort(this.#transaction, 'its transaction has failed')
    this.#transaction = undefined
  }

  // ── as the asker ──────────────────────────────────────────────────────────────────────────────────────────────

  fail(error: TroupeError): undefined {
    this.#dialogue.end((this.#failure ??= error))
  }
  handle(): never {
    const { id } = this.#activation
    const text = `${id}: ctx.later and ctx.forward do not work in a transaction, which needs the reply before its commit`
    throw new InvalidCall(text, { actor: id })
  }
  retarget(): never {
    this.handle()
  }
  begin(): void {}
  reply(): void {}
}
