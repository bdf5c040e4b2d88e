// Compares queries with a filter and a sort over plain states, through what a seed lets happen to a store: writes,
// deployments, rollbacks, new fields, imports, restores, copies, and another build that runs beside.
//
// Invariants:
// - The model wakes no key, as that would store its migrated state, and so repair its fields.
// - An answer may be incomplete for a while. A complete one must be right, in content, order and count.
import { type AnyBehavior, behavior, type Context, type Keyed, type System } from '@troupe/actors'
import {
  countKeys,
  findKeys,
  type FindOptions,
  forget,
  importActors,
  persistent,
  workflow,
} from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { assert } from 'vitest'
import { z } from 'zod'
import { generator } from '../chaos/chance.ts'

/** More keys than a node compares with their states when it starts. They come first, and no release changes their fields. */
const BALLAST_KEYS = 410
const KEYS = 12
const MAX_INCOMPLETE_ANSWERS = 20

/** A store, and the one process that runs on it. `backup` and `copy` may end that process. */
export interface Site {
  restart(): Promise<System>
  /** Starts a second process on the store. */
  startAnother(): Promise<System>
  /** Resolves with a function that restores the backup. */
  backup(): Promise<() => unknown>
  /** Moves to a copy of the store. `prepare` first runs the program on the empty target. */
  copy?(prepare: () => Promise<void>): Promise<void>
}

interface Order {
  total: number
  tier?: number
  port?: number
}
type Fields = Record<string, number | null | undefined>
type Index = (order: Order) => Fields | undefined

const capped = ({ total }: Order, config: { large: number }): number => Math.min(total, config.large)

const INDEXES: readonly ((large: number, port: number) => Index | undefined)[] = [
  () =>
    ({ total, tier }) => ({ total, tier }),
  () =>
    ({ total, tier }) => ({ tier, ...(total % 2 === 0 && { total }) }),
  large =>
    ({ total, tier }) => ({ total: Math.min(total, large), tier }),
  large =>
    ({ total, tier }) =>
      total < large ? { total, tier } : undefined,
  () => undefined,
  large => {
    const rules = { large, cap: (total: number): number => Math.min(total, rules.large) }
    return ({ total, tier }) => ({ total: rules.cap(total), tier })
  },
  (large, port) => {
    const config = { large, port }
    return order => ({ total: capped(order, config), tier: order.tier })
  },
  (large, port) =>
    ({ total, tier }) => ({ total: Math.min(total, large, port), tier }),
]

const CHOICES = {
  index: [0, 1, 2, 3, 4, 5, 6, 7],
  /** A value of the process, which changes no field. */
  port: [8001, 8002, 8003],
  /** A constant that some indexes read. */
  large: [3, 5, 8],
  /** The default of a new field, and where it comes from. */
  tier: [undefined, 1, 2, 3],
  tierFrom: ['state', 'init', 'schema', 'helper of a schema', 'restore'],
} as const
type Release = { readonly [Name in keyof typeof CHOICES]: (typeof CHOICES)[Name][number] }

function codeOf({ index, large, port, tier, tierFrom }: Release): AnyBehavior {
  const indexOf = INDEXES[index]!(large, port)
  const withTier = (order: { total: number; port?: number }): Order => ({ tier: tier!, ...order })
  const defaults = {
    state: { state: () => withTier({ total: 0, port }) },
    init: { state: (init: number) => ({ total: 0, tier: init, port }) },
    schema: { schema: z.object({ total: z.number(), tier: z.number().default(tier!) }) },
    'helper of a schema': { schema: z.looseObject({ total: z.number() }).transform(order => withTier(order)) },
    restore: { snapshot: (order: Order) => order, restore: (order: Order) => withTier(order) },
  }
  return persistent(
    behavior(import.meta, {
      name: 'order',
      state: (): Order => ({ total: 0, port }),
      ...(tier && (defaults[tierFrom] as object)),
      ...(indexOf && { index: indexOf }),
      handlers: {
        set: (ctx: Context<Order>, total: number) => void (ctx.state = { ...(tier && { tier }), ...ctx.state, total }),
        forget: (ctx: Context<Order>) => forget(ctx),
      },
    }),
  )
}

