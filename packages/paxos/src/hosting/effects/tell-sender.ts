// Sends a group's tells during one term of its leader, and retries each until it is delivered. A receiver drops a tell
// whose number is not above the last one it has seen. So a tell would be lost if a later one overtook it.
//
// Invariants:
// - Tells that may be for the same actor share a queue.
// - A queue has one batch in flight, and repeats it until it is delivered.
// - A replicated receiver gets a batch as one message, so it takes all of the batch or none.
import {
  ActorStopped,
  after,
  type AnyRef,
  type Context,
  MailboxFull,
  NodeLost,
  select,
  SystemClosed,
  ThreadLost,
  type TroupeError,
} from '@troupe/actors'
import { deadLetter, type NumberedTell, TELL_BATCH, tellOnce } from '@troupe/actors/hosting'
import { backoffMs, closing, isPersistent, targetOf } from '@troupe/actors/internal'

/**
 * The kind of a tell's target: a plain actor (`direct`), an actor addressed by key that is not replicated (`keyed`), or
 * a replicated actor.
 */
type Route = 'direct' | 'keyed' | 'replicated'
interface Addressed {
  readonly to: AnyRef
  readonly tell: NumberedTell
}
interface Batch {
  readonly route: Route
  readonly tells: Addressed[]
}
interface Queue {
  /** The last batch of tells in this queue, while it is unsent and can take more tells. */
  open: Batch | undefined
  /** Resolves when the last batch of tells in this queue has been delivered. */
  done: Promise<void>
}

const TRANSIENT_ERRORS = [NodeLost, ThreadLost, MailboxFull, SystemClosed]
const MAX_BATCH_TELLS = 1_024
/** The delay before a failed batch is first resent. */
const FIRST_RETRY_DELAY_MS = 50
/** The delay between retries doubles up to this limit. */
const MAX_RETRY_DELAY_MS = 5_000

export class TellSender {
  readonly #from: string
  readonly #ctx: Context
  readonly #signal: AbortSignal
  readonly #log: Context['log']
  /** SystemClosed alone does not tell, as the receiver's node may send it. */
  readonly #isClosing: () => boolean
  readonly #queues = new Map<string, Queue>()
  /** By target id: the last tell to a plain actor whose delivery is not confirmed yet. */
  readonly #unconfirmed = new Map<string, Addressed>()
  #isStopped = false

  /**
   * `from` is the replicated actor's sender name, under which receivers track sequence numbers to drop duplicate tells.
   */
  constructor(from: string, ctx: Context) {
    this.#from = from
    this.#ctx = ctx
    this.#signal = ctx.signal
    this.#log = ctx.log
    this.#isClosing = closing(ctx)
  }

