// Creates the airports as actors, lets flights depart in batches, and limits how many are in the air. Invariants:
// - At most `MAX_IN_AIR` flights were fed and are not known to have left the mailbox of their origin. Each is at most
//   two messages (itself, and the opening of its route) and two airports to create. A mailbox, and the queue to a
//   thread, hold four times as many, so none overflows.
// - `landed` is the sum of what the airports last reported. Their counts only grow, so the sum is a lower bound of the
//   true number, whatever the order of the answers. When it equals the number of flights fed, all flights have landed,
//   and figures that are requested after that are final. This depends neither on timing nor on order between senders.
// - An answer comes after everything that the mailbox held before the question. So when all airports have answered, all
//   flights fed before the questions have departed.
import {
  after,
  type GoContext,
  type Keyed,
  type Place,
  type Received,
  type Receiver,
  type Ref,
  type Refusal,
  select,
  settled,
} from '@troupe/actors'
import type { LockServer } from '@troupe/lock'
import { airport, retryOnThreadLoss, checkpointedAirport, ANSWER_TIMEOUT_MS } from './airport.ts'
import { type Batch, BATCH_SIZE } from './batch.ts'
import { type Loss, lossError } from './faults/losses.ts'
import type { AllFigures } from './reference.ts'
import { firstPlace, type Placement } from './faults/placement.ts'

/** The limit on flights in the air: a quarter of the messages that an actor's mailbox holds. */
export const MAX_IN_AIR = 16_384
/**
 * With this many flights in mailboxes, the feeder polls the airports' landing counts early, so that the result arrives
 * before it has to wait.
 */
const COUNT_THRESHOLD = MAX_IN_AIR / 2
/**
 * The higher limit on flights in the air for sharded airports: the more flights wait, the more land with one permit. It
 * is affordable because, unlike other airports, these do not copy their waiting flights in requested moves or
 * checkpoints.
 */
export const MAX_IN_AIR_IF_SHARDED = 16 * MAX_IN_AIR
/** The pause between two polls of the airports' landing counts. Without it, polling takes CPU time from the flights. */
const COUNT_PAUSE_MS = 20
/** How long to wait after a failed call for the report of the thread or node loss that may have caused it. */
const LOSS_REPORT_MS = 1_000

export class Traffic {
  readonly #ctx: GoContext
  readonly #losses: Receiver<Loss>
  readonly #placement: Placement
  readonly #locks: Ref<LockServer>
  readonly #behavior: typeof airport
  readonly #sharded: Keyed<typeof airport> | undefined
  readonly #codes: string[] = []
  /** The airports' refs, by airport number. */
  readonly airports: Ref<typeof airport>[] = []
  /** Whether a departure airport has been sent the ref of a destination airport, by the numbers of the two. */
  readonly #routes: boolean[][] = []
  #fed = 0
  #landed = 0
  /** The number of flights fed before the last completed poll of the airports began. All of these have departed. */
  #departed = 0
  /** The number of fed flights that were lost with a thread. */
  #lost = 0
  #lastOrigin = 0
  /** The number of airports that have answered at least once. */
  #started = 0
  /** Resolves when the departure airport of the previous batch's last flight has room for more messages. */
  #backpressure: Promise<void> | undefined
  #counting: Promise<void> | undefined

  /**
   * If `kept`, the airports have checkpoints, and survive the loss of a thread. If `sharded` is given, the airports are
   * that group's actors, and `placement` does not apply.
   */
  constructor(
    ctx: GoContext,
    losses: Receiver<Loss>,
    placement: Placement,
    locks: Ref<LockServer>,
    kept = false,
    sharded?: Keyed<typeof airport>,
  ) {
    this.#ctx = ctx
    this.#losses = losses
    this.#placement = placement
    this.#locks = locks
    this.#behavior = kept ? checkpointedAirport : airport
    this.#sharded = sharded
  }