type Group = { at(key: string): { ask: Record<string, (total?: number) => Promise<void>> } } & Keyed<unknown>

interface Process {
  readonly release: Release
  readonly system: System
  readonly orders: Group
  readonly jobs: Group
}

async function runRelease(system: System, release: Release): Promise<Process> {
  const { large, port, tier } = release
  const job = workflow(import.meta, {
    name: 'job',
    run: async (_ctx, total: number) => total,
    index: total => ({ isLarge: total >= Math.min(large, port) }),
  })
  system.on('log', () => {})
  const orders = await system.spawn(sharded(codeOf(release), { shards: 1, init: tier }))
  return { release, system, orders: orders as never, jobs: (await system.spawn(sharded(job, { shards: 1 }))) as never }
}

const awake = ({ tier }: Release, order: Order): Order => ({ ...(tier && { tier }), ...order })

export class QueryCheck {
  readonly #site: Site
  readonly #random: () => number
  readonly #story: string[] = []
  readonly #releases: Release[] = [{ index: 0, large: 5, port: 8001, tier: undefined, tierFrom: 'state' }]
  #stored = new Map<string, Order>()
  #restore: (() => Promise<void>) | undefined
  /** The input of each run. */
  #runs: readonly number[] = []
  #process!: Process
  #compared = 0

  constructor(site: Site, seed: number) {
    this.#site = site
    this.#random = generator(seed)
  }

