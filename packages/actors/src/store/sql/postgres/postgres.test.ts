// What the store makes of a server's errors and silences, in simulated time.
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { commitOf, T0 } from '../../../../test/store/client.ts'
import { type Reply, ScriptedPostgres, sqlError } from '../../../../test/store/scripted-postgres.ts'
import {
  type StateStore,
  type StoreBatch,
  type StoredMessage,
  type StoreOperation,
  VOID_EPOCH,
} from '../../contract.ts'
import { postgres, type PostgresOptions } from '../../description.ts'
import { messageName } from '../../names.ts'
import { copyStore } from '../copy.ts'
import { openStore } from '../open.ts'
import { REWOUND_CODE, STILL_RUNNING } from './format-1.ts'
import { InboxCursors } from './inbox-cursors.ts'
import { Pool } from './pool.ts'
import { POSTGRES_MIGRATIONS, postgresSchema } from './schema.ts'
import { serverAt } from './server.ts'

const TIMEOUT_MS = 1_000
const [a, b] = [
  { group: 'g', key: 'a' },
  { group: 'g', key: 'b' },
]
const result = (value: unknown): Reply => [{ result: value }]
const APPLIED = result([[7], [null]])
const [EXCHANGE, MIGRATION] = ['call "troupe".exchange', 'set transaction isolation']

let server: ScriptedPostgres
beforeEach(() => {
  server = new ScriptedPostgres()
    .on('server_version_num', [{ version: 170_000, encoding: 'UTF8' }])
    .on('pg_tables', [{}])
    .on('oldest_format', [{ id: 'one', format: POSTGRES_MIGRATIONS.length, oldest_format: 1 }])
    .on('isFormat1', [{ isFormat1: false, hasStandby: false }])
    .on(EXCHANGE, APPLIED)
})

const description = (options?: PostgresOptions) =>
  postgres('postgres://app@db.invalid/db', { timeout: TIMEOUT_MS, ...options })
const open = (options?: PostgresOptions): Promise<StateStore> => openStore(description(options))
const newPool = async (spare = 0): Promise<Pool> => new Pool(await serverAt(description()), 1, TIMEOUT_MS, spare)
const count = (part: string): number => server.statements.filter(text => text.includes(part)).length

/** Resolves with the outcome of a call after `ms`: its value, the message of its error, or 'waiting'. */
async function after(ms: number, call: Promise<unknown>): Promise<unknown> {
  const outcome = call.catch((error: Error) => error.message)
  await vi.advanceTimersByTimeAsync(ms)
  return await Promise.race([outcome, Promise.resolve('waiting')])
}

function batchOf(more: Partial<StoreBatch> = {}): StoreBatch {
  return { writer: 'w', number: 2, after: 1, now: T0, operations: [commitOf(a, 0, { state: '1' })], ...more }
}

describe('opening', () => {
  test.each([
    [120_000, 'UTF8', 'needs PostgreSQL 13'],
    [170_000, 'LATIN1', 'has the encoding LATIN1'],
  ])('refuses version %i with %s', async (version, encoding, message) => {
    server.on('server_version_num', [{ version, encoding }])
    await expect(open()).rejects.toThrow(message)
  })

  test('gives up on a wrong password', async () => {
    server.onLogin = () => Promise.reject(sqlError('28P01'))
    await expect(open()).rejects.toMatchObject({ code: 'store-unusable' })
  })

  test('creates tables only where it may, and says who else can', async () => {
    server.on('pg_tables', []).on(MIGRATION, sqlError('42501'))
    await expect(open({ migrate: false })).rejects.toThrow('`migrate` is false')
    await expect(copyStore(description(), description())).rejects.toThrow('there is no store')
    expect(count(MIGRATION)).toBe(0)
    await expect(open()).rejects.toThrow('let an administrator')
    expect(postgresSchema().length).toBeLessThan(postgresSchema({ role: 'app' }).length)
  })

  test('does not use new tables that no standby has confirmed', async () => {
    server.on('transaction_read_only', [{}]).on('select true', sqlError('57P01'))
    await expect(open()).rejects.toThrow('57P01')
  })

  test('marks the store as in use until closing, which leaves no connection and no timer', async () => {
    const store = await open()
    await vi.advanceTimersByTimeAsync(6_000)
    expect(count('.session values')).toBe(2)
    await store.close()
    expect([server.openConnections, vi.getTimerCount()]).toEqual([0, 0])
  })
})

