import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type StateStore, WAKE_AGAIN_MS, WAKE_GRACE_MS } from '../../src/store/contract.ts'
import type { GroupCommit } from '../../src/store/group-commit.ts'
import { hasPostgres, PostgresServer, sql, viaPort } from '../fixtures/postgres-server.ts'
import { commitOf, T0, Writer } from './client.ts'
import { commitsTo, keyOf, newSchema, open, openTransaction, PATIENTLY, proxyTo, withSetting } from './postgres-lab.ts'

const a = keyOf('a')
const range = (length: number): number[] => Array.from({ length }, (_, n) => n)

async function expectOthersStored(commits: GroupCommit, prefix: string): Promise<void> {
  const outcomes = await Promise.all(range(20).map(n => commits.send(commitOf(keyOf(prefix + n), 0, { state: '1' }))))
  expect(outcomes.filter(({ kind }) => kind !== 'committed')).toEqual([])
}

const isPending = (promise: Promise<unknown>): Promise<boolean> =>
  Promise.race([promise.then(() => false), new Promise<boolean>(resolve => setImmediate(resolve, true))])

describe.skipIf(!hasPostgres)('PostgreSQL under strain', () => {
  let server: PostgresServer
  beforeAll(async () => void (server = await PostgresServer.start({ settings: { autovacuum: 'off' } })))
  afterAll(() => server.close())

  describe('20 ms away, other keys are stored while', () => {
    async function setUp({ timeout = 60_000, setting = 'statement_timeout=0' } = {}) {
      const proxy = await proxyTo(server.port)
      proxy.delayMs = 10
      const schema = newSchema()
      const store = await open(withSetting(viaPort(server.url, proxy.port), setting), { schema, timeout, lanes: 1 })
      return { proxy, schema, store, commits: commitsTo(store) }
    }
    /** Makes each write of a row take until the returned function is called. */
    async function slowDownRows(schema: string): Promise<() => Promise<unknown>> {
      await sql(
        server.url,
        `create table ${schema}.released ();
        create function ${schema}.slow() returns trigger language plpgsql as $$ begin
          while not exists (select from ${schema}.released) loop perform pg_sleep(0.05); end loop; return new; end $$;
        create trigger slow before insert on ${schema}.entry execute function ${schema}.slow()`,
      )
      return () => sql(server.url, `insert into ${schema}.released default values`)
    }

    test('an operator has locked 300 keys, which are stored once afterwards', async () => {
      const { schema, store, commits } = await setUp()
      const created = await Promise.all(
        range(300).map(n => commits.send(commitOf(keyOf(n), 0, { rows: [['r', '0']] }))),
      )
      const release = await openTransaction(
        server.url,
        `select from ${schema}.actor where key < '2' for update; select from ${schema}.entry for update`,
      )
      const locked = (created as { epoch: number }[]).map(({ epoch }, n) =>
        commits.send(commitOf(keyOf(n), epoch, { state: '1', rows: [['r', '1']], tells: [{ ...a, body: '1' }] })),
      )
      await expectOthersStored(commits, 'beside')
      await expectOthersStored(commits, 'later')
      expect([await isPending(Promise.race(locked)), await store.peek(keyOf(299))]).toEqual([true, null])
      await release()
      expect(await Promise.all(locked)).toEqual(created)
      expect((await store.messages({ limit: 999 })).items).toHaveLength(300)
      expect(commits.errors).toEqual([])
    })

    test('one commit exceeds statement_timeout, and fails with that cause', async () => {
      const { schema, store, commits } = await setUp({ setting: 'statement_timeout=700' })
      await slowDownRows(schema)
      const slow = commits.send(commitOf(a, 0, { state: '1', rows: [['r', '1']] }))
      await expectOthersStored(commits, 'beside')
      expect(await slow).toMatchObject({
        why: 'rejected',
        reason: expect.stringContaining('statement timeout') as string,
      })
      expect(await store.peek(a)).toBeNull()
    })

    test("one commit exceeds the store's own timeout, and is stored in the end", async () => {
      const { schema, commits } = await setUp({ timeout: 1_500 })
      const release = await slowDownRows(schema)
      const slow = commits.send(commitOf(a, 0, { rows: [['r', '1']] }))
      await expectOthersStored(commits, 'beside')
      await expectOthersStored(commits, 'later')
      await release()
      expect(await slow).toMatchObject({ kind: 'committed' })
    })

    test('one commit of a full batch hangs, and none of them meets the timeout', async () => {
      const { schema, store, commits } = await setUp({ timeout: 6_000 })
      const release = await slowDownRows(schema)
      const send = (n: number) =>
        commits.send(commitOf(keyOf(n), 0, { rows: n === 0 ? [['r', '1']] : [], tells: [{ ...a, body: '1' }] }))
      const [slow, ...others] = range(512).map(send)
      await Promise.all(others)
      expect(commits.errors).toEqual([])
      await release()
      await slow
      expect((await store.messages({ limit: 999 })).items).toHaveLength(512)
    })

    test('a large state crosses a slow link, in either direction', async () => {
      const { proxy, commits } = await setUp()
      const state = `"${'x'.repeat(2 ** 22)}"`
      proxy.bytesPerSecond = 50_000
      const large = commits.send(commitOf(a, 0, { state }))
      await expectOthersStored(commits, 'beside')
      expect(await isPending(large)).toBe(true)
      proxy.bytesPerSecond = Infinity
      expect(await large).toMatchObject({ kind: 'committed' })

      proxy.bytesPerSecond = 50_000
      const claim = commits.send({ kind: 'claim', ...a })
      await new Promise(setImmediate)
      await expectOthersStored(commits, 'later')
      expect(await isPending(claim)).toBe(true)
      proxy.bytesPerSecond = Infinity
      expect(await claim).toMatchObject({ state })
    })
  })

  describe('beside an open snapshot, the index entries that are read grow with the items of', () => {
    const ITEMS = 20_000
    const series = `from generate_series(1, ${ITEMS}) n`

    /** Fills a store, lets `work` empty it, and returns how many entries of the table's indexes it has read per item. */
    async function costOf(table: string, rows: string, work: (store: StateStore) => Promise<void>): Promise<number> {
      const schema = newSchema()
      const store = await open(`${server.url}?application_name=${schema}`, { schema, timeout: 60_000 })
      await sql(server.url, `set search_path = ${schema}; insert into ${table} select ${rows} ${series}`)
      await openTransaction(server.url, 'select')
      await work(store)
      await store.close()
      const sessions = `select from pg_stat_activity where application_name = '${schema}'`
      await expect.poll(() => sql(server.url, sessions), PATIENTLY).toEqual([])
      const [found] = await sql<{ read: number }>(
        server.url,
        `select sum(idx_tup_read)::int as read from pg_stat_user_indexes where relid = '${schema}.${table}'::regclass`,
      )
      expect(found!.read).toBeGreaterThan(0)
      return found!.read / ITEMS
    }

    test.each([
      ['tell', `'~' || lpad(nextval('counter')::text, 19, '0'), 'tell', 0, 0`],
      ['reminder', `n, 'reminder', 5, 5`],
    ])('an inbox of %ss', async (_, columns) => {
      const cost = await costOf('message', `'g', 'a', ${columns}, 0, 0, null, null, '1'`, async store => {
        const writer = new Writer(store)
        for (let handled = 0, epoch = 0; handled < ITEMS; handled += 100) {
          const page = await writer.inbox(a)
          expect(page).toHaveLength(100)
          epoch = await writer.commit(a, epoch, { messages: page.map(({ name }) => ({ kind: 'delete', name })) })
        }
      })
      expect(cost).toBeLessThan(8)
    })

    test('a sweep of reminders that are all due at one time', async () => {
      const cost = await costOf('message', `'g', n, 'tick', 'reminder', 5, 5, 5, 0, null, null, '1'`, async store => {
        let woken = 0
        for (let sweeps = 0; sweeps < ITEMS / 256 + 20; sweeps++)
          woken += (await store.sweep(['g'], T0, 256)).items.length
        expect(woken).toBe(ITEMS)
      })
      expect(cost).toBeLessThan(8)
    })

    test('an expiry of receipts', async () => {
      const cost = await costOf('receipt', `'g', 'a', n, n, '1'`, async store => {
        for (let page = 0; page < ITEMS / 200; page++) expect(await store.expire(T0, 200)).toBe(200)
      })
      expect(cost).toBeLessThan(8)
    })

    test("a writer's batches", async () => {
      const cost = await costOf('writer', `'other' || n, 1, 0, '{}'`, async store => {
        const writer = new Writer(store)
        const epoch = await writer.commit(a, 0, {})
        for (const n of range(3_000)) await writer.commit(a, epoch, n % 2 === 0 ? { state: '1' } : {})
      })
      expect((cost * ITEMS) / 3_000).toBeLessThan(8)
    })
  })

  test('a backlog delays no reminder, is written once, and is due for the sweep of format 1', async () => {
    const schema = newSchema()
    const store = await open(server.url, { schema, timeout: 60_000 })
    const now = T0 + WAKE_GRACE_MS + 1
    await new Writer(store).commit(keyOf('b'), 0, {
      tells: range(20_000).map(() => ({ ...a, body: '1' })),
      messages: [{ kind: 'remind', name: 'tick', body: '1', due: now }],
    })
    const pages: string[] = []
    for (let hasMore = true; hasMore;) {
      const { items, more } = await store.sweep(['g'], now, 256)
      pages.push(items.map(({ key }) => key).join(''))
      hasMore = more
    }
    expect(pages.slice(0, 7).join('')).toContain('b')

    const versions = `select max(xmin::text::bigint) from ${schema}.message where key = 'a'`
    const before = await sql(server.url, versions)
    expect((await store.sweep(['g'], now + 20 * WAKE_AGAIN_MS, 256)).items).toContainEqual(a)
    expect(await sql(server.url, versions)).toEqual(before)
    expect(await sql(server.url, `call ${schema}.sweep('["g"]', ${now}, ${now}, 1)`)).toEqual([{ result: [['a']] }])
  })

  test('a busy inbox gets a tell that is committed after later ones, and a reminder that is set in the past', async () => {
    const schema = newSchema()
    const writer = new Writer(await open(server.url, { schema }))
    const late = JSON.stringify([commitOf(keyOf('sender'), 0, { tells: [{ ...a, body: '"late"' }] })])
    const commitLate = await openTransaction(server.url, `select ${schema}.apply_batch('late', 1, 0, 0, '${late}')`)
    const epoch = await writer.commit(a, 0, { tells: range(3_000).map(() => ({ ...a, body: '1' })) })
    for (let page = await writer.inbox(a); page.length > 0; page = await writer.inbox(a)) {
      await writer.commit(a, epoch, { messages: page.map(({ name }) => ({ kind: 'delete', name })) })
    }
    await commitLate()
    await writer.commit(a, epoch, { messages: [{ kind: 'remind', name: 'past', body: '"past"', due: 0 }] })
    expect(await writer.bodies(a)).toEqual(['"past"', '"late"'])
  })
})
