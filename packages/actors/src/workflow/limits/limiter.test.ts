import { expect, test } from 'vitest'
import {
  type Acquire,
  type LimiterRequest,
  type LimiterState,
  type LimitSettings,
  newLimiter,
  type Waiter,
} from './limiter-protocol.ts'
import { holderRows, type QueueEntry } from './limiter-queue.ts'
import { Limiter, type LimiterDeps } from './limiter.ts'
import { PAGE_ROWS, type ReadRows } from './row-window.ts'

const waiter = (ticket: string): Waiter => ({ group: 'g', key: 'k', ticket })

/** A limiter whose rows are in a Map, and whose reads are answered only by `settle`. */
class Bench implements LimiterDeps {
  readonly state: LimiterState
  readonly rows = new Map<string, QueueEntry>()
  readonly settings: LimitSettings
  readonly #sent: string[] = []
  readonly #reads: (() => void)[] = []
  deployedAt = 0
  now = 0
  limiter: Limiter

  constructor(settings: LimitSettings, state: Partial<LimiterState> = {}) {
    this.settings = settings
    this.state = { ...newLimiter(0), settings, ...state }
    this.limiter = new Limiter(this, [])
  }

  readonly grant = ({ ticket }: Waiter): void => void this.#sent.push(`grant ${ticket}`)
  readonly offer = ({ ticket }: Waiter): void => void this.#sent.push(ticket)
  readonly check = ({ ticket }: Waiter): void => void this.#sent.push(`check ${ticket}`)
  readonly review = ({ ticket }: Waiter): void => void this.#sent.push(`review ${ticket}`)
  setRow(name: string, entry: QueueEntry | null): void {
    if (entry === null) this.rows.delete(name)
    else this.rows.set(name, entry)
  }
  readerOf(prefix: string): ReadRows<QueueEntry> {
    return (after, limit, done) => {
      const page = this.range(after, `${prefix}~`).slice(0, limit)
      this.#reads.push(() => done(page))
    }
  }
  readRow(name: string, done: (entry: QueueEntry | null) => void): void {
    const entry = this.rows.get(name) ?? null
    this.#reads.push(() => done(entry))
  }

  range(after: string, before: string): [string, QueueEntry][] {
    return [...this.rows].filter(([name]) => name > after && name < before).toSorted(([a], [b]) => (a < b ? -1 : 1))
  }
  reload(): void {
    const { after, before } = holderRows(this.state)
    this.#reads.length = 0
    this.limiter = new Limiter(
      this,
      this.range(after, before).map(([, holder]) => holder),
    )
  }
  /** Returns what has been sent since the last call. */
  advance(now = this.now): string[] {
    this.limiter.advance((this.now = now))
    return this.#sent.splice(0)
  }
  settle(): string[] {
    const sent = this.advance()
    for (const answer of this.#reads) {
      answer()
      sent.push(...this.advance())
    }
    this.#reads.length = 0
    return sent
  }
  send(request: LimiterRequest): string[] {
    this.limiter.apply(request, this.now)
    return this.advance()
  }
  acquire(tickets: string, more: Partial<Acquire> = {}): string[] {
    const request = { kind: 'acquire', settings: this.settings, isFirst: false, ...more } as const
    return tickets.split(' ').flatMap(ticket => this.send({ ...request, waiter: waiter(ticket) }))
  }
  release(ticket: string, startedAt?: number): string[] {
    return this.send({ kind: 'release', ticket, ...(startedAt !== undefined && { startedAt }) })
  }
  get due(): number {
    return this.limiter.nextDue(this.now)
  }
}