describe('a batch', () => {
  const two = { operations: [a, b].map(key => commitOf(key, 0, { state: '1' })) }
  const stillRunning = sqlError('55P03', STILL_RUNNING)

  test.each<[string, Partial<StoreBatch>, Reply[], string]>([
    ['has a key that no store can hold', { operations: [{ kind: 'claim', ...a, key: '\0' }] }, [APPLIED], 'rejected'],
    ['has bad data', {}, [sqlError('22P02')], 'rejected'],
    ['finds its writer behind', {}, [sqlError(REWOUND_CODE)], 'rewound'],
    ['meets a conflict', {}, [sqlError('40001'), APPLIED], 'applied'],
    ['meets a locked row', {}, [sqlError('55P03'), APPLIED], 'applied'],
    ['exceeds a limit of the server', {}, [sqlError('57014')], 'slow'],
    ['breaks its own connection', { isAside: true }, [sqlError('ECONNRESET')], 'slow'],
    ['has to cancel its earlier attempt', two, [stillRunning, APPLIED], 'slow'],
    ['meets a full disk', {}, [sqlError('53100'), APPLIED], 'store-unavailable'],
    ['meets an exhausted sequence', {}, [sqlError('2200H')], 'store-unavailable'],
    ['has too large an answer', {}, [sqlError('54000', 'the answer to this batch is too large')], 'rejected'],
    ['meets a fixed limit', {}, [sqlError('54000')], 'slow'],
    [
      'withdraws another at a fixed limit',
      { operations: [commitOf(a, VOID_EPOCH, {})] },
      [sqlError('54000')],
      'store-unavailable',
    ],
    [
      'finds no multixact id left',
      {},
      [Object.assign(sqlError('54000'), { routine: 'GetNewMultiXactId' })],
      'store-unavailable',
    ],
  ])('that %s', async (_, batch, replies, kind) => {
    server.on(EXCHANGE, ...replies).on('pg_cancel_backend', result(true))
    const outcome = (await open()).exchange(batchOf(batch)).catch(({ code }: { code: string }) => ({ kind: code }))
    expect(await outcome).toMatchObject({ kind })
  })

  test.each<[string, Partial<StoreBatch>, number]>([
    ['of several keys is cancelled', two, 1],
    ['of one key is not cancelled', {}, 0],
    ['that withdraws another is not cancelled', { operations: [a, b].map(key => commitOf(key, VOID_EPOCH, {})) }, 0],
  ])('%s after a third of the timeout', async (_, batch, cancels) => {
    server.on(EXCHANGE, 'silence').on('pg_cancel_backend', result(true))
    await after(TIMEOUT_MS / 4, (await open()).exchange(batchOf(batch)))
    expect(count('pg_cancel_backend')).toBe(0)
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS / 4)
    expect(count('pg_cancel_backend')).toBe(cancels)
  })

  test('that follows a lost one is rewound, unless the server is a standby', async () => {
    server.on('pg_is_in_recovery', result([true, false]), result([true, true]))
    const [store, batch] = [await open(), batchOf({ follows: [['earlier', 1]] })]
    expect(await store.exchange(batch)).toEqual({ kind: 'rewound' })
    await expect(store.exchange(batch)).rejects.toThrow('lags behind')
  })

  test('that no standby has confirmed is sent again', async () => {
    const notice = { routine: 'SyncRepWaitForLSN', code: '01000' }
    server.on(EXCHANGE, client => (client.emit('notice', notice), APPLIED)).on('.apply_batch', APPLIED)
    expect(await (await open()).exchange(batchOf())).toMatchObject({ kind: 'applied' })
    expect(count('.apply_batch')).toBe(1)
  })

  test('gets more time after a silence, and new writers wait while eight are unanswered', async () => {
    const store = await open({ lanes: 8 })
    server.on(EXCHANGE, 'silence')
    const send = (writer: string): Promise<unknown> => store.exchange(batchOf({ writer }))
    await after(TIMEOUT_MS, Promise.allSettled(Array.from('12345678', send)))
    expect(await after(0, send('9'))).toContain('has not finished earlier commits')
    expect(await after(5_000, send('1'))).toContain('no answer within 2000 ms')
    expect(await after(5_000, send('9'))).toContain('no answer within 1000 ms')
  })

  test('on format 1, which is warned of, calls nothing of a later format', async () => {
    using warning = vi.spyOn(process, 'emitWarning').mockReturnValue()
    server.on('isFormat1', [{ isFormat1: true, hasStandby: false }]).on('json_agg', result([[{ name: 'tick' }]]))
    server.on('.sweep(', result([['a']])).on('.expire(', result(3))
    const store = await open()
    await store.exchange(batchOf())
    const read = await store.exchange(batchOf({ operations: [{ kind: 'inbox', ...a, names: ['tick'] }] }))
    expect([read, count('json_agg')]).toMatchObject([{ answers: [{ messages: [{ name: 'tick' }] }] }, 1])
    expect([(await store.sweep(['g'], T0, 9)).items, await store.expire(T0, 9)]).toEqual([[a], 3])
    expect([count('_2('), warning.mock.calls.length]).toEqual([0, 1])
  })
})

