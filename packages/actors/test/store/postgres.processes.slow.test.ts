import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { StateStore } from '../../src/store/contract.ts'
import { postgres } from '../../src/store/description.ts'
import { openStore } from '../../src/store/sql/open.ts'
import { serverAt } from '../../src/store/sql/postgres/server.ts'
import {
  type Migration,
  migrationSql,
  POSTGRES_MIGRATIONS,
  postgresSchema,
} from '../../src/store/sql/postgres/schema.ts'
import { setUp } from '../../src/store/sql/postgres/setup.ts'
import { encode } from '../../src/store/values.ts'
import { hasPgBouncer, hasPostgres, PostgresServer, sql, viaPort } from '../fixtures/postgres-server.ts'
import type { TcpProxy } from '../fixtures/tcp-proxy.ts'
import { commitOf, Writer } from './client.ts'
import { storeContract } from './contract.ts'
import { expectRowsToFence, fencingContract } from './fencing.ts'
import { indexContract, IndexedGroup } from './indexes.ts'
import { jointCommitContract, jointOf, statesOf, storedKeys } from './joint-commits.ts'
import { processContract } from './processes.ts'
import {
  commitsTo,
  format1Sql,
  newSchema,
  open,
  openTransaction,
  PATIENTLY,
  proxyTo,
  withSetting,
} from './postgres-lab.ts'
import { runRandomBatches } from './random-batches.ts'
import { expectSample, useAsActors, useAsOperator } from './sample.ts'

const a = { group: 'g', key: 'a' }
const b = { group: 'g', key: 'b' }

/** The owner of key `a`, which counts in its state and tells `b` of each step. */
async function counter(store: StateStore) {
  const onRewound = vi.fn<() => void>()
  const commits = commitsTo(store, onRewound)
  const { epoch } = (await commits.send(commitOf(a, 0, { state: '0' }))) as { epoch: number }
  let count = 0
  const step = async (): Promise<string> => {
    const state = String(++count)
    return (await commits.send(commitOf(a, epoch, { state, tells: [{ ...b, body: state }] }))).kind
  }
  const expectEachStepOnce = async (): Promise<void> => {
    const steps = Array.from({ length: count }, (_, at) => String(at + 1))
    expect(await commits.retrying(() => new Writer(store).bodies(b))).toEqual(steps)
    expect((await commits.retrying(() => store.peek(a)))?.state).toBe(String(count))
  }
  const untilDown = (): Promise<void> => expect.poll(() => commits.attempts.at(-1), { interval: 5 }).toBe('failed')
  return { commits, onRewound, epoch, step, expectEachStepOnce, untilDown }
}

