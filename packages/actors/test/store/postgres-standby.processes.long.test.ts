import { describe, expect, onTestFinished, test } from 'vitest'
import { NEVER } from '../../src/store/contract.ts'
import { postgres } from '../../src/store/description.ts'
import { copyStore } from '../../src/store/sql/copy.ts'
import { hasPgBouncer, PostgresServer, sql, viaPort } from '../fixtures/postgres-server.ts'
import { commitOf, Writer } from './client.ts'
import { commitsTo, format1Sql, keyOf, open, PATIENTLY, proxyTo } from './postgres-lab.ts'

const [a, b] = [keyOf('a'), keyOf('b')]
const WAITING = `from pg_stat_activity where wait_event = 'SyncRep'`

/** A primary, which hides its warnings, and its synchronous standby. */
async function startPair() {
  const primary = await PostgresServer.start({ settings: { client_min_messages: 'error' } })
  onTestFinished(() => primary.close())
  const standby = await primary.startStandby()
  onTestFinished(() => standby.close())
  const seen = new Set<string>()
  /** Resolves when one more transaction waits for the standby, and fails if the call is answered instead. */
  async function expectToWait(call: Promise<unknown>, condition = 'true'): Promise<void> {
    let answer: unknown
    call.then(value => (answer = { value })).catch((error: unknown) => (answer = error))
    const status = async (): Promise<unknown> => {
      const { size } = seen
      const waiting = await sql<{ id: string }>(primary.url, `select backend_xid as id ${WAITING} and ${condition}`)
      for (const { id } of waiting) seen.add(id)
      return answer !== undefined || seen.size > size
    }
    await expect.poll(status, PATIENTLY).toBe(true)
    expect(answer).toBeUndefined()
  }
  const cancel = (): Promise<unknown> => sql(primary.url, `select pg_cancel_backend(pid) ${WAITING}`)
  const terminate = (): Promise<unknown> => sql(primary.url, `select pg_terminate_backend(pid) ${WAITING}`)
  return { primary, standby, expectToWait, cancel, terminate }
}

describe.skipIf(!hasPgBouncer)('with a synchronous standby', () => {
  describe.each(['directly', 'through PgBouncer', 'in format 1'])('%s', route => {
    async function setUp() {
      const pair = await startPair()
      const { primary } = pair
      const proxy = await proxyTo(route === 'through PgBouncer' ? await primary.startPgBouncer(20) : primary.port)
      await sql(primary.url, format1Sql('troupe'))
      const options = { schema: 'troupe', lanes: 8, timeout: 60_000, migrate: route !== 'in format 1' }
      const store = await open(viaPort(primary.url, proxy.port), options)
      return { ...pair, proxy, store, commits: commitsTo(store) }
    }

    test('a commit is not answered however its wait ends, and is stored by the promoted standby', async () => {
      const { primary, standby, proxy, commits, expectToWait, cancel, terminate } = await setUp()
      const { epoch } = (await commits.send(commitOf(a, 0, { state: '1' }))) as { epoch: number }
      await standby.stop()
      const deposit = commits.send(commitOf(a, epoch, { state: '101' }))
      await expectToWait(deposit)
      for (const endWait of [cancel, cancel, terminate, () => primary.crash().then(() => primary.restart())]) {
        await endWait()
        await expectToWait(deposit)
      }
      await primary.crash()
      await standby.promote()
      expect(await sql(standby.url, 'select state from troupe.actor')).toEqual([{ state: 1 }])
      proxy.target = standby.port
      proxy.cut()
      expect(await deposit).toEqual({ kind: 'committed', epoch })
      expect(await sql(standby.url, 'select state from troupe.actor')).toEqual([{ state: 101 }])
    })

    test('what only the primary has is not read out', async () => {
      const { standby, store, expectToWait, terminate } = await setUp()
      const reader = new Writer(store)
      await reader.commit(keyOf('other'), 0, {})
      await standby.stop()
      const receipts = [{ name: 'call', value: '1', expires: NEVER }]
      const lost = new Writer(store).commit(a, 0, { state: '1', receipts, tells: [{ ...b, body: '1' }] })
      await expectToWait(lost)
      await terminate()
      await expect(lost).rejects.toMatchObject({ code: 'store-unavailable' })
      await expect.poll(() => store.peek(a), PATIENTLY).not.toBeNull()
      const calls: Promise<unknown>[] = []
      for (const read of [
        () => reader.send({ kind: 'receipt', ...a, name: 'call' }),
        () => new Writer(store).bodies(b),
        () => new Writer(store).claim(b),
        () => new Writer(store).claim(a),
      ]) {
        calls.push(read())
        await expectToWait(calls.at(-1)!)
      }
      await standby.restart()
      expect(await Promise.all(calls)).toMatchObject([{ value: '1' }, ['1'], { epoch: 0 }, { state: '1' }])
    })
  })

  test('a commit waits for longer than statement_timeout', async () => {
    const { primary, standby, expectToWait } = await startPair()
    await sql(primary.url, 'alter role postgres set statement_timeout = 1000')
    const commits = commitsTo(await open(primary.url, { timeout: 60_000 }))
    await standby.stop()
    const outcome = commits.send(commitOf(a, 0, { state: '1' }))
    await expectToWait(outcome, `query_start < now() - interval '1.5 s'`)
    await standby.restart()
    expect(await outcome).toMatchObject({ kind: 'committed' })
  })

  test('commits that wait do not use up the connections of the server', async () => {
    const { primary, standby } = await startPair()
    const store = await open(primary.url, { timeout: 1_000 })
    await standby.stop()
    const threads = Array.from({ length: 40 }, () => commitsTo(store))
    const outcomes = Promise.all(threads.map((commits, n) => commits.send(commitOf(keyOf(n), 0, { state: '1' }))))
    await expect.poll(() => threads.every(({ errors }) => errors.length > 15), PATIENTLY).toBe(true)
    expect((await sql(primary.url, `select ${WAITING}`)).length).toBeLessThan(20)
    await standby.restart()
    expect((await outcomes).filter(({ kind }) => kind !== 'committed')).toEqual([])
  })

  test('a discard, a set-up and a copy fail if their wait is cancelled, and wait again when they are repeated', async () => {
    const { primary, standby, expectToWait, cancel } = await startPair()
    const { url } = primary
    const store = await open(url, { timeout: 60_000 })
    await new Writer(store).commit(a, 0, { messages: [{ kind: 'remind', name: 'tick', body: '1', due: NEVER }] })
    await (await open(url, { schema: 'source' })).close()
    for (const write of [
      () => store.discard({ ...a, name: 'tick' }, true),
      () => open(url, { schema: 'target', timeout: 60_000 }).then(opened => opened.close()),
      () => copyStore(postgres(url, { schema: 'source' }), postgres(url, { schema: 'target', timeout: 60_000 })),
    ]) {
      await standby.stop()
      const first = write()
      await expectToWait(first)
      await cancel()
      await expect(first).rejects.toThrow('no synchronous standby')
      const second = write()
      await expectToWait(second)
      await standby.restart()
      await second
    }
  })
})