test('a sweep that finds nothing writes nothing, and a list of keys is one plain query', async () => {
  server.on('.read_wakes', result([[], []]))
  const store = await open()
  expect(await store.sweep(['g'], T0, 9)).toEqual({ items: [], more: false })
  await store.keys({ group: 'g', limit: 9 })
  expect([count('call '), count('page_bytes')]).toEqual([0, 0])
})

describe('a pool', () => {
  const query = (pool: Pool, text: string): Promise<unknown> => pool.query({ text, values: [] })
  beforeEach(() => void server.on('hang', 'silence').on('bad', sqlError('22P02')))

  test('shares its connection, and keeps it after an error of a statement', async () => {
    const pool = await newPool()
    await Promise.allSettled(['one', 'bad', 'two'].map(text => query(pool, text)))
    expect([server.statements.length, server.clients.length]).toEqual([3, 1])
  })

  test('fails those who wait behind a silent connection, and waits longer the next time', async () => {
    const pool = await newPool()
    await after(0, query(pool, 'hang'))
    expect(await after(TIMEOUT_MS, query(pool, 'one'))).toContain('no answer within 1000 ms')
    expect(await after(5_000, query(pool, 'hang'))).toContain('no answer within 2000 ms')
  })

  test('opens a spare connection only while a call is slow', async () => {
    const pool = await newPool(1)
    const slow = pool.query({ text: 'hang', values: [] }, { timeoutMs: 60_000 })
    expect(await after(TIMEOUT_MS, query(pool, 'one'))).toEqual([])
    expect([await after(10_000, slow), server.openConnections]).toEqual(['waiting', 1])
    await after(60_000, slow)
    await Promise.all([query(pool, 'one'), query(pool, 'two')])
    expect(server.openConnections).toBe(1)
  })

  test('that is closed drops a connection that comes late, and connects no more', async () => {
    const pool = await newPool()
    server.onLogin = () => pool.close()
    await query(pool, 'one').catch(() => {})
    await expect(query(pool, 'two')).rejects.toThrow('closed')
    expect([server.clients.length, server.openConnections]).toEqual([1, 0])
  })
})

describe("the cursor of a key's inbox skips nothing", () => {
  const read: StoreOperation = { kind: 'inbox', ...a }
  const reminder = { kind: 'reminder', name: 'tick', body: '1', due: 5, rule: null, tries: 0 } as const
  let cursors: InboxCursors
  beforeEach(async () => void (cursors = new InboxCursors('s', await newPool())))

  async function receive(messages: StoredMessage[], operation = read): Promise<void> {
    cursors.prepare(operation, T0)
    cursors.advance(batchOf({ operations: [operation] }), [{ kind: 'inbox', messages, more: true }], '')
    await vi.advanceTimersByTimeAsync(1_000)
  }
  const firstReminder = (now = T0): number | undefined => cursors.prepare(read, now).from?.reminder[0]

  test('it stays at a reminder that is overdue or fails, and moves back for an earlier one', async () => {
    await receive([reminder])
    await receive([{ ...reminder, due: T0, tries: 1 }])
    await receive([], { kind: 'inbox', ...a, names: ['other'] })
    expect(firstReminder()).toBe(5)
    cursors.prepare(commitOf(a, 1, { messages: [{ kind: 'remind', name: 'early', body: '1', due: 2 }] }), T0)
    expect(firstReminder()).toBe(2)
  })

  test('it is dropped at a claim, and with time', async () => {
    await receive([])
    cursors.prepare({ kind: 'claim', ...a }, T0)
    expect(firstReminder()).toBeUndefined()
    await receive([])
    expect(firstReminder(T0 + 60_000)).toBeUndefined()
  })

  test('it passes the number of a tell only when the transactions that may hold it have ended', async () => {
    server.on('last_value', [{ value: 5, drawers: ['x'] }], [{ value: 9, drawers: ['y'] }])
    await receive([])
    expect(cursors.settledName).toBe('')
    await receive([])
    expect(cursors.settledName).toBe(messageName(5))
  })
})
