// What a node's store service tells operators: its health and its totals.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { commitOf, realPlatform, Writer } from '../../test/store/client.ts'
import type { BatchResult, StateStore } from './contract.ts'
import { FaultyStore } from './faulty.ts'
import type { StoreHealth } from './health.ts'
import { MemoryStore } from './memory.ts'
import { StoreService } from './service.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const a = { group: 'g', key: 'a' }
const OPENING = { kind: 'memory', location: 'memory', state: 'opening', since: 0, rewinds: 0 } as StoreHealth

function setUp(health: Partial<StoreHealth> = {}, open?: () => Promise<StateStore>, lagMs = 0) {
  const store = new FaultyStore(new MemoryStore(), (ms, run) => setTimeout(run, ms))
  const reported: StoreHealth[] = []
  const service = new StoreService({
    health: { ...OPENING, ...health },
    clock: { ...realPlatform, now: Date.now, wall: Date.now, earliestWall: () => Date.now() - lagMs },
    process: { id: 'a', cluster: 'a', pid: '', hasEnded: () => false },
    open: open ?? (async () => store),
    onHealth: changed => void reported.push(changed),
    onRewound() {},
  })
  return { store, service, reported, writer: new Writer(store), peek: (key = a) => service.call('peek', [key]) }
}

test('totals count commits and fenced ones, but no reads, and show the backlog of swept groups', async () => {
  const { service, writer } = setUp()
  const create = commitOf(a, 0, { state: '1', tells: [{ ...a, body: '1' }] })
  for (const operation of [create, create, { kind: 'inbox', ...a } as const])
    await service.call('exchange', [writer.batch(operation)])
  await service.call('sweep', [['g'], 0, 1])
  expect(await service.call('measure', [])).toMatchObject({
    totals: { transactions: 2, commits: 1, fenced: 1, failures: 0 },
    groups: [{ group: 'g', oldestDue: writer.now }],
  })
})

test('a writer whose Date is faked into the past is not expired', async () => {
  const { service, writer } = setUp({}, undefined, Date.now())
  await service.call('exchange', [{ ...writer.batch(commitOf(a, 0, { state: '1' })), now: 0 }])
  await vi.advanceTimersByTimeAsync(600_000)
  await service.call('sweep', [['g'], 0, 1])
  await vi.advanceTimersByTimeAsync(1)
  expect(await service.call('exchange', [{ ...writer.batch({ kind: 'inbox', ...a }), after: 1 }])).toMatchObject({
    kind: 'applied',
  })
})

test("a caller's mistake is no failure of the store", async () => {
  const { service, peek } = setUp()
  await expect(peek({ ...a, key: '\0' })).rejects.toMatchObject({ code: 'invalid-call' })
  expect(await service.call('measure', [])).toMatchObject({ totals: { failures: 0 } })
})

test('a store that has never answered is not up, and each address that failed is named', async () => {
  const { reported, peek } = setUp({}, () => Promise.reject(new AggregateError([new Error('v4'), new Error('v6')])))
  await expect(peek()).rejects.toThrow('v4; v6')
  expect(reported.at(-1)?.state).toBe('opening')
})

test('a call that hangs shows as slow before it ends', async () => {
  const { store, reported, peek } = setUp()
  await peek()
  store.delayMs = 60_000
  void peek()
  await vi.advanceTimersByTimeAsync(2_000)
  expect(reported.at(-1)?.state).toBe('slow')
})

test('a service that takes over a store that was down finds it up without a call', async () => {
  const { reported } = setUp({ state: 'down' })
  await vi.advanceTimersByTimeAsync(0)
  expect(reported.at(-1)?.state).toBe('up')
})

test('another store in the same place is refused', async () => {
  await expect(setUp({ id: 'earlier' }).peek()).rejects.toThrow('another store has taken the place')
})

test('a rewind that several writers find counts once', async () => {
  const { service, writer, reported } = setUp()
  for (const name of ['one', 'two']) await service.call('exchange', [{ ...writer.batch(), writer: name, after: 5 }])
  expect(reported.at(-1)?.rewinds).toBe(1)
})

test('closing closes a store that is still opening, opens no other, and reports nothing', async () => {
  const store = new MemoryStore()
  const open = vi.fn<() => Promise<StateStore>>(async () => store)
  const { service, reported, peek } = setUp({}, open)
  await Promise.all([expect(peek()).rejects.toThrow('closed'), service.close()])
  await expect(peek()).rejects.toThrow('closed')
  await expect(store.peek(a)).rejects.toThrow('closed')
  expect([open.mock.calls.length, reported]).toEqual([1, []])
})

test('a closed service does not announce its process', async () => {
  const { service, peek } = setUp()
  await peek()
  await service.close()
  const answer = service.call('presence', [0, 0, false]).catch((error: unknown) => error)
  await vi.advanceTimersByTimeAsync(100)
  expect(vi.getTimerCount()).toBe(0)
  expect(await answer).toMatchObject({ message: 'the store is closed' })
})

test('a simulated outage stores nothing new, and loses the answer of what is under way', async () => {
  const { store, writer } = setUp()
  store.delayMs = 10
  const commit = (key: string): Promise<unknown> =>
    writer.commit({ ...a, key }, 0, { state: '1' }).catch(() => 'failed')
  const first = commit('first')
  await vi.advanceTimersByTimeAsync(7)
  store.isDown = true
  const second = commit('second')
  await vi.advanceTimersByTimeAsync(20)
  expect([await first, await second]).toEqual(['failed', 'failed'])
  Object.assign(store, { isDown: false, delayMs: 0 })
  expect((await store.keys({ group: 'g', limit: 9 })).items).toMatchObject([{ key: 'first' }])
  await store.close()
  await expect(store.peek(a)).rejects.toThrow('closed')
})

test('a batch that is too slow, or a key that stays blocked, is named in the health', async () => {
  const { store, service, writer, reported } = setUp()
  const errorAfter = async (result: BatchResult): Promise<string | undefined> => {
    store.exchange = async () => result
    await service.call('exchange', [{ ...writer.batch({ kind: 'claim', group: 'cart', key: 'ann' }), isAside: true }])
    return reported.at(-1)?.lastError
  }
  expect(await errorAfter({ kind: 'applied', answers: [{ kind: 'fenced' }], recorded: false })).toBeUndefined()
  expect(await errorAfter({ kind: 'slow', reason: 'statement timeout' })).toContain('statement timeout')
  expect(await errorAfter({ kind: 'applied', answers: [{ kind: 'blocked' }], recorded: false })).toContain('cart')
})
