// Sends the tells of a group for one term of its leader, until each has arrived.
//
// A receiver drops a tell whose number is not above the last one that it has had. So a tell that is overtaken, or that
// fails while a later one arrives, would be lost.
//
// Invariants: tells that may be for the same actor share a queue. A queue has one batch under way, and repeats it until
// it has arrived. A replicated receiver gets a batch as one message, so it takes all of it or nothing.
import {
  after,
  type AnyRef,
  type Context,
  MailboxFull,
  NodeLost,
  select,
  SystemClosed,
  ThreadLost,
} from '@troupe/actors'
import { deadLetter, type NumberedTell, targetOf, TELL_BATCH, tellOnce } from '@troupe/actors/hosting'

/** How a tell travels: to an address, to the key of a plain group, or to the log of a replicated actor. */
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
  /** The last batch, while it has not been sent and takes more tells. */
  open: Batch | undefined
  /** Resolves when the last batch has arrived. */
  done: Promise<void>
}

const MAX_BATCH_TELLS = 1_024
const [FIRST_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS] = [50, 5_000]

export class TellSender {
  readonly #from: string
  readonly #ctx: Context
  readonly #signal: AbortSignal
  readonly #log: Context['log']
  readonly #queues = new Map<string, Queue>()
  /** By id: the last tell to each address that is not known to have arrived. */
  readonly #unconfirmed = new Map<string, Addressed>()
  #isStopped = false

  /** `from`: the name by which receivers know the numbers of this group. */
  constructor(from: string, ctx: Context) {
    this.#from = from
    this.#ctx = ctx
    this.#signal = ctx.signal
    this.#log = ctx.log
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
  /** Resolves with true when all tells so far have arrived, and with false if the term has ended first. */
  async arrived(): Promise<boolean> {
    await Promise.all([...this.#queues.values()].map(({ done }) => done))
    await this.#confirm([...this.#unconfirmed.values()])
    return !this.#isStopped
  }
  /** The term is over. The next leader sends what has not arrived. */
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
    for (let delay = FIRST_RETRY_DELAY_MS; !this.#isStopped; delay = Math.min(2 * delay, MAX_RETRY_DELAY_MS)) {
      if (route === 'direct') return tells.forEach(one => this.#sendDirect(one))
      const failed = await this.#attempt(route, tells)
      if (failed.length === 0) return
      tells = failed.map(({ one }) => one)
      const [{ one, error }] = failed as [(typeof failed)[number]]
      if (error instanceof SystemClosed || this.#signal.aborted) return this.stop()
      // the batch may have more bytes than a mailbox takes
      if (error instanceof MailboxFull && tells.length > 1) {
        await this.#deliver({ route, tells: tells.slice(0, tells.length >> 1) })
        return await this.#deliver({ route, tells: tells.slice(tells.length >> 1) })
      }
      if (delay < MAX_RETRY_DELAY_MS && 2 * delay >= MAX_RETRY_DELAY_MS)
        this.#log.warn(`a tell to ${one.to.id} is kept, and sent again until it arrives: ${error.message}`)
      await select({ retry: after(delay) })
      if (this.#signal.aborted) this.stop()
    }
  }
  /** Gives the tells that have to be sent again. */
  async #attempt(route: Route, tells: readonly Addressed[]): Promise<{ one: Addressed; error: Error }[]> {
    if (route === 'replicated') {
      const { to, tell } = tells[0]!
      try {
        await tellOnce(to, this.#from, tell[0], TELL_BATCH, [tells.map(one => one.tell)])
        return []
      } catch (error) {
        return tells.map(one => ({ one, error: error as Error }))
      }
    }
    const results = await Promise.allSettled(tells.map(async one => await this.#tell(one)))
    return results.flatMap((result, at) => {
      if (result.status === 'fulfilled') return []
      const error = result.reason as Error
      const one = tells[at]!
      if (!(error instanceof NodeLost || error instanceof ThreadLost)) return [{ one, error }]
      // the lost actor of that key may have handled it, and the next one cannot know
      const detail = `${one.to.id}: its thread or node is lost; it is not known whether the call was applied`
      if (!this.#signal.aborted) deadLetter(this.#ctx, one.to.id, one.tell[1], 'lost', { detail, ran: 'unknown' })
      return []
    })
  }
  #tell({ to, tell: [number, method, args] }: Addressed): Promise<void> | undefined {
    return tellOnce(to, this.#from, number, method, args)
  }
  #sendDirect(one: Addressed): void {
    void this.#tell(one)
    this.#unconfirmed.set(one.to.id, one)
  }
  /** Where there is room again behind a tell, it has arrived; or its actor has ended, and nothing can. */
  async #confirm(tells: readonly Addressed[]): Promise<void> {
    await Promise.allSettled(tells.map(({ to }) => to.ready()))
    for (const one of tells) if (this.#unconfirmed.get(one.to.id) === one) this.#unconfirmed.delete(one.to.id)
  }
}

export function routeOf(to: AnyRef): Route {
  const { hosts } = targetOf(to)
  if (hosts.length === 0) return 'direct'
  return hosts.includes('way to replicas') || hosts.includes('replicated') ? 'replicated' : 'keyed'
}
/** All refs of a replicated actor have one id. The address of a key's actor (`ctx.sender`) shows only its behavior. */
function queueName(to: AnyRef, route: Route): string {
  return route === 'replicated' ? `actor ${to.id}` : `behavior ${targetOf(to).behavior}`
}