test.for([[0], [0, 0, 0, 1, 7], [0, 0, -1, 2]])('a long backlog goes by priority and arrival: %j', priorities => {
  const bench = new Bench({ concurrency: 5 })
  let seed = priorities.length
  const below = (count: number): number => (seed = (seed * 48_271) % (2 ** 31 - 1)) % count
  const waiting: { ticket: string; priority: number }[] = []
  const holders: string[] = []
  const take = (offered: string[]): void => {
    const next = waiting.splice(0, offered.length).map(({ ticket }) => ticket)
    if (offered.join() !== next.join() || holders.push(...offered) > 5) expect.fail(`${offered.join()} was not due`)
  }
  for (let n = 0; n < 2_000 || holders.length + waiting.length > 0; n++) {
    if (n < 2_000 && below(5) > 0) {
      const priority = priorities[below(priorities.length)]!
      waiting.splice(waiting.findLastIndex(one => one.priority >= priority) + 1, 0, { ticket: `${n}`, priority })
      take(bench.acquire(`${n}`, { priority }))
    } else if (holders.length > 0) take(bench.release(holders.splice(below(holders.length), 1)[0]!, 0))
    if (n % 900 === 899) bench.reload()
    if (n % 70 > 0) continue
    take(bench.settle())
    const { queue, active } = bench.limiter
    expect([active, queue.waiting]).toEqual([Math.min(5, holders.length + waiting.length), waiting.length])
    expect(queue.upcoming.length).toBeLessThanOrEqual(2 * PAGE_ROWS)
    // what an older release relies on
    const rows = bench.range('queue/', 'queue0').map(([, { ticket }]) => ticket)
    expect(rows).toHaveLength(bench.state.nextRow - bench.state.firstRow)
    expect(rows.slice(0, active).toSorted()).toEqual(holders.toSorted())
  }
  bench.settle()
  expect([bench.rows.size, bench.state.holders]).toEqual([0, []])
})

test('a waiter that leaves gets nothing, and one that has waited before is first', () => {
  const bench = new Bench({ concurrency: 1 })
  bench.acquire('a b c d')
  bench.acquire('e', { priority: 9 })
  bench.acquire('f', { isFirst: true })
  expect(['c', 'b', 'b'].flatMap(ticket => bench.release(ticket))).toEqual([])
  expect(bench.limiter.queue.waiting).toBe(3)
  expect(['a', 'a', 'f', 'e', 'd'].flatMap(ticket => bench.release(ticket, 0))).toEqual(['f', 'e', 'd'])
})

test.for([[0], [0, 0, 3, -1]])(
  'waiters that leave anywhere in a backlog get nothing, and do not count: %j',
  priorities => {
    const bench = new Bench({ concurrency: 3 })
    let seed = priorities.length
    const below = (count: number): number => (seed = (seed * 48_271) % (2 ** 31 - 1)) % count
    const all = Array.from({ length: 2_000 }, (_, n) => ({
      ticket: `${n}`,
      priority: priorities[below(priorities.length)]!,
    }))
    const holders = all.flatMap(({ ticket, priority }) => bench.acquire(ticket, { priority }))
    const waiting = all.slice(3)
    // a limiter that has just been loaded has none of them in memory
    bench.reload()
    const leaving = [
      ...waiting.splice(0, 600),
      ...Array.from({ length: 900 }, () => waiting.splice(below(waiting.length), 1)[0]!),
    ]
    for (const { ticket } of [...leaving, ...leaving.slice(-50)]) bench.release(ticket)
    expect([bench.settle(), bench.limiter.queue.waiting]).toEqual([[], waiting.length])
    for (const ticket of holders) holders.push(...bench.release(ticket, 0), ...bench.settle())
    expect(holders.slice(3)).toEqual(waiting.toSorted((a, b) => b.priority - a.priority).map(({ ticket }) => ticket))
    expect(bench.rows.size).toBe(0)
  },
)

test('a start that another clock has timed counts from its report', () => {
  const bench = new Bench({ rate: { count: 1, per: 4_000 } })
  bench.acquire('a b')
  bench.limiter.apply({ kind: 'started', ticket: 'a', at: -4_900 }, 100, false)
  expect([bench.advance(4_099), bench.advance(4_100)]).toEqual([[], ['grant b']])
})

test.for([
  [5_000, 9_000],
  [-5_000, -1_000],
  [3_600_000, 3_600_000],
] as const)('after a move to a clock that shows %i, the next start is at %i', ([now, next]) => {
  const bench = new Bench({ rate: { count: 1, per: 4_000 } }, { clock: 'a', starts: [[0, 0, 1]], heldUntil: -Infinity })
  bench.acquire('a')
  bench.limiter.adoptClock('b', now)
  expect([now < next ? bench.advance(next - 1) : [], bench.advance(next)]).toEqual([[], ['grant a']])
})

