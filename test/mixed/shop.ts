// An application that uses all that a store keeps, and a replicated actor with a timer, for a mixed cluster.
//
// Invariants:
// - The last release loads this file too, so it imports only what that release has.
// - Each sale leaves one trace of each kind, so the totals show what was lost or doubled.
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, type Keyed, type Ref, type System } from '@troupe/actors'
import { persistent, remind, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'

export const TELLS_PER_SALE = 2
const TILLS: readonly string[] = ['t0', 't1', 't2', 't3', 't4', 't5']
const PERIOD_MS = 500
const PAUSE_MS = 200
const DEADLINE_MS = 45_000

export const journal = behavior(import.meta, {
  name: 'journal',
  state: () => ({ isSlow: true }),
  handlers: {
    async write(ctx, from: Ref<{ written(line: number): void }>, line: number) {
      if (ctx.state.isSlow) await sleep(PAUSE_MS / 2) // slower than the sales, so that a backlog grows
      from.tell.written(line)
    },
    hurry: ctx => void (ctx.state.isSlow = false),
  },
})

interface Till {
  sales: number
  lines: number
  wrong: string[]
  reminded: number
  shipped: number
  ticks: number[]
  coupon?: string
}

export const till = behavior(import.meta, {
  name: 'till',
  state: (): Till => ({ sales: 0, lines: 0, wrong: [], reminded: 0, shipped: 0, ticks: [], coupon: 'welcome' }),
  started: ctx => remind(ctx, 'tick', { every: PERIOD_MS }),
  handlers: {
    sell(ctx, to: Ref<typeof journal>): number {
      for (let n = 0; n < TELLS_PER_SALE; n++) to.tell.write(ctx.self as never, ctx.state.sales * TELLS_PER_SALE + n)
      remind(ctx, 'followUp', { id: ctx.state.sales, in: 4 * PERIOD_MS })
      return ++ctx.state.sales
    },
    written({ state }, line: number) {
      if (line !== state.lines) state.wrong.push(`line ${line} in place of ${state.lines}`)
      state.lines++
    },
    followUp: ctx => void ctx.state.reminded++,
    tick: (ctx, { times }: { times: readonly number[] }) => void ctx.state.ticks.push(...times),
    ship: ctx => ++ctx.state.shipped,
    redeem: ctx => delete ctx.state.coupon,
    read: ctx => ctx.state,
  },
})

export const order = workflow(import.meta, {
  name: 'order',
  async run(ctx: WorkflowContext<{ paid: string }>, at: Ref<typeof till>) {
    const first = await ctx.step('first parcel', step => at.with(step).ask.ship())
    await ctx.receive('paid')
    return [first, await ctx.step('second parcel', step => at.with(step).ask.ship())]
  },
})

export const meter = behavior(import.meta, {
  name: 'meter',
  state: () => ({ count: 0, ticks: 0 }),
  handlers: {
    start: (ctx): void => void ctx.every(PERIOD_MS, 'tick'),
    tick: ctx => void ctx.state.ticks++,
    add: ctx => ++ctx.state.count,
    ticks: ctx => ctx.state.ticks,
  },
})

export type Sale = readonly [till: string, idempotencyKey: string, reply: number]
export interface Totals {
  readonly sales: number
  readonly reminded: number
  readonly lines: number
  /** The time up to which the recurring reminder of each till has run. */
  readonly tickedUntil: number
  readonly wrong: readonly string[]
}

interface Groups {
  readonly system: System
  readonly journal: Ref<typeof journal>
  readonly tills: Keyed<typeof till>
  readonly orders: Keyed<typeof order>
  readonly meter: Ref<typeof meter>
}

/** Repeats a call whose node was lost, as a client with an idempotency key does. */
async function retried<T>(call: () => Promise<T>): Promise<T> {
  for (const until = Date.now() + DEADLINE_MS; ; await sleep(PAUSE_MS)) {
    try {
      return await call()
    } catch (error) {
      if (Date.now() > until) throw error
    }
  }
}

export class Shop {
  readonly #groups: Groups
  readonly #selling: Promise<Sale[]>
  #isSelling = true

  /** Spawns the groups, and sells until `stopSelling`. */
  static async open(system: System): Promise<Shop> {
    return new Shop({
      system,
      journal: (await system.spawn(sharded(persistent(journal), { shards: 2 }))).at('all'),
      tills: await system.spawn(sharded(persistent(till), { shards: 8 })),
      orders: await system.spawn(sharded(order, { shards: 4 })),
      meter: (await system.spawn(replicated(meter))).with({ deadline: DEADLINE_MS }),
    })
  }
  constructor(groups: Groups) {
    this.#groups = groups
    this.#selling = this.#keepSelling()
  }

  async #keepSelling(): Promise<Sale[]> {
    const sales: Sale[] = []
    while (this.#isSelling) {
      const [at, key] = [TILLS[sales.length % TILLS.length]!, crypto.randomUUID()]
      sales.push([at, key, await this.#sell(at, key)])
      await sleep(PAUSE_MS)
    }
    return sales
  }
  #sell(at: string, idempotencyKey: string): Promise<number> {
    return retried(() => this.#groups.tills.at(at).with({ idempotencyKey }).ask.sell(this.#groups.journal))
  }
  stopSelling(): Promise<Sale[]> {
    this.#isSelling = false
    return this.#selling
  }
  repeat(sales: readonly Sale[]): Promise<Sale[]> {
    return Promise.all(sales.map(async ([at, key]): Promise<Sale> => [at, key, await this.#sell(at, key)]))
  }

  /** Deletes a field of a new till, and starts a workflow that ships from it. */
  async placeOrder(key: string): Promise<void> {
    const { tills, orders } = this.#groups
    await retried(() => tills.at(key).ask.redeem())
    await retried(() => orders.at(key).ask.start(tills.at(key)))
  }
  async payOrder(key: string): Promise<number[]> {
    const run = this.#groups.orders.at(key)
    await retried(() => run.with({ idempotencyKey: key }).ask.signal('paid', key))
    return await retried(() => run.ask.result())
  }
  readTill(key: string): Promise<Till> {
    return retried(() => this.#groups.tills.at(key).ask.read())
  }

  startMeter(): Promise<void> {
    return this.#groups.meter.ask.start()
  }
  meterTicks(): Promise<number> {
    return this.#groups.meter.ask.ticks()
  }
  addToMeter(idempotencyKey: string): Promise<number> {
    return this.#groups.meter.with({ idempotencyKey }).ask.add()
  }

  hurry(): Promise<void> {
    return retried(() => this.#groups.journal.ask.hurry())
  }
  async totals(): Promise<Totals> {
    const tills = await Promise.all(TILLS.map(key => this.readTill(key)))
    const wrong = tills.flatMap(each => each.wrong)
    const offBeat = tills.flatMap(({ ticks }) =>
      ticks.filter((time, at) => at > 0 && time !== ticks[at - 1]! + PERIOD_MS),
    )
    return {
      sales: tills.reduce((sum, { sales }) => sum + sales, 0),
      reminded: tills.reduce((sum, { reminded }) => sum + reminded, 0),
      lines: tills.reduce((sum, { lines }) => sum + lines, 0),
      tickedUntil: Math.min(...tills.map(({ ticks }) => ticks.at(-1) ?? 0)),
      wrong: [...wrong, ...offBeat.map(time => `the tick at ${time} does not follow the previous one`)],
    }
  }
}