describe.skipIf(!hasPostgres)('the store in PostgreSQL', () => {
  let server: PostgresServer
  beforeAll(async () => {
    server = await PostgresServer.start({ settings: { password_encryption: 'md5' } })
    server.authenticate('host all app 127.0.0.1/32 md5')
    await sql(server.url, `create role app login password 'secret/word'; select pg_reload_conf()`)
  })
  afterAll(() => server.close())
  const asApp = (password = 'secret%2Fword'): string => server.url.replace('postgres@', `app:${password}@`)
  const startProxy = (): Promise<TcpProxy> => proxyTo(server.port)

  test('the renewal of a lease goes before a backlog of statements', async () => {
    const schema = newSchema()
    const { processes } = await open(server.url, { schema })
    const unlock = await openTransaction(server.url, `lock table ${schema}.process`)
    const backlog = Array.from({ length: 200 }, () => processes.beats('c'))
    const renewal = { id: 'p', cluster: 'c', pid: '1', beat: 1, isAlone: true, now: Date.now(), remove: [] }
    const renewed = processes.renew(renewal)
    // no statement can end yet, so only one that passes the backlog gets a spare connection
    const renewals = `select from pg_stat_activity where query like 'call "${schema}".renew_process%'`
    await expect.poll(() => sql(server.url, renewals), PATIENTLY).toHaveLength(1)
    await unlock()
    await Promise.all([renewed, ...backlog])
  })

  describe('directly, in a database that sorts by language', () => {
    let store: StateStore
    beforeAll(async () => {
      // PostgreSQL 13 and 14, and builds without ICU, have no such databases
      const url = await server
        .createDatabase(`template template0 locale_provider icu icu_locale 'en'`)
        .catch(() => server.url)
      store = await openStore(postgres(url, { schema: 'user' }))
    })
    afterAll(() => store.close())
    storeContract(() => store)
    jointCommitContract(() => store)
    fencingContract(() => store)
    processContract(() => store)
    indexContract(() => store)
  })

  describe.skipIf(!hasPgBouncer)('through PgBouncer in transaction mode', () => {
    let store: StateStore
    beforeAll(async () => {
      const description = postgres(viaPort(server.url, await server.startPgBouncer()), { schema: 'bounced' })
      const stores = await Promise.all([1, 2, 3].map(() => openStore(description)))
      store = stores.pop()!
      await Promise.all(stores.map(other => other.close()))
    })
    afterAll(() => store.close())
    storeContract(() => store)
  })

  describe('in format 1, which it may not migrate', () => {
    let store: StateStore
    beforeAll(async () => {
      await sql(server.url, format1Sql('older'))
      store = await openStore(postgres(server.url, { schema: 'older', migrate: false }))
    })
    afterAll(() => store.close())
    storeContract(() => store)

    test('an index is refused with advice', async () => {
      await expect(store.index.status('g')).rejects.toThrow(/needs format 2.*postgresSchema/)
      expect(await store.index.expire(Date.now(), 1)).toBe(0)
    })

    test('a joint commit is rejected whole', async () => {
      const keys = await storedKeys(store)
      const outcome = await commitsTo(store).send(jointOf(keys))
      expect(outcome).toMatchObject({ why: 'rejected', reason: expect.stringContaining('need format 2') })
      expect(await statesOf(store, keys)).toBe('000')
    })
  })

  describe.each([
    ['in format 2, which it may not migrate', false],
    ['migrated from format 2', true],
  ])('%s', (_, migrate) => {
    const options = { schema: newSchema(), migrate: false }
    let store: StateStore
    beforeAll(async () => {
      const { schema } = options
      const withGrants = postgresSchema({ schema, role: 'app' })
      await sql(server.url, migrationSql(schema, POSTGRES_MIGRATIONS.slice(0, 2)))
      await sql(server.url, withGrants.slice(withGrants.indexOf('grant usage on schema')))
      if (migrate) await (await openStore(postgres(server.url, { schema }))).close()
      store = await openStore(postgres(asApp(), options))
    })
    afterAll(() => store.close())
    fencingContract(() => store)

    test('a node without a row writes nothing', () => expectRowsToFence(store, postgres(asApp(), options)))

    test('a commit of a node is one statement', async () => {
      using query = vi.spyOn(pg.Client.prototype, 'query')
      const batch = new Writer(store).batch(commitOf(a, 0, { state: '1' }))
      await store.exchange({ ...batch, sender: { node: 'lone~1', isListed: false } })
      const sent = query.mock.calls.map(call => JSON.stringify(call)).filter(text => /lone~1|commit\\"/.test(text))
      expect(sent).toEqual([expect.stringContaining(migrate ? 'exchange_3' : 'apply_batch_2')])
    })
  })

  test('random batches have the same effects in formats 2 and 3, also when the other format repeats them', async () => {
    const [older, newer] = [newSchema(), newSchema()]
    for (const schema of [older, newer]) await sql(server.url, migrationSql(schema, POSTGRES_MIGRATIONS.slice(0, 2)))
    const withGrants = postgresSchema({ schema: newer, role: 'app' })
    await sql(server.url, `${withGrants} revoke execute on procedure ${newer}.exchange_3 from public, app`)
    const [current, previous] = [await open(server.url, { schema: newer }), await open(asApp(), { schema: newer })]
    const expected = await runRandomBatches([await open(server.url, { schema: older, migrate: false })])
    expect(await runRandomBatches([current, current, previous])).toEqual(expected)
  })

  test('a batch is refused if its node loses its row while the batch runs', async () => {
    const schema = newSchema()
    const store = await open(server.url, { schema, timeout: 30_000 })
    await sql(
      server.url,
      `insert into ${schema}.node values ('old', 'member', '[]', '');
      create function ${schema}.stall() returns trigger language plpgsql as $$ begin
        while exists (select from ${schema}.node) loop perform pg_sleep(0.01); end loop; return null; end $$;
      create trigger stall before insert on ${schema}.actor execute function ${schema}.stall()`,
    )
    const batch = new Writer(store).batch(commitOf(a, 0, { state: '1' }))
    const result = store.exchange({ ...batch, sender: { node: 'old', isListed: true } })
    await expect
      .poll(() => sql(server.url, `select from pg_stat_activity where wait_event = 'PgSleep'`), PATIENTLY)
      .toHaveLength(1)
    await sql(server.url, `delete from ${schema}.node`)
    expect([await result, await store.peek(a)]).toEqual([{ kind: 'expelled' }, null])
  })

  test.each([1, 2, 3])('a renamed schema of format %i uses only its own tables, or is refused', async format => {
    const [original, copy] = [newSchema(), newSchema()]
    const own = `select count(*) from "${original}".actor`
    await sql(
      server.url,
      `${migrationSql(original, POSTGRES_MIGRATIONS.slice(0, format))}
      alter schema ${original} rename to ${copy}; ${postgresSchema({ schema: original })}
      create function ${copy}.expire(days int) returns bigint language sql as '${own}'`,
    )
    await expect(open(server.url, { schema: copy, migrate: false })).rejects.toThrow(/renamed.*postgresSchema/)
    await useAsActors(await open(server.url, { schema: copy }))
    expect(await sql(server.url, own)).toEqual([{ count: '0' }])
    const routines = (schema: string): string => `proconfig from pg_proc where pronamespace = '${schema}'::regnamespace`
    const different = `select prosrc, ${routines(copy)}
      except select replace(prosrc, '"${original}"', '"${copy}"'), ${routines(original)}`
    expect(await sql(server.url, different)).toEqual([{ prosrc: own, proconfig: null }])
  })

  test('a joint commit that meets a lock stays whole, and holds up no claim of its other keys', async () => {
    const schema = newSchema()
    const store = await open(server.url, { schema })
    const commits = commitsTo(store)
    const [waiting, claimed] = [await storedKeys(store), await storedKeys(store)]
    const unlock = await openTransaction(server.url, `select from ${schema}.actor where key = 'c' for update`)
    const outcomes = [waiting, claimed].map(keys => commits.send(jointOf(keys)))
    expect(await commits.send({ ...claimed[0]!, kind: 'claim' })).toMatchObject({ state: '0' })
    expect([await outcomes[1], await statesOf(store, waiting)]).toEqual([{ kind: 'fenced' }, '000'])
    await unlock()
    await outcomes[0]
    expect([await statesOf(store, waiting), await statesOf(store, claimed)]).toEqual(['111', '000'])
  })

  test('a new index waits for a batch that has not seen it, and a repair for no lock', async () => {
    const schema = newSchema()
    const g = new IndexedGroup(await open(server.url, { schema }))
    const ops = JSON.stringify([commitOf({ group: g.group, key: 'a' }, 0, { state: '{}' })])
    const commit = await openTransaction(server.url, `select ${schema}.apply_batch('w', 1, 0, 0, '${ops}')`)
    await g.create()
    await commit()
    await g.store.index.scan(g, 10)
    await openTransaction(server.url, `select from ${schema}.actor for update`)
    await g.store.index.repair(g, await g.repairs())
    expect(await g.having('stale')).toBe('a')
  })

  test('writes at read committed, whatever the default is', async () => {
    const schema = newSchema()
    const store = await open(withSetting(server.url, 'default_transaction_isolation=serializable'), { schema })
    const triggers = ['actor', 'message', 'receipt'].map(
      table => `create trigger note after update or delete on ${schema}.${table} execute function ${schema}.note();`,
    )
    await sql(
      server.url,
      `create table ${schema}.levels (level text);
      create function ${schema}.note() returns trigger language plpgsql as $$
        begin insert into ${schema}.levels values (current_setting('transaction_isolation')); return null; end $$;
      ${triggers.join('')}`,
    )
    const writer = new Writer(store)
    await writer.commit(a, await writer.commit(a, 0, { events: ['1'] }), { state: '1' })
    await Promise.all([writer.claim(a), store.sweep(['g'], Date.now(), 9), store.expire(Date.now(), 9)])
    expect(await sql(server.url, `select distinct level from ${schema}.levels`)).toEqual([{ level: 'read committed' }])
  })

  describe('its tables', () => {
    test.each(['read committed', 'serializable'])('are created once by nodes that start together (%s)', async level => {
      const schema = newSchema()
      const url = `${server.url}?options=${encodeURIComponent(`-c default_transaction_isolation=${level.replace(' ', '\\ ')}`)}`
      const stores = await Promise.all(Array.from({ length: 10 }, () => open(url, { schema, timeout: 30_000 })))
      expect(await sql(server.url, `select id, format from ${schema}.store`)).toEqual([
        { id: stores[0]!.info.id, format: POSTGRES_MIGRATIONS.length },
      ])
      expect(new Set(stores.map(({ info }) => info.id)).size).toBe(1)
    })

    test('of format 1 open whole', async () => {
      await sql(server.url, readFileSync(join(import.meta.dirname, 'format-1.sql'), 'utf8'))
      await expectSample(await open(server.url, { schema: 'troupe' }))
    })

    test('can be published, before they are created and before they are migrated', async () => {
      const url = await server.createDatabase()
      await sql(url, readFileSync(join(import.meta.dirname, 'format-1.sql'), 'utf8'))
      await sql(url, 'create publication changes for all tables')
      await useAsActors(await open(url))
      await expectSample(await open(url, { schema: 'troupe' }))
      expect(await sql(url, 'select format from troupe.store')).toEqual([{ format: POSTGRES_MIGRATIONS.length }])
    })

    test('of format 1 serve a role that may not migrate, and are migrated under it, beside a backup', async () => {
      const url = await server.createDatabase()
      await sql(url, readFileSync(join(import.meta.dirname, 'format-1.sql'), 'utf8'))
      const upgrade = postgresSchema({ role: 'app' })
      await sql(url, upgrade.slice(upgrade.indexOf('grant usage on schema')).replace(/(?<=\.session), .*(?= to )/, ''))
      const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
      onTestFinished(() => warn.mockRestore())
      const store = await open(url.replace('postgres@', 'app:secret%2Fword@'), { schema: 'troupe' })
      expect(warn).toHaveBeenCalledWith(expect.stringMatching(/older format 1.*postgresSchema/))
      await expectSample(store)

      const { step, expectEachStepOnce } = await counter(store)
      await openTransaction(url, 'select from troupe.store, troupe.actor, troupe.message, troupe.writer')
      await sql(url, upgrade)
      const newCalls = `select from pg_stat_activity where usename = 'app' and query like 'call%exchange_3%'`
      await expect.poll(() => step().then(() => sql(url, newCalls)), { ...PATIENTLY, interval: 500 }).not.toEqual([])
      await expectEachStepOnce()
    })

    test('are migrated whole or not at all, and the previous release still opens them', async () => {
      const description = postgres(server.url, { schema: newSchema() })
      const migrate = async (...more: Migration[]): Promise<string> =>
        setUp(await serverAt(description), description, { migrations: [...POSTGRES_MIGRATIONS, ...more] })
      const id = await migrate()
      const added: Migration = s => `alter table ${s}.store add column extra text`
      await expect(migrate(added, () => 'select 1 / 0')).rejects.toThrow('division by zero')
      expect([await migrate(added), await migrate()]).toEqual([id, id])
    })

    test.each([
      ['of a newer format', 'update S.store set format = 99, oldest_format = 99', /format 99.*upgrade/],
      ['of another program', 'drop table S.store; create table S.store (city text)', /another program/],
      ['of another program, by other names', 'drop table S.store', /another program/],
      ['with one missing', 'drop table S.entry', /damaged.*entry/],
    ])('%s are refused', async (_, change, message) => {
      const schema = newSchema()
      await sql(server.url, `${postgresSchema({ schema })}${change.replaceAll('S.', `${schema}.`)}`)
      const opening = open(server.url, { schema })
      await expect(opening).rejects.toThrow(message)
      await expect(opening).rejects.toMatchObject({ code: 'store-unusable' })
    })

    test('can be created by an administrator, for a role that may not', async () => {
      const schema = newSchema()
      await expect(open(asApp(), { schema })).rejects.toThrow(/permission denied.*postgresSchema/)
      await expect(open(server.url, { schema, migrate: false })).rejects.toThrow(/no tables.*postgresSchema/)
      await sql(server.url, postgresSchema({ schema, role: 'app' }).repeat(2))
      const store = await open(asApp(), { schema })
      await useAsActors(store)
      expect(store.info.location).toBe(`postgres://127.0.0.1:${server.port}/postgres (schema ${schema})`)
    })

    test('hold values that operators can query as jsonb', async () => {
      const schema = newSchema()
      const state = encode({ balance: 7, 'odd\0': ['\0', '\uDC00', 5e-324] })
      await new Writer(await open(server.url, { schema })).commit(a, 0, { state })
      expect(await sql(server.url, `select jsonb_typeof(state::jsonb) from ${schema}.actor`)).toEqual([
        { jsonb_typeof: 'object' },
      ])
    })

    test('reject a value that is no JSON, and its neighbour is stored', async () => {
      const commits = commitsTo(await open(server.url))
      const outcomes = await Promise.all([
        commits.send(commitOf(a, 0, { state: '{' })),
        commits.send(commitOf(b, 0, { state: '1' })),
      ])
      expect(outcomes).toMatchObject([{ kind: 'failed', why: 'rejected' }, { kind: 'committed' }])
      expect(commits.errors).toEqual([])
    })

    test('are read by index, also with plans that were made while they were empty', async () => {
      const schema = newSchema()
      const store = await open(server.url, { schema, lanes: 1 })
      const tables = ['actor', 'entry', 'receipt', 'message'].map(table => `${schema}.${table}`)
      await sql(
        server.url,
        `${tables.map(table => `alter table ${table} set (autovacuum_enabled = off);`).join('')} analyze ${tables.join()}`,
      )
      await useAsActors(store)
      await sql(server.url, `${tables.map(table => `delete from ${table};`).join('')}`)
      const many = `from generate_series(1, 5000) n`
      await sql(
        server.url,
        `insert into ${schema}.actor select 'cart', 'k' || n, 1, 0, 'done', null, '1' ${many};
        insert into ${schema}.entry select 'cart', 'k' || n, 'row', '1' ${many};
        insert into ${schema}.receipt select 'cart', 'k' || n, 'call', 9e15, '1' ${many};
        insert into ${schema}.message select 'cart', 'k' || n, 'tick', 'reminder', 9e15, 9e15, 9e15, 0, null, null, '1' ${many}`,
      )
      await useAsActors(store)
      // listings are planned at each call, by the statistics that autovacuum keeps
      await sql(server.url, `analyze ${tables.join()}`)
      await useAsOperator(store)
      await store.close()
      const sessions = `select from pg_stat_activity where application_name = 'troupe' and datname = 'postgres' and query like '%"${schema}"%'`
      await expect.poll(() => sql(server.url, sessions)).toEqual([])
      const read = await sql<{ relname: string; rows: string }>(
        server.url,
        `select relname, seq_tup_read + (select sum(idx_tup_read) from pg_stat_user_indexes i where i.relid = t.relid) as rows
        from pg_stat_user_tables t where schemaname = '${schema}'`,
      )
      expect(read.filter(({ rows }) => Number(rows) > 0).length).toBeGreaterThanOrEqual(tables.length)
      // each of the two sweeps of the full table also reads one page for the repair of wake-ups
      const maxRows = (table: string): number => 1_000 + (table === 'message' ? 2 * 1_024 : 0)
      expect(read.filter(({ relname, rows }) => Number(rows) > maxRows(relname))).toEqual([])
    })
  })

  test("a claim that waits for the old owner's commit returns all of that commit", async () => {
    const schema = newSchema()
    const writer = new Writer(await open(server.url, { schema }))
    const epoch = await writer.commit(a, 0, { state: '0' })
    const old = new pg.Client(server.url)
    await old.connect()
    onTestFinished(() => old.end())
    await old.query('begin')
    const commit = commitOf(a, epoch, { state: '1', events: ['1'] })
    await old.query(`select ${schema}.apply_batch('old', 1, 0, 0, $1)`, [JSON.stringify([commit])])
    const claimed = writer.claim(a)
    await expect.poll(() => sql(server.url, 'select from pg_locks where not granted'), { interval: 5 }).toHaveLength(1)
    await old.query('commit')
    expect(await claimed).toMatchObject({ state: '1', inbox: { messages: [{ kind: 'event' }] } })
  })

  describe('opening it', () => {
    test('takes TLS from the URL, and refuses a certificate that it does not trust', async () => {
      const folder = mkdtempSync(join(tmpdir(), 'troupe-tls-'))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout server.key -out server.crt'
      const subject = '-subj /CN=localhost -addext subjectAltName=DNS:localhost,IP:127.0.0.1'
      execFileSync('openssl', `${request} ${subject}`.split(' '), { cwd: folder, stdio: 'ignore' })
      for (const name of ['server.key', 'server.crt']) server.writeFile(name, readFileSync(join(folder, name), 'utf8'))
      await server.restart({ ssl: 'on' })
      onTestFinished(() => server.restart({ ssl: 'off' }))

      const proxy = await startProxy()
      const url = `${viaPort(server.url, proxy.port)}?sslmode=verify-full`
      await expect(open(url)).rejects.toThrow(/self-signed.*sslrootcert/)
      const trusted = `${url}&sslrootcert=${encodeURIComponent(join(folder, 'server.crt'))}`
      const { step, expectEachStepOnce } = await counter(await open(trusted, { timeout: 1_000 }))
      const sessions = `select distinct ssl from pg_stat_ssl join pg_stat_activity using (pid) where application_name = 'troupe'`
      expect(await sql(server.url, sessions)).toEqual([{ ssl: true }])
      proxy.silence()
      expect(await step()).toBe('committed')
      proxy.cut()
      await expectEachStepOnce()
    })

    test('says what to install', () => {
      const program = `
        import { registerHooks } from 'node:module'
        registerHooks({ resolve: (name, context, next) => next(name === 'pg' ? 'not-installed' : name, context) })
        const { openStore } = await import(process.argv[1])
        await openStore(JSON.parse(process.argv[2])).catch(error => console.log(error.message))`
      const args = [new URL('../../src/store/sql/open.ts', import.meta.url).href, JSON.stringify(postgres(server.url))]
      expect(String(execFileSync(process.execPath, ['--input-type=module', '-e', program, ...args]))).toContain(
        'npm install pg',
      )
    })

    test.each<[string, () => string, string, RegExp]>([
      ['a wrong password', () => asApp('secret'), 'store-unusable', /check the user and the password/],
      ['a password with a bare /', () => asApp('1/secret'), 'store-unusable', /encodeURIComponent/],
      ['a port that is no number', () => asApp().replace(/:\d+\//, ':x/'), 'store-unusable', /URL cannot be used/],
      ['a missing database', () => `${asApp()}_none`, 'store-unusable', /create the database/],
      ['a server without TLS', () => `${asApp()}?sslmode=verify-full`, 'store-unusable', /sslmode/],
    ])('explains %s, without the password', async (_, url, code, message) => {
      const error = (await open(url()).catch((thrown: unknown) => thrown)) as Error
      expect(error).toMatchObject({ code, message: expect.stringMatching(message) as string })
      expect(`${error.stack} ${JSON.stringify(error)} ${JSON.stringify(error.cause)}`).not.toContain('secret')
    })

    test('gives up on a server that does not answer', async () => {
      const proxy = await startProxy()
      proxy.isBlackHole = true
      const opening = open(viaPort(server.url, proxy.port), { timeout: 50 })
      await expect(opening).rejects.toMatchObject({
        code: 'store-unavailable',
        message: expect.stringContaining('no answer') as string,
      })
    })
  })

  describe('when it fails', () => {
    test('a commit whose answer is lost counts once, on both paths', async () => {
      const proxy = await startProxy()
      const store = await open(viaPort(server.url, proxy.port))
      const { commits, epoch, step, expectEachStepOnce } = await counter(store)
      proxy.loseAnswer()
      expect(await commits.send(commitOf(a, epoch, { state: '0' }))).toEqual({ kind: 'committed', epoch })
      proxy.loseAnswer()
      expect(await step()).toBe('committed')
      expect(proxy.counts.lostAnswers).toBe(2)
      expect(commits.attempts).toEqual(['applied', 'failed', 'applied', 'failed', 'applied'])
      await expectEachStepOnce()
    })

    test('a silent connection is replaced, and its late batch changes nothing', async () => {
      const proxy = await startProxy()
      const schema = newSchema()
      await open(server.url, { schema })
      const store = await open(viaPort(server.url, proxy.port), { schema, timeout: 1_000 })
      const { commits, step, expectEachStepOnce } = await counter(store)
      proxy.silence()
      expect([await step(), await step()]).toEqual(['committed', 'committed'])
      expect(commits.errors[0]).toContain('no answer')
      await proxy.deliverLate()
      await expectEachStepOnce()
    })

    test('closing it does not wait for a silent server', async () => {
      const proxy = await startProxy()
      const store = await open(viaPort(server.url, proxy.port), { timeout: 600_000 })
      proxy.silence()
      proxy.isBlackHole = true
      const calls = Promise.allSettled([store.peek(a), ...[1, 2, 3].map(() => new Writer(store).claim(a))])
      await store.close()
      expect((await calls).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected', 'rejected'])
    })

    test('broken idle connections end neither the process nor the store', async () => {
      const proxy = await startProxy()
      const { step, expectEachStepOnce } = await counter(await open(viaPort(server.url, proxy.port)))
      proxy.cut()
      await sql(server.url, 'select')
      expect(await step()).toBe('committed')
      await expectEachStepOnce()
    })

    test('writes wait while the database only reads, and do not cling to its connections', async () => {
      await sql(server.url, 'create role reader login superuser')
      const store = await open(server.url.replace('postgres@', 'reader@'))
      const { commits, step, expectEachStepOnce, untilDown } = await counter(store)
      await sql(server.url, 'alter role reader set default_transaction_read_only = on')
      await sql(server.url, `select pg_terminate_backend(pid, 9999) from pg_stat_activity where usename = 'reader'`)
      const stepped = step()
      await untilDown()
      expect((await store.peek(a))?.state).toBe('0')
      await expect(new Writer(store).claim(b)).rejects.toThrow('read-only')
      // sessions that are open stay read-only, as after a failover
      await sql(server.url, 'alter role reader reset all')
      expect(await stepped).toBe('committed')
      expect(commits.attempts.join(' ')).toMatch(/^applied (failed )+applied$/)
      await expectEachStepOnce()
    })

    test('writes wait while the disk is full', async () => {
      const schema = newSchema()
      const { commits, step, expectEachStepOnce, untilDown } = await counter(await open(server.url, { schema }))
      await sql(
        server.url,
        `create function ${schema}.full() returns trigger language plpgsql as $$
          begin raise 'No space left on device' using errcode = 'disk_full'; end $$;
        create trigger is_full before insert on ${schema}.message execute function ${schema}.full()`,
      )
      const stepped = step()
      await untilDown()
      await sql(server.url, `drop trigger is_full on ${schema}.message`)
      expect(await stepped).toBe('committed')
      expect(commits.errors[0]).toContain('No space left')
      await expectEachStepOnce()
    })

    test('writes wait while the server refuses them all for lack of transaction ids', async () => {
      const schema = newSchema()
      const { commits, step, expectEachStepOnce, untilDown } = await counter(await open(server.url, { schema }))
      const refuse = (table: string): string =>
        `create trigger refuse before insert or update on ${schema}.${table} execute function ${schema}.refuse();`
      await sql(
        server.url,
        `create function ${schema}.refuse() returns trigger language plpgsql as $$
          begin raise 'no ids are left' using errcode = 'program_limit_exceeded'; end $$;
        ${refuse('actor')} ${refuse('writer')}`,
      )
      const stepped = step()
      await untilDown()
      await sql(server.url, `drop function ${schema}.refuse cascade`)
      expect(await stepped).toBe('committed')
      expect(commits.errors[0]).toContain('no ids are left')
      await expectEachStepOnce()
    })

    test('a crash loses no confirmed commit, even where commits are asynchronous by default', async () => {
      const settings = { synchronous_commit: 'off', wal_writer_delay: '10s' }
      await server.restart(settings)
      const { step, expectEachStepOnce, untilDown } = await counter(await open(server.url))
      await step()
      await server.crash()
      const stepped = step()
      await untilDown()
      await server.restart({ synchronous_commit: 'on' })
      expect(await stepped).toBe('committed')
      await expectEachStepOnce()
    })

    test('a restored backup is noticed at the next batch', async () => {
      const store = await open(server.url)
      const { commits, epoch, onRewound, step } = await counter(store)
      const restore = await server.backup()
      await step()
      // A sequence skips up to 32 numbers in a recovery.
      for (let n = 0; n < 100; n++) await commits.send({ kind: 'claim', ...a })
      const lost = (await commits.send({ kind: 'claim', ...a })) as { epoch: number }
      await restore()
      expect(await commits.send(commitOf(a, epoch, { state: '2' }))).toMatchObject({ kind: 'failed', why: 'rewound' })
      expect(onRewound).toHaveBeenCalled()
      const claimed = await commits.send({ kind: 'claim', ...a })
      expect(claimed).toMatchObject({ state: '0', epoch: expect.toSatisfy((next: number) => next > lost.epoch) })
    })
  })
})