  /** Resolves with the number of queries that it has compared. */
  async run(steps: number): Promise<number> {
    await this.#start()
    await this.#import(
      Array.from({ length: BALLAST_KEYS }, (_, at) => `a${at}`),
      0,
    )
    for (let key = 0; key < KEYS; key++) await this.#write(`k${key}`)
    const events: Record<string, () => unknown> = {
      write: () => this.#write(this.#anyKey()),
      forget: () => this.#forget(this.#anyKey()),
      import: () => this.#import([this.#anyKey(), `i${this.#story.length}`], this.#anyTotal()),
      'change the index': () => this.#deploy('index'),
      'change a constant': () => this.#deploy('large'),
      'change a default': () => this.#deploy('tier'),
      'move a default': () => this.#deploy('tierFrom'),
      'overlap with another constant': () => this.#overlap('large'),
      'overlap with another default': () => this.#overlap('tier'),
      'overlap with another port': () => this.#overlap('port'),
      'roll back': () => this.#start(this.#releases.at(-2)),
      'back up or restore': () => this.#restore?.() ?? this.#backUp(),
      copy: () => this.#site.copy?.(() => this.#start()).then(() => this.#start()),
    }
    for (let due: string[] = []; this.#story.length < steps;) {
      if (due.length === 0) due = Object.keys(events)
      const [name] = due.splice(Math.floor(this.#random() * due.length), 1) as [string]
      await events[name]!()
      this.#story.push(`${name}: ${JSON.stringify(this.#release)}`)
      await this.#compare({})
      await this.#compare(this.#pick([{ tier: null }, { total: null }, { tier: 2 }, { total: this.#anyTotal() }]))
    }
    return this.#compared
  }

  get #release(): Release {
    return this.#releases.at(-1)!
  }
  #pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.#random() * list.length)]!
  }
  #anyKey(): string {
    return `k${Math.floor(this.#random() * KEYS)}`
  }
  #anyTotal(): number {
    return 1 + Math.floor(this.#random() * 9)
  }
  #changed(name: keyof Release): Release {
    return { ...this.#release, [name]: this.#pick([...CHOICES[name]].filter(value => value !== this.#release[name])) }
  }

  async #start(release = this.#release): Promise<void> {
    if (release !== this.#release) this.#releases.push(release)
    this.#process = await runRelease(await this.#site.restart(), release)
  }
  #deploy(changed: keyof Release): Promise<void> {
    return this.#start(this.#changed(changed))
  }
  /** Both builds write and query. If their fields differ, only the later one must get complete answers. Either stays. */
  async #overlap(changed: keyof Release): Promise<void> {
    const [older, newer] = [this.#process, await runRelease(await this.#site.startAnother(), this.#changed(changed))]
    for (const writer of [older, newer, older]) {
      await this.#write(this.#anyKey(), writer)
      await this.#compare({}, newer)
      await this.#compare({}, older, changed !== 'port')
    }
    await this.#write(this.#anyKey(), this.#pick([older, newer]))
    await newer.system.close()
    await this.#start(this.#pick([older, newer]).release)
  }
  async #write(key: string, { orders, jobs, release } = this.#process): Promise<void> {
    const total = this.#anyTotal()
    await orders.at(key).ask['set']!(total)
    this.#stored.set(key, awake(release, { ...this.#stored.get(key), total }))
    await jobs.at(`r${this.#runs.length}`).ask['run']!(total)
    this.#runs = [...this.#runs, total]
  }
  async #forget(key: string): Promise<void> {
    await this.#process.orders.at(key).ask['forget']!()
    this.#stored.delete(key)
  }
  async #import(keys: readonly string[], total: number): Promise<void> {
    const state = { total, tier: 9 }
    await importActors(
      this.#process.system,
      codeOf(this.#release),
      keys.map(key => ({ key, state, version: 1, timers: [] })),
    )
    // The other keys are stored or have just been forgotten, and an import leaves both as they are.
    for (const key of keys) if (!key.startsWith('k')) this.#stored.set(key, state)
  }
  async #backUp(): Promise<void> {
    const [restore, stored, runs] = [await this.#site.backup(), new Map(this.#stored), this.#runs]
    this.#restore = async () => {
      await restore()
      this.#stored = stored
      this.#runs = runs
      this.#restore = undefined
      await this.#start()
    }
    await this.#start()
  }

  async #compare(
    where: Record<string, number | null>,
    { release, orders, jobs } = this.#process,
    mayBeIncomplete = false,
  ): Promise<void> {
    const isExcused = async (group: Group): Promise<boolean> =>
      mayBeIncomplete && (await countKeys(group, { partial: true })).incomplete !== undefined
    if (!(await isExcused(jobs))) {
      const { count } = await whenComplete(() => countKeys(jobs, { where: { isLarge: true }, partial: true }))
      assert.equal(count, this.#runs.filter(total => total >= release.large).length, this.#story.join('\n'))
    }
    const index = INDEXES[release.index]!(release.large, release.port)
    if (index === undefined || (await isExcused(orders))) return
    const [orderBy, reverse] = [this.#pick(['total', 'tier']), this.#pick([false, true])]
    const rows = [...this.#stored]
      .flatMap(([key, order]) => [index(awake(release, order))].flatMap(fields => (fields ? [{ key, fields }] : [])))
      .filter(({ fields }) => Object.entries(where).every(([name, value]) => (fields[name] ?? null) === value))
      .toSorted((a, b) => (a.fields[orderBy] ?? -1) - (b.fields[orderBy] ?? -1) || (a.key < b.key ? -1 : 1))
      .map(describeRow)
    const query = { where, orderBy, reverse, limit: Math.ceil((rows.length + 1) / this.#pick([1, 3])) }
    const message = [...this.#story, JSON.stringify(query)].join('\n')
    assert.deepEqual(await this.#findAll(orders, query), reverse ? rows.toReversed() : rows, message)
    assert.equal((await whenComplete(() => countKeys(orders, { where, partial: true }))).count, rows.length, message)
    this.#compared++
  }
  async #findAll(orders: Group, query: FindOptions): Promise<string[]> {
    const { items, next } = await whenComplete(() => findKeys(orders, { ...query, partial: true }))
    return [
      ...items.map(describeRow),
      ...(next === undefined ? [] : await this.#findAll(orders, { ...query, after: next })),
    ]
  }
}

function describeRow({ key, fields }: { key: string; fields: Readonly<Record<string, unknown>> }): string {
  return JSON.stringify([key, fields['total'], fields['tier']])
}

/** Each query of a small index waits for its repair, so this needs no pause. */
async function whenComplete<T extends { incomplete: { why: string } | undefined }>(
  query: () => Promise<T>,
): Promise<T> {
  for (let answers = 1; ; answers++) {
    const answer = await query()
    if (answer.incomplete === undefined) return answer
    if (answers === MAX_INCOMPLETE_ANSWERS) throw new Error(answer.incomplete.why)
  }
}
