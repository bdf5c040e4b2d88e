// `pnpm chaos persistent`: transfers, transactions, reminders and runs of a workflow on three processes with one
// store, while nodes, connections and the database fail (faults.ts).
//
// What must hold: nothing is lost, doubled or reordered (verdict.ts), and every call is answered in the end. The run
// ends with a kill of all nodes. The next ones must finish the stored tells, reminders and runs without being asked.
import { EventEmitter, once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { count, valuesOf } from '../../persistent/databases.ts'
import { add, generator } from '../chance.ts'
import type { Options, Outcome } from '../main.ts'
import { type News, Processes } from '../processes.ts'
import { Clients } from './clients.ts'
import { FAULTS, type Stage } from './faults.ts'
import type { Role } from './process.ts'
import { type ChaosStore, startStore } from './store.ts'
import { type AccountState, type Books, type Effect, type Entry, TICK_MS, violationsOf } from './verdict.ts'

const NODES = ['a', 'b', 'c']
const CALM_MS = 700
/** For the nodes to be back after a fault, and for all work to end after the last one. */
const RECOVERY_TIMEOUT_MS = 45_000

export async function persistent(options: Options): Promise<Outcome> {
  const run = new Run(options, await startStore(options.store, NODES, options.without))
  try {
    await run.start()
    await run.chaos()
    return await run.outcome()
  } finally {
    await run.close()
  }
}

class Run implements Stage {
  readonly nodes = NODES
  readonly store: ChaosStore
  readonly processes: Processes
  readonly #options: Options
  readonly #random: () => number
  readonly clients: Clients
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-chaos-persistent-'))
  readonly #effects = join(this.#folder, 'effects.jsonl')
  /** Emits the name of a node whose process has ended. */
  readonly #ends = new EventEmitter()
  /** Emits 'split' when a node is between two commits that should be one. */
  readonly #gaps = new EventEmitter()
  readonly #ready = new Set<string>()
  readonly #faults: Record<string, number> = {}
  readonly #violations: string[] = []

  constructor(options: Options, store: ChaosStore) {
    this.#options = options
    this.store = store
    this.#random = generator(options.seed)
    const role = (node: string): Role => ({
      store: store.descriptionFor(node),
      effects: this.#effects,
      splitsCommits: options.without === 'atomicity',
    })
    this.processes = new Processes('persistent/process.ts', role, (node, news) => this.#receive(node, news))
    this.processes.flags.push(...store.flags)
    // the clients draw in an order that depends on timing, so they must not change the plan of faults
    const random = generator(options.seed + 1)
    this.clients = new Clients(random, request => this.processes.order(NODES[Math.floor(random() * 3)]!, request))
  }

  below(end: number): number {
    return Math.floor(this.#random() * end)
  }
  async ended(node: string): Promise<void> {
    await once(this.#ends, node)
  }
  async allReady(when: string): Promise<void> {
    await this.#until(`${when}, a node is not back`, () => this.#ready.size === NODES.length)
  }
  async answered(ms: number): Promise<void> {
    await within(ms, this.clients.answered())
  }

  async start(): Promise<void> {
    writeFileSync(this.#effects, '')
    await Promise.all(NODES.map(node => this.processes.start(node, NODES))) // all three find the store empty
    await this.store.instrument()
    // The fence of nodes would hide a fault in that of epochs, so odd seeds do without it.
    if (this.#options.seed % 2 === 1 || this.#options.without === 'fence') await this.store.ignoreExpulsions()
    this.clients.start(this.#options.clients ?? 12)
  }

  /** Rounds of all faults, each in a new order. */
  async chaos(): Promise<void> {
    const { only, seconds, signal } = this.#options
    const deadline = performance.now() + seconds * 1_000
    for (let done = 0, left: string[] = []; done < only.length || performance.now() < deadline; done++) {
      if (signal.aborted || this.#violations.length > 0) return
      if (left.length === 0) left = [...only]
      const [name] = left.splice(this.below(left.length), 1) as [string]
      await sleep(CALM_MS)
      if (this.#options.without === 'atomicity') await within(RECOVERY_TIMEOUT_MS, once(this.#gaps, 'split'))
      await FAULTS[name]!.run(this, NODES[this.below(NODES.length)]!)
      add(this.#faults, name)
      await this.allReady(`after '${name}'`)
      if (!(await within(RECOVERY_TIMEOUT_MS, this.clients.answered())))
        this.#violations.push(`stuck: after '${name}', a call is not answered`)
    }
  }

  async outcome(): Promise<Outcome> {
    if (!(await within(RECOVERY_TIMEOUT_MS, this.clients.finish()))) this.#violations.push('stuck: a last call')
    await FAULTS['blackout']!.run(this, '')
    const killedAt = Date.now()
    await this.#until('stored work is not done', async () => this.#ready.size === NODES.length && (await this.#isIdle(killedAt))) // prettier-ignore
    const restMs = Date.now() - killedAt
    this.processes.end()
    const { history, errors, violations } = this.clients
    const books = await this.#books(killedAt)
    const { store, without } = this.#options
    return {
      counts: {
        faults: this.#faults,
        processes: this.processes.counts,
        transfers: history.transfers.length,
        ...this.clients.counts,
        runs: history.runs.size,
        'steps done again': books.effects.length - new Set(books.effects.map(({ key }) => key)).size,
        ticks: [...books.ticks.values()].flat().length,
        'failed calls': errors,
        ...(await this.store.counts()),
        'ms to finish unasked': restMs,
      },
      notes: [`store: ${store}${without === undefined ? '' : `, without its ${without}, so the run must fail`}`],
      violations: [...violationsOf(history, books), ...violations, ...this.#violations, ...this.processes.faults],
    }
  }

  async close(): Promise<void> {
    this.clients.abort()
    this.processes.end()
    await this.store.close()
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
  }

  #receive(node: string, news: News | 'ended'): void {
    if (news === 'ready') this.#ready.add(node)
    else if (news === 'split') this.#gaps.emit('split')
    else if (news === 'ended') {
      this.#ready.delete(node)
      this.#ends.emit(node)
    } else if (typeof news === 'object' && 'response' in news) this.clients.receive(news.response)
  }

  async #until(otherwise: string, test: () => boolean | Promise<boolean>): Promise<void> {
    for (const deadline = performance.now() + RECOVERY_TIMEOUT_MS; !(await test()); await sleep(100)) {
      if (performance.now() > deadline) return void this.#violations.push(`stuck: ${otherwise}`)
    }
  }

  /** Whether all runs have ended, no message waits for an account, and all clocks have ticked after `time`. */
  async #isIdle(time: number): Promise<boolean> {
    const open = [
      `actor where grp = 'order' and status not in ('done', 'failed')`,
      `message where grp = 'account' or (grp = 'clock' and due <= ${time + TICK_MS})`,
    ]
    for (const from of open) if ((await count(this.store.database, from)) > 0) return false
    return true
  }

  async #books(tickedAfter: number): Promise<Books> {
    const { database } = this.store
    const rowsOf = async <T>(group: string): Promise<Map<string, T[]>> => {
      const rows = await valuesOf<T>(database, 'value', `entry where grp = '${group}' order by key, name`)
      return new Map(Array.from(Map.groupBy(rows, ([key]) => key), ([key, some]) => [key, some.map(([, value]) => value)])) // prettier-ignore
    }
    const ledgers = await rowsOf<Entry>('account')
    const states = await valuesOf<AccountState>(database, 'state', `actor where grp = 'account' and state is not null`)
    const runs = await database.query<{ key: string; status: string }>(
      `select key, status from actor where grp = 'order'`,
    )
    const effects = readFileSync(this.#effects, 'utf8').split('\n').slice(0, -1)
    return {
      accounts: new Map(states.map(([key, state]) => [key, { state, ledger: ledgers.get(key) ?? [] }])),
      ticks: await rowsOf<number>('clock'),
      tickedAfter,
      runs: new Map(runs.map(({ key, status }) => [key, status])),
      effects: effects.map(line => JSON.parse(line) as Effect),
    }
  }
}

/** Whether the promise resolves within so many ms. */
function within(ms: number, promise: Promise<unknown>): Promise<boolean> {
  return Promise.race([promise.then(() => true), sleep(ms, false, { ref: false })])
}