test('an offer that fails becomes a stored grant, unless its permit is back', () => {
  const bench = new Bench({ concurrency: 2 })
  expect([bench.acquire('a b'), bench.due]).toEqual([['a', 'b'], 1_000])
  bench.release('a', 0)
  for (const ticket of 'ab') bench.limiter.offerFailed(waiter(ticket))
  expect([bench.acquire('c d'), bench.release('b')]).toEqual([['grant b', 'c'], ['d']])
})

test('a rate counts from the real starts, each once', () => {
  const bench = new Bench({ concurrency: 9, rate: { count: 3, per: 6_400 } })
  expect(bench.acquire('a b c d e f')).toEqual(['grant a', 'grant b', 'grant c'])
  bench.advance(500)
  bench.send({ kind: 'started', ticket: 'a', at: 100 })
  bench.send({ kind: 'started', ticket: 'b', at: 150, ignoresRepeats: true })
  expect(bench.state.holders.map(({ ticket }) => ticket)).toEqual(['a', 'c'])
  for (const ticket of 'aac') bench.release(ticket, 400)
  expect([bench.limiter.active, bench.due, bench.advance(6_549)]).toEqual([1, 6_550, []])
  expect([bench.advance(6_550), bench.advance(6_800)]).toEqual([['grant d', 'grant e'], ['grant f']])
})

test('holders and the next waiter are questioned after a deployment, and every five minutes', () => {
  const bench = new Bench({ concurrency: 1 })
  bench.acquire('a b c')
  bench.state.hasOffers = false
  expect([bench.due, bench.advance(299_999)]).toEqual([60_000, []])
  expect([bench.advance(300_000), bench.advance()]).toEqual([['check a', 'review b'], []])
  expect(bench.release('b')).toEqual(['review c'])
  bench.deployedAt = 300_001
  expect([bench.advance(), bench.advance()]).toEqual([['check a', 'review c'], []])
})

test('a limiter wakes soon while a free permit waits for a read', () => {
  const bench = new Bench({ concurrency: 1 })
  bench.acquire('a b')
  bench.state.hasOffers = false
  bench.reload()
  expect([bench.release('a', 0), bench.due, bench.settle()]).toEqual([[], 1_000, ['b']])
})

test('a limiter is kept while it has anything to remember', () => {
  const dueWith = (state: Partial<LimiterState>): number => new Bench({ concurrency: 1 }, state).due
  const settings = { rate: { count: 1, per: 90_000 } }
  expect([{}, { settings }, { heldUntil: 70_000 }].map(dueWith)).toEqual([60_000, 90_000, 70_000])
  const holders = [{ ...waiter('a'), isStarted: true }]
  for (const state of [{ isPaused: true }, { override: settings }, { holders }]) expect(dueWith(state)).toBe(Infinity)
})

test.for([0, 50])('the state of an older release goes on, from row %i', row => {
  const holders = [{ ...waiter('a'), isStarted: true }]
  const bench = new Bench(
    { concurrency: 1 },
    { holders, front: ['b', 'gone', 'c'].map(waiter), firstRow: row, nextRow: row },
  )
  bench.acquire('d')
  bench.acquire('again', { isFirst: true })
  bench.reload()
  bench.settle()
  const sent = ['gone', 'a', 'again', 'b', 'c'].flatMap(ticket => bench.release(ticket))
  expect(sent).toEqual(['grant again', 'grant b', row === 0 ? 'grant c' : 'c', 'd'])
})

test('waiters and gaps that an older release has served are forgotten', () => {
  const bench = new Bench({ concurrency: 1 })
  bench.acquire('a b gone', { priority: 1 })
  bench.release('gone')
  bench.acquire('c')
  for (const [name] of bench.range('queue/', 'queue0').slice(0, 3)) bench.rows.delete(name)
  bench.state.firstRow += 3
  bench.reload()
  expect([bench.settle(), bench.rows.size]).toEqual([['c'], 1])
  expect([bench.acquire('d'), bench.limiter.queue.waiting]).toEqual([[], 1])
})
