import { expect, test } from 'vitest'
import {
  type BatchResult,
  type StoreBatch,
  type Commit,
  OVERTAKE_AFTER_MS,
  type StateStore,
  WRITER_RETENTION_MS,
} from './contract.ts'
import { FaultyStore } from './faulty.ts'
import { type CommitPlatform, GroupCommit } from './group-commit.ts'
import { LARGE_OPERATION_CHARS, MAX_BATCH_CHARS, MAX_BATCH_OPERATIONS } from './lane.ts'
import { MemoryStore } from './memory.ts'

const SEED_COUNT = 20

/** Virtual time: `run` fires timers in order, each when all promises have settled. */
class World implements CommitPlatform {
  time = 0
  readonly thrown: unknown[] = []
  readonly #timers = new Set<{ at: number; run: () => void }>()
  #seed: number
  #ids = 0

  constructor(seed: number) {
    this.#seed = seed
  }
  wall = (): number => this.time
  random = (): number => (this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32
  uniqueId = (): string => `writer ${++this.#ids}`
  defer = (run: () => void): void => void this.setTimer(0, run)
  setTimer = (ms: number, run: () => void): (() => void) => {
    const timer = { at: this.time + ms, run }
    this.#timers.add(timer)
    return () => this.#timers.delete(timer)
  }

  async run(ms = Number.POSITIVE_INFINITY): Promise<void> {
    const end = this.time + ms
    for (;;) {
      await new Promise(setImmediate)
      const [next] = [...this.#timers].toSorted((a, b) => a.at - b.at)
      if (next === undefined || next.at > end) return
      this.#timers.delete(next)
      this.time = Math.max(this.time, next.at)
      try {
        next.run()
      } catch (error) {
        this.thrown.push(error)
      }
    }
  }
}

function setUp({ lanes = 1, seed = 1, store = new MemoryStore() } = {}) {
  const world = new World(seed)
  const connection = new FaultyStore(store, world.setTimer)
  const sent: StoreBatch[] = []
  const events: string[] = []
  const exchange = (batch: StoreBatch) => (sent.push(batch), connection.exchange(batch))
  const commits = new GroupCommit({ exchange }, world, { lanes, onRewound: () => events.push('rewound') })
  const keysSent = (): string[] => sent.map(({ operations }) => operations.map(({ key }) => key).join(''))
  return { world, store, connection, commits, sent, events, keysSent }
}

const create = (key: string, more: Partial<Commit> = {}): Commit => ({
  kind: 'commit',
  group: 'g',
  key,
  epoch: 0,
  state: '1',
  ...more,
})

test('what gathers while a batch is under way is the next batch, sorted, and no timer delays it', async () => {
  const { world, connection, commits, keysSent } = setUp()
  connection.delayMs = 10
  void commits.send(create('a'))
  await world.run(5)
  for (const key of 'dcb') void commits.send(create(key))
  await world.run()
  expect([keysSent(), world.time]).toEqual([['a', 'bcd'], 20])
})

test("a key's operations go one to a batch, in order, and each is made when it leaves", async () => {
  const { world, commits, keysSent } = setUp({ lanes: 4 })
  let epoch = 0
  const kinds: string[] = []
  commits.submit(
    create('a'),
    () => undefined,
    () => kinds.push('withdrawn'),
  )
  for (let turn = 0; turn < 3; turn++) {
    commits.submit(
      create('a'),
      () => create('a', { epoch }),
      outcome => {
        kinds.push(outcome.kind)
        if (outcome.kind === 'committed') epoch = outcome.epoch
      },
    )
  }
  await world.run()
  expect([keysSent(), kinds]).toEqual([
    ['a', 'a', 'a'],
    ['committed', 'committed', 'committed'],
  ])
})

test('batches are limited by operations and by size', async () => {
  const { world, commits, sent } = setUp()
  for (let n = 0; n <= MAX_BATCH_OPERATIONS; n++) void commits.send(create(`${n}`))
  await world.run()
  for (const key of 'abcdef') void commits.send(create(key, { state: `"${'x'.repeat(MAX_BATCH_CHARS / 5)}"` }))
  await world.run()
  expect(sent.map(({ operations }) => operations.length)).toEqual([MAX_BATCH_OPERATIONS, 1, 5, 1])
})

test('a rejected batch is halved until the bad operation fails alone', async () => {
  const { world, commits, keysSent } = setUp()
  const outcomes = Promise.all(
    Array.from('abcd', key => commits.send(create(key, { status: key === 'c' ? '\0' : key }))),
  )
  await world.run()
  const reason = expect.stringContaining('a status') as string
  expect(await outcomes).toMatchObject([
    { kind: 'committed' },
    { kind: 'committed' },
    { why: 'rejected', reason },
    { kind: 'committed' },
  ])
  expect(keysSent()).toEqual(['abcd', 'ab', 'cd', 'c', 'd'])
})

test('a large commit goes alone, other keys overtake a stalled batch, and its own key waits', async () => {
  const { world, connection, commits, keysSent } = setUp()
  connection.delayMs = 60_000
  void commits.send(create('a'))
  void commits.send(create('b', { state: `"${'x'.repeat(LARGE_OPERATION_CHARS)}"` }))
  await world.run(0)
  connection.delayMs = 0
  for (const key of 'abc') void commits.send(create(key))
  await world.run(OVERTAKE_AFTER_MS)
  expect(keysSent()).toEqual(['a', 'b', 'c'])
  await world.run()
  expect(keysSent().slice(3).join('')).toBe('ab')
})

test('a batch that overtakes another notices lost commits, too', async () => {
  const { world, store, connection, commits } = setUp()
  const restore = store.backup()
  void commits.send(create('a'))
  await world.run()
  connection.delayMs = 60_000
  void commits.send(create('b'))
  await world.run(0)
  restore()
  connection.delayMs = 0
  const overtaking = commits.send(create('c'))
  await world.run()
  expect(await overtaking).toMatchObject({ why: 'rewound' })
})

test('in an outage the same batch is repeated with growing pauses, also while reads work', async () => {
  const { world, connection, commits, sent } = setUp()
  connection.isDown = true
  const outcomes: string[] = []
  void commits.send(create('a')).then(({ kind }) => outcomes.push(kind))
  await world.run(5_000)
  Object.assign(connection, { isDown: false, isFull: true })
  await commits.retrying(() => connection.counts())
  await world.run(5_000)
  expect([outcomes, new Set(sent).size]).toEqual([[], 1])
  expect(sent.length).toBeLessThan(50)
  connection.isFull = false
  await world.run(750)
  expect(outcomes).toEqual(['committed'])
})

test('lost commits are announced before any operation fails, and the lane goes on', async () => {
  const store = new MemoryStore()
  const { world, commits, events } = setUp({ store })
  const restore = store.backup()
  void commits.send(create('a'))
  await world.run()
  restore()
  const seen: unknown[] = []
  commits.submit(
    create('b'),
    () => create('b'),
    outcome => seen.push(...events, outcome),
  )
  const next = commits.send(create('b'))
  await world.run()
  expect([...seen, await next]).toMatchObject(['rewound', { why: 'rewound' }, { kind: 'committed' }])
})

test('a writer that the store has deleted for idling is not taken for lost commits', async () => {
  const { world, store, commits, events } = setUp()
  void commits.send(create('a'))
  await world.run()
  world.time += WRITER_RETENTION_MS
  expect(await store.expire(world.time, 9)).toBe(1)
  const outcome = commits.send(create('b'))
  await world.run()
  expect([(await outcome).kind, events]).toEqual(['committed', []])
})

test('a batch is not repeated once the store may have forgotten it', async () => {
  const { world, connection, commits, sent } = setUp()
  connection.loseAnswers()
  const outcome = commits.send(create('a'))
  await world.run(0)
  world.time += WRITER_RETENTION_MS
  await world.run()
  expect([await outcome, sent.length]).toMatchObject([{ why: 'unknown' }, 1])
})

test('close says which operations may be stored, and leaves no timer', async () => {
  const { world, connection, commits } = setUp()
  connection.isDown = true
  const underWay = commits.send(create('a'))
  const read = commits.retrying(() => connection.counts()).catch((error: unknown) => error)
  await world.run(100)
  const [queued, drained, { time }] = [commits.send(create('b')), commits.drained(), world]
  commits.close()
  const later = commits.send(create('c'))
  await Promise.all([world.run(), drained])
  expect(await Promise.all([underWay, queued, later, read])).toMatchObject([
    { why: 'unknown' },
    { why: 'closed' },
    { why: 'closed' },
    { code: 'system-closed' },
  ])
  expect(world.time).toBe(time)
})

test("one caller's error stops no other", async () => {
  const { world, commits } = setUp()
  const fail = (): never => {
    throw new Error('bug')
  }
  commits.submit(create('a'), fail, () => {})
  commits.submit(create('b'), () => create('b'), fail)
  const outcome = commits.send(create('c'))
  await world.run()
  expect([(await outcome).kind, world.thrown.length]).toEqual(['committed', 2])
})

/** Two nodes take counters from each other while their connections fail. Returns whether the books are right. */
async function booksBalance(
  seed: number,
  spoil: (batch: StoreBatch, store: StateStore) => Promise<StoreBatch> | StoreBatch,
): Promise<boolean> {
  const world = new World(seed)
  const store = new MemoryStore()
  const confirmed = new Map(Array.from('ab', key => [key, [] as string[]]))
  const work = [1, 2].flatMap(lanes => {
    const connection = new FaultyStore(store, world.setTimer)
    const exchange = async (batch: StoreBatch) => {
      const chance = world.random()
      Object.assign(connection, { isDown: chance < 0.1, delayMs: 20 * world.random() })
      if (chance > 0.8) connection.loseAnswers()
      else if (chance > 0.7) connection.deliverLate(100 * world.random())
      if (world.random() < 0.1) connection.delayMs = 3 * OVERTAKE_AFTER_MS
      return await connection.exchange(await spoil(batch, store)).catch((error: unknown) => {
        // a batch that is reported as slow may be stored, or may still arrive
        if (world.random() < 0.5) return { kind: 'slow', reason: 'timeout' } as const
        throw error
      })
    }
    const commits = new GroupCommit({ exchange }, world, { lanes })
    return Array.from(confirmed, async ([key, states]) => {
      for (let round = 0; round < 10; round++) {
        const claimed = await commits.send({ kind: 'claim', group: 'g', key })
        if (claimed.kind === 'failed') continue
        const state = String(Number(claimed.state) + 1)
        const outcome = await commits.send(
          create(key, { epoch: claimed.epoch, state, tells: [{ group: 'log', key, body: state }] }),
        )
        if (outcome.kind === 'committed') states.push(state)
      }
    })
  })
  await Promise.all([world.run(), ...work])
  for (const [key, states] of confirmed) {
    const told = (await store.messages({ group: 'log', key, limit: 99 })).items.map(({ body }) => body)
    const counted = states.map((_, at) => at + 1).join()
    if (told.join() !== counted || states.toSorted((x, y) => Number(x) - Number(y)).join() !== counted) return false
  }
  return true
}

test('under any faults, each confirmed commit counts once, and no other one counts', async () => {
  for (let seed = 1; seed <= SEED_COUNT; seed++)
    expect(await booksBalance(seed, batch => batch), `seed ${seed}`).toBe(true)
})

test('that check fails without the recognition of repeats, and without the fence', async () => {
  let copies = 0
  expect(await booksBalance(1, batch => ({ ...batch, writer: `${++copies}`, after: 0 }))).toBe(false)
  const unfenced = async (batch: StoreBatch, store: StateStore): Promise<StoreBatch> => {
    const operations = batch.operations.map(async operation => ({
      ...operation,
      epoch: (await store.peek(operation))?.epoch ?? 0,
    }))
    return { ...batch, operations: await Promise.all(operations) }
  }
  expect(await booksBalance(1, unfenced)).toBe(false)
})

test('drained waits for all lanes', async () => {
  const { world, commits } = setUp({ lanes: 2 })
  const kinds: string[] = []
  for (const key of 'abcda')
    commits.submit(
      create(key),
      () => create(key),
      ({ kind }) => kinds.push(kind),
    )
  commits.submit(
    create('withdrawn'),
    () => undefined,
    () => {},
  )
  const drained = commits.drained().then(() => kinds.toSorted())
  await world.run()
  expect(await drained).toEqual(['committed', 'committed', 'committed', 'committed', 'fenced'])
  expect(world.thrown).toEqual([])
})

test('close counts the commits that have not left, and a call that fails afterwards is not repeated', async () => {
  const { world, commits, events } = setUp()
  void commits.send(create('a'))
  const failing = commits.retrying(() => Promise.reject(new Error('cut')))
  expect(commits.close()).toBe(1)
  await expect(failing).rejects.toThrow('closed')
  await world.run()
  const late = commits.send(create('b'))
  await world.run()
  expect([await late, events]).toMatchObject([{ why: 'closed' }, []])
})

test('an answer that comes after close announces nothing', async () => {
  const { world, store, connection, commits, events } = setUp()
  const restore = store.backup()
  await Promise.all([commits.send(create('a')), world.run()])
  restore()
  connection.delayMs = 100
  const underWay = commits.send(create('b'))
  await world.run(10)
  commits.close()
  await world.run()
  expect([await underWay, events]).toMatchObject([{ why: 'unknown' }, []])
})

test("a caller's mistake is not tried again", async () => {
  const { store, commits } = setUp()
  await expect(commits.retrying(() => store.counts('\0'))).rejects.toMatchObject({ code: 'invalid-call' })
})

test('the first call that succeeds after an outage ends the pauses of the others', async () => {
  const { world, connection, commits } = setUp()
  connection.isDown = true
  const times = [1, 2, 3].map(() => commits.retrying(() => connection.counts()).then(() => world.time))
  await world.run(2_000)
  connection.isDown = false
  await world.run()
  expect(new Set(await Promise.all(times)).size).toBe(1)
})

/** A store that answers as `answer` says, and otherwise like one in memory. */
function setUpWith(answer: (batch: StoreBatch, store: MemoryStore) => Promise<BatchResult | undefined>) {
  const inner = new MemoryStore()
  const exchange = async (batch: StoreBatch): Promise<BatchResult> =>
    (await answer(batch, inner)) ?? inner.exchange(batch)
  return setUp({ store: Object.assign(new MemoryStore(), { exchange }) })
}
const SLOW = { kind: 'slow', reason: 'timeout' } as const
const writes = ({ operations }: StoreBatch, key: string): boolean =>
  operations.some(one => one.key === key && 'state' in one)

test('blocked commits are tried again together, a large one alone', async () => {
  const { world, commits, keysSent } = setUpWith(async ({ operations, now }) =>
    now > 0 ? undefined : { kind: 'applied', answers: operations.map(() => ({ kind: 'blocked' })), recorded: false },
  )
  const all = [create('a'), create('b'), create('c', { state: '1'.repeat(MAX_BATCH_CHARS / 2) })]
  const outcomes = Promise.all(all.map(commit => commits.send(commit)))
  await world.run()
  expect(await outcomes).toMatchObject(all.map(() => ({ kind: 'committed' })))
  expect(keysSent().toSorted()).toEqual(['ab', 'ab', 'c', 'c'])
})

test('a commit that is always too slow is tried aside, and then fails alone', async () => {
  const { world, commits, sent } = setUpWith(async batch => (writes(batch, 'a') ? SLOW : undefined))
  const outcomes = Promise.all([commits.send(create('a')), commits.send(create('b'))])
  await world.run()
  expect(await outcomes).toMatchObject([{ why: 'rejected' }, { kind: 'committed' }])
  expect(sent.findLast(batch => writes(batch, 'a'))?.isAside).toBe(true)
})

test('a slow commit that was stored after all counts once, even if withdrawing it is slow too', async () => {
  let calls = 0
  const { world, commits } = setUpWith(
    async (batch, store) => (await store.exchange(batch), ++calls <= 2 ? SLOW : undefined),
  )
  const outcome = commits.send(create('a'))
  await world.run()
  expect(await outcome).toMatchObject({ kind: 'committed' })
})

test('a blocked commit is known not to be stored when the store closes, and is told so once', async () => {
  const { world, commits } = setUpWith(async () => ({
    kind: 'applied',
    answers: [{ kind: 'blocked' }],
    recorded: false,
  }))
  const outcomes: unknown[] = []
  commits.submit(
    create('a'),
    () => create('a'),
    outcome => outcomes.push(outcome),
  )
  await world.run(100)
  commits.close()
  expect(outcomes).toMatchObject([{ why: 'closed' }])
})

test('reads of one key share a batch, and a lane whose operation is withdrawn drains', async () => {
  const { world, commits, keysSent } = setUp()
  for (const name of ['x', 'y']) commits.read({ kind: 'row', group: 'g', key: 'a', name }, () => {})
  await world.run()
  commits.submit(
    create('a'),
    () => undefined,
    () => {},
  )
  await Promise.all([commits.drained(), world.run()])
  expect(keysSent()).toEqual(['aa'])
})

test('what did not fit into a stalled batch overtakes it, and later batches follow only the last', async () => {
  const { world, connection, commits, sent } = setUp()
  connection.delayMs = 10_000
  for (let n = 0; n <= MAX_BATCH_OPERATIONS; n++) void commits.send(create(String(n)))
  await world.run(5_000)
  expect(sent).toHaveLength(2)
  await world.run()
  for (const key of 'ab') await Promise.all([commits.send(create(key)), world.run()])
  expect(sent.slice(2).map(({ follows = [] }) => follows.length)).toEqual([1, 0])
})

test('a joint commit holds up no operation of its first key', async () => {
  const { world, commits, keysSent } = setUp()
  void commits.send(create('a', { others: [create('b')] }))
  void commits.send({ kind: 'claim', group: 'g', key: 'a' })
  await world.run()
  expect(keysSent()).toEqual(['aa'])
})

test("a key's latest batch is named only while the store remembers its writer", async () => {
  const { world, commits } = setUp({ lanes: 4 })
  void commits.send(create('a'))
  await world.run()
  expect(commits.latestBatches(create('a'))).toEqual([['writer 1', 1]])
  world.time += WRITER_RETENTION_MS
  expect(commits.latestBatches(create('a'))).toEqual([])
})
