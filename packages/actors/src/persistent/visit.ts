// Serves the calls to a workflow's run while its step runs in another process, which therefore keeps the key.
//
// Invariants:
// - A visit stores nothing under the key. A handler that only reads runs on a state that was read after its call came.
// - Any other call is a stored tell with an idempotency key. The owner runs it once, and its receipt is the reply.
import type { CallKey } from '../core/actors/call.ts'
import { DeferredReply } from '../core/actors/deferred-reply.ts'
import { ONCE } from '../core/behaviors/built-in.ts'
import type { Handler } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import type { JsonText, StoredTell } from '../store/contract.ts'
import type { Activation } from './activation.ts'
import { NotStored } from './errors.ts'
import { bodyOf } from './messages/message-body.ts'
import { decodeReceipt, receiptName, type Replay, replayOf } from './idempotency/receipts.ts'
import { runTurn } from './turn.ts'

/** What a behavior that keeps its keys awake says about visits. */
export interface VisitRules {
  /** True if a key that is stored with this status can be visited. */
  allows(status: string | null): boolean
  /** The handlers that change nothing then, though they are not `readonly`. */
  readonly readers: ReadonlySet<string>
  /** Throws for a call whose handler would fault. As a stored tell, it would be tried for ever. */
  check(handler: string, args: readonly unknown[]): void
}

/** A visit polls the store, so it ends as soon as a check at this interval finds it idle. */
const IDLE_CHECK_MS = 2_000
const RECEIPT_POLL_MS = 100
/** A tell needs a commit, and a commit needs a key. Each takes a new one in this group, which expires as it has no state. */
const SENDER_GROUP = 'troupe'

export class Visit {
  readonly #activation: Activation
  readonly #rules: VisitRules
  /** The state that subscribers were last notified of. */
  #announced: JsonText | undefined = undefined

  constructor(activation: Activation, rules: VisitRules) {
    this.#activation = activation
    this.#rules = rules
    void this.#endWhenIdle()
  }

  async #endWhenIdle(): Promise<void> {
    const activation = this.#activation
    while (!activation.isEnded) await activation.core.sleep(IDLE_CHECK_MS).then(() => activation.data.passivate())
  }

  /** Runs a call in the turn of `ctx`. */
  run(ctx: Context, name: string, args: readonly unknown[], key?: CallKey): Promise<unknown> {
    const activation = this.#activation
    this.#rules.check(name, args)
    const isReader = activation.behavior.options?.[name]?.readonly === true || this.#rules.readers.has(name)
    return runTurn(activation, ctx, (isReader ? read : relay) as Handler, [
      activation,
      name,
      args,
      key,
    ]) as Promise<unknown>
  }

  /** Notifies the key's subscribers if its state has changed. */
  poll(): void {
    const { cell, thread, group, key } = this.#activation
    const { feed } = cell.extra!
    if (feed?.hasListeners !== true) return
    thread.store.peek({ group, key }).then(
      stored => {
        if (stored?.state !== this.#announced) feed.onChangedElsewhere(false)
        this.#announced = stored?.state
      },
      () => {}, // The next poll tries again.
    )
  }
}

async function read(ctx: Context, activation: Activation, name: string, args: readonly unknown[]): Promise<unknown> {
  const {
    thread: { store },
    group,
    key,
    storedState,
  } = activation
  const stored = await store.retrying(
    () => store.peek({ group, key }),
    () => !ctx.isEnded,
  )
  if (ctx.isEnded) return undefined // The cell's state belongs to the next activation.
  storedState.show(stored)
  return await activation.handlerNamed(name)!(ctx, ...args)
}

/** The turn lasts until the tell is stored, so that calls keep their order. The reply follows when the owner has run it. */
async function relay(
  ctx: Context,
  activation: Activation,
  method: string,
  args: readonly unknown[],
  given?: CallKey,
): Promise<unknown> {
  const { core, thread, group, key, id } = activation
  const { asker } = ctx.turn!
  const sender = core.platform.store!.uniqueId()
  const call = given ?? { key: sender, age: undefined }
  const body = bodyOf(ONCE, [call, method, ...args])
  const tell: StoredTell = { group, key, body: activation.data.encode(body, `the call to ${id}`) }
  const earlier = given && (await readReplay(activation, method, given))
  if (earlier !== undefined) return earlier(ctx.log)
  const answer = await thread.store.send({ kind: 'commit', group: SENDER_GROUP, key: sender, epoch: 0, tells: [tell] })
  if (answer.kind === 'failed') throw new NotStored(id, answer.reason, 'unknown')
  if (asker === undefined) return undefined
  // The reply has no owner, so that it outlives the visit.
  const handle = asker.handle()
  const reply = new DeferredReply(core, handle.thread, handle.number, undefined)
  const poll = async (): Promise<void> => {
    while (core.platform.now() < asker.until) {
      await core.sleep(RECEIPT_POLL_MS)
      const replay = await readReplay(activation, method, call)
      if (replay !== undefined) return reply.resolve(replay())
      thread.wake([tell]) // The owner may have let the key go meanwhile.
    }
  }
  poll().catch((error: Error) => reply.reject(error))
  return reply
}

/** Reads the receipt of a call. Resolves with undefined if the call is yet to run. */
async function readReplay(activation: Activation, method: string, call: CallKey): Promise<Replay | undefined> {
  const { thread, group, key, id, behavior } = activation
  const text = await thread.read({ kind: 'receipt', group, key, name: receiptName(call, method) }, id, 'unknown')
  return replayOf(call, decodeReceipt(text, thread.detachedRefs), behavior.options?.[method]?.idempotent)
}
