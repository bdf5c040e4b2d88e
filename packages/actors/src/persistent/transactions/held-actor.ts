// One participant of a transaction, as its coordinator sees it.
//
// Invariants:
// - Orders leave one at a time, as they were given. After one has failed, so do all later ones.
// - The release follows all orders, also if the actor joins only after the transaction has given up.
// - A join that has failed for a loss may still reach the actor, which is then let go at once.
import type { CallKey } from '../../core/actors/call.ts'
import type { RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { LiveActor } from '../../core/actors/live-actor.ts'
import { JOIN } from '../../core/behaviors/built-in.ts'
import { Expired, isLoss } from '../../core/errors.ts'
import { isOverload } from '../../core/turns/overload/shedder.ts'
import { Dialogue, type Message, type Order, type Report } from './dialogue.ts'
import type { StoringThread } from '../thread.ts'

/** The pause before a key whose thread or node was lost is asked again, as for an idempotent ask. */
const RETRY_DELAY_MS = 20
export const NO_KEY: CallKey = { key: '', age: undefined, keepMs: 0 }

/** What all participants of a transaction have in common. */
export interface JoinTerms {
  readonly core: StoringThread
  /** The actor that runs the transaction. */
  readonly cell: LiveActor | undefined
  /** The deadline, by `platform.now()`. */
  readonly until: number
  readonly ids: readonly string[]
}

export class HeldActor {
  /** Resolves when the actor is held. */
  readonly joined: Promise<Report>
  readonly #dialogue: Dialogue<Order, Report>
  #last: Promise<Report>

  /** `hasWaited`: the transaction has waited long at the store's gate of this thread. */
  constructor(terms: JoinTerms, ref: RoutedRef, key: CallKey, hasWaited = false) {
    this.#dialogue = new Dialogue(terms.core, terms.cell, terms.until)
    const args = hasWaited ? [terms.ids, true] : [terms.ids]
    this.#last = this.joined = this.#join(terms, ref, key, args)
  }

  order(order: Order): Promise<Report> {
    if (order.kind === 'prepare') this.#dialogue.beginCommit()
    return (this.#last = this.#last.then(() => this.#dialogue.ask(order)))
  }

  release(order: Order): void {
    const end = (): void => this.#dialogue.end(order)
    this.#last.then(end, end)
  }

  async #join({ core, cell, until }: JoinTerms, ref: RoutedRef, key: CallKey, args: unknown[]): Promise<Report> {
    const onLateReply = (message: unknown): void => {
      if (message === undefined) return
      const abandoned = new Dialogue<Order, Report>(core, cell, until)
      abandoned.receive(message as Message<Report>)
      abandoned.end({ kind: 'abort' })
    }
    for (let isRetry = false; ;) {
      const { losses } = core.peers
      try {
        const limits = { deadline: until - core.platform.now(), lasting: true, onLateReply, '~listensAfterLoss': true }
        const message = await ref.bound(cell, limits).askCall({ handler: JOIN, args, key })
        if (message !== undefined) return this.#dialogue.receive(message as Message<Report>)
      } catch (error) {
        if (!isLoss(error) || (isRetry && !core.failures.isOfEarlierLoss(error, losses))) throw error
        isRetry = true
        await core.sleep(RETRY_DELAY_MS)
      }
    }
  }
}

/** Resolves when an actor has stored the turns of all messages that have reached it. Rejects if it does not answer. */
export async function awaitEarlierTurns(core: StoringThread, ref: RoutedRef): Promise<void> {
  const until = core.platform.now() + core.limits.askDeadline
  const actor = new HeldActor({ core, cell: undefined, until, ids: [ref.id] }, ref, NO_KEY)
  actor.release({ kind: 'abort' })
  // Any other failure is the answer of an actor that cannot take part, or cannot run at all.
  await actor.joined.catch((error: unknown) => {
    if (error instanceof Expired || isLoss(error) || isOverload(error)) throw error
  })
}