  get fed(): number {
    return this.#fed
  }
  get landed(): number {
    return this.#landed
  }
  get #inAir(): number {
    return this.#fed - this.#landed - this.#lost
  }
  /** An upper bound of the flights that are still unhandled messages to their departure airports. */
  get #inMailboxes(): number {
    return Math.min(this.#inAir, this.#fed - this.#departed)
  }
  /** Returns the codes of the airports that started on a thread. */
  on(thread: number): string[] {
    return this.#codes.filter((_, number) => this.#firstPlace(number).thread === thread)
  }

  /** Creates airports synchronously, numbered in this order. Rejects with a refusal if their thread or node is lost. */
  async build(codes: readonly string[]): Promise<void> {
    const isFirst = this.airports.length === 0
    try {
      this.#spawn(codes)
    } catch (error) {
      await this.#unlessLost(Promise.reject(error))
    }
    // Wait for a first reply: until this thread has the shard table, and while a backlog lasts, messages take a detour
    // through the shard proxy.
    if (isFirst && this.#sharded !== undefined && codes.length > 0)
      await this.#unlessLost(this.airports[0]!.ask.landed())
  }
  #spawn(codes: readonly string[]): void {
    for (const code of codes) {
      const on = this.#firstPlace(this.airports.length)
      const ref = this.#sharded?.at(code) ?? this.#ctx.spawn(this.#behavior, this.#locks, { on })
      this.airports.push(ref.with({ deadline: ANSWER_TIMEOUT_MS }))
      this.#codes.push(code)
      this.#routes.push([])
    }
  }

  #firstPlace(number: number): Place {
    return this.#placement.all[firstPlace(number, this.#placement)]!
  }

  /** Resolves when all airports are known to have started. Only a started actor is revived when its thread is lost. */
  async begun(): Promise<void> {
    const { length } = this.airports
    const others = this.airports.slice(this.#started)
    // ask twice: the notice that an airport has started may follow its first answer, but precedes its second
    const twice = async (each: Ref<typeof airport>): Promise<number> =>
      (await each.ask.landed()) + (await each.ask.landed())
    await this.#unlessLost(Promise.all(others.map(twice)))
    this.#started = length
  }

  /** Resolves when a batch of flights may depart. Rejects with a refusal when flights are lost. */
  async room(): Promise<void> {
    // Waits on the previous batch's backpressure, so that the airports have work while this batch is in transit.
    if (this.#backpressure !== undefined) await this.#unlessLost(this.#backpressure)
    this.#backpressure = this.airports[this.#lastOrigin]?.ready()
    this.#backpressure?.catch(ignored)
    if (this.#inMailboxes >= COUNT_THRESHOLD) this.#counting ??= this.#count()
    while (this.#inMailboxes > MAX_IN_AIR - BATCH_SIZE) await this.#unlessLost((this.#counting ??= this.#count()))
    await this.#atMostInAir((this.#sharded === undefined ? MAX_IN_AIR : MAX_IN_AIR_IF_SHARDED) - BATCH_SIZE)
  }

  depart({ origins, destinations, hours, delays }: Batch): void {
    const { length } = origins
    for (let at = 0; at < length; at++) {
      const from = origins[at]!
      const to = destinations[at]!
      const origin = this.airports[from]!
      const routes = this.#routes[from]!
      if (!routes[to]) {
        routes[to] = true
        origin.tell.open(to, this.airports[to]!)
      }
      origin.tell.depart(to, hours[at]!, delays[at]!)
    }
    if (length > 0) this.#lastOrigin = origins[length - 1]!
    this.#fed += length
  }

  /** Resolves when every flight fed has landed. Rejects with a refusal when flights are lost. */
  allLanded(): Promise<void> {
    return this.#atMostInAir(0)
  }

  /**
   * Recovers from the loss of a thread. Resolves when all surviving flights have landed, and counts the rest as lost.
   */
  async recovered(): Promise<void> {
    await Promise.allSettled([this.#counting])
    this.#backpressure = this.#counting = undefined
    // the messages that gave airports the refs of their destinations may be lost too, so send them again
    for (const routes of this.#routes) routes.length = 0
    await this.#unlessLost(this.#cleared())
    this.#lost = this.#fed - this.#landed
  }
  async #cleared(): Promise<void> {
    // waits until every surviving flight has departed and landed
    await this.#ofAll(each => each.ask.cleared())
    await this.#count()
  }
  #ofAll<T>(ask: (each: Ref<typeof airport>) => Promise<T>): Promise<T[]> {
    return Promise.all(this.airports.map(each => retryOnThreadLoss(() => ask(each))))
  }

  async figures(): Promise<AllFigures> {
    const all = await Promise.all(this.airports.map(each => each.ask.figures()))
    return new Map(
      this.#codes.map((code, number) => [code, all[number]!] as const).sort(([a], [b]) => (a < b ? -1 : 1)),
    )
  }

  /**
   * Awaits `work`, and throws if the loss of a thread, node or flight is reported. If `work` fails, waits briefly for
   * such a report, which may arrive later.
   */
  async #unlessLost(work: Promise<unknown>): Promise<void> {
    const loss = this.#losses.receiving()
    const outcome = await select({ done: settled(work), loss })
    if (outcome.case === 'loss') throw this.#refusal(outcome)
    if (outcome.status === 'fulfilled') return
    const reason = await select({ loss, late: after(LOSS_REPORT_MS) })
    throw reason.case === 'loss' ? this.#refusal(reason) : outcome.reason
  }

  #refusal({ value }: Received<Loss>): Refusal {
    const { text, actor, cause } = value! // `value` is set, since the channel is never closed
    const number = this.airports.findIndex(({ id }) => id === actor)
    return lossError({ text: number < 0 ? text : text.replace(actor!, this.#codes[number]!), cause })
  }

  async #atMostInAir(max: number): Promise<void> {
    let landed = this.#landed
    let since = this.#ctx.now()
    for (let counts = 0; this.#inAir > max; counts++) {
      if (counts > 0) await select({ pause: after(COUNT_PAUSE_MS) })
      await this.#unlessLost((this.#counting ??= this.#count()))
      if (this.#landed > landed) {
        landed = this.#landed
        since = this.#ctx.now()
      } else if (this.#ctx.now() - since > ANSWER_TIMEOUT_MS) {
        throw lossError({
          text: `${this.#inAir} flights are in the air, and none has landed for ${ANSWER_TIMEOUT_MS / 1_000} s`,
        })
      }
    }
  }

  #count(): Promise<void> {
    const fed = this.#fed
    const counted = Promise.all(this.airports.map(each => each.ask.landed())).then(all => {
      this.#departed = fed
      this.#landed = all.reduce((sum, landed) => sum + landed, 0)
      this.#started = all.length
      this.#counting = undefined
    })
    counted.catch(ignored)
    return counted
  }
}

/**
 * Suppresses unhandled rejections of promises that are stored and awaited later. The later await still gets the error.
 */
const ignored = (): void => {}