  send(to: AnyRef, tell: NumberedTell): void {
    const route = routeOf(to)
    const name = queueName(to, route)
    const queue = this.#queues.get(name)
    if (queue === undefined && route === 'direct') return this.#sendDirect({ to, tell })
    const open = queue?.open
    if (open?.route === route && open.tells.length < MAX_BATCH_TELLS) open.tells.push({ to, tell })
    else this.#append(name, { route, tells: [{ to, tell }] })
  }
  /** Resolves with true when all tells so far are delivered, and with false if this replica stops leading first. */
  async arrived(): Promise<boolean> {
    await Promise.all([...this.#queues.values()].map(({ done }) => done))
    await this.#confirm([...this.#unconfirmed.values()])
    return !this.#isStopped
  }
  /** Stops retrying, because the term has ended. The next leader resends the undelivered tells. */
  stop(): void {
    this.#isStopped = true
  }

  #append(name: string, batch: Batch): void {
    const queue = this.#queues.get(name) ?? { open: undefined, done: Promise.resolve() }
    this.#queues.set(name, queue)
    const run = async (previous: Promise<void>): Promise<void> => {
      await previous
      if (batch.route === 'keyed')
        await this.#confirm([...this.#unconfirmed.values()].filter(({ to }) => queueName(to, 'direct') === name))
      if (queue.open === batch) queue.open = undefined
      await this.#deliver(batch)
      if (queue.done === done) this.#queues.delete(name)
    }
    const done = run(queue.done)
    queue.open = batch
    queue.done = done
  }
  async #deliver({ route, tells }: Batch): Promise<void> {
    for (let retries = 0; !this.#isStopped; retries++) {
      if (route === 'direct') return tells.forEach(item => this.#sendDirect(item))
      const failed = await this.#attempt(route, tells)
      if (failed.length === 0) return
      tells = failed.map(({ one: item }) => item)
      const [{ one: item, error }] = failed as [(typeof failed)[number]]
      if ((error instanceof SystemClosed && this.#isClosing()) || this.#signal.aborted) return this.stop()
      // the batch may be too large for the mailbox, so send it in halves
      if (error instanceof MailboxFull && tells.length > 1) {
        await this.#deliver({ route, tells: tells.slice(0, tells.length >> 1) })
        return await this.#deliver({ route, tells: tells.slice(tells.length >> 1) })
      }
      const delay = backoffMs(FIRST_RETRY_DELAY_MS, retries, MAX_RETRY_DELAY_MS)
      if (delay < MAX_RETRY_DELAY_MS && 2 * delay >= MAX_RETRY_DELAY_MS)
        this.#log.warn(`a tell to ${item.to.id} is kept, and sent again until it arrives: ${error.message}`)
      await select({ retry: after(delay) }, { signal: this.#signal }).catch(() => {})
      if (this.#signal.aborted) this.stop()
    }
  }
  /** Sends the tells once, and returns those that must be sent again. */
  async #attempt(route: Route, tells: readonly Addressed[]): Promise<{ one: Addressed; error: Error }[]> {
    if (route === 'replicated') {
      const { to, tell } = tells[0]!
      try {
        await tellOnce(to, this.#from, tell[0], TELL_BATCH, [tells.map(item => item.tell)])
        return []
      } catch (error) {
        return tells.map(item => ({ one: item, error: error as Error }))
      }
    }
    const results = await Promise.allSettled(tells.map(async item => await this.#tell(item)))
    return results.flatMap((result, at) => {
      if (result.status === 'fulfilled') return []
      const error = result.reason as Error
      const item = tells[at]!
      if (isPersistent(item.to)) return this.#mustResendToPersistentActor(item, error) ? [{ one: item, error }] : []
      if (!(error instanceof NodeLost || error instanceof ThreadLost)) return [{ one: item, error }]
      // the target actor was lost and may have handled the tell; its replacement cannot detect a duplicate, so do not
      // resend
      const detail = `${item.to.id}: its thread or node is lost; it is not known whether the call was applied`
      if (!this.#signal.aborted) deadLetter(this.#ctx, item.to.id, item.tell[1], 'lost', { detail, ran: 'unknown' })
      return []
    })
  }
  /** True if a tell to a persistent actor failed transiently. Resending is safe, but would block others if refused. */
  #mustResendToPersistentActor({ to, tell }: Addressed, error: Error): boolean {
    const hasStopped = error instanceof ActorStopped && error.cause === undefined
    if (hasStopped || TRANSIENT_ERRORS.some(kind => error instanceof kind && error.ran !== 'yes')) return true
    const { ran = 'unknown' } = error as Partial<TroupeError>
    if (ran !== 'yes' && !this.#signal.aborted)
      deadLetter(this.#ctx, to.id, tell[1], 'lost', { detail: error.message, ran })
    return false
  }
  #tell({ to, tell: [number, method, args] }: Addressed): Promise<void> | undefined {
    return tellOnce(to, this.#from, number, method, args)
  }
  #sendDirect(item: Addressed): void {
    void this.#tell(item)
    this.#unconfirmed.set(item.to.id, item)
  }
  /**
   * Waits until direct tells are delivered. Once `ready()` settles, the tell has arrived, or its target has stopped.
   */
  async #confirm(tells: readonly Addressed[]): Promise<void> {
    await Promise.allSettled(tells.map(({ to }) => to.ready()))
    for (const item of tells) if (this.#unconfirmed.get(item.to.id) === item) this.#unconfirmed.delete(item.to.id)
  }
}

export function routeOf(to: AnyRef): Route {
  const { hosts, takesBatches } = targetOf(to)
  return hosts.length === 0 ? 'direct' : takesBatches ? 'replicated' : 'keyed'
}
/**
 * Names the queue for a target. All refs of a replicated actor have one id. Other targets share a queue per behavior,
 * as the address of a key's actor (`ctx.sender`) shows only its behavior.
 */
function queueName(to: AnyRef, route: Route): string {
  if (route === 'replicated') return `actor ${to.id}`
  // A name with parentheses reads as a wrapped one until its module is loaded, and its queue must not change then.
  return `behavior ${targetOf(to).behavior.replaceAll(/^.*\(|\)+$/gs, '')}`
}
