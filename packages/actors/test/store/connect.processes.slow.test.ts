// Connection strings, TLS and passwords, against a server with a private authority and one without TLS.
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import tls from 'node:tls'
import { inspect } from 'node:util'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { createSystem } from '../../src/index.ts'
import { postgres, type PostgresOptions, sqlite } from '../../src/store/description.ts'
import { copyStore } from '../../src/store/sql/copy.ts'
import { openStore } from '../../src/store/sql/open.ts'
import { serverAt } from '../../src/store/sql/postgres/server.ts'
import { Clock } from '../../src/runtime/lanes/clock.ts'
import { NodeStore } from '../../src/system/storage/node-store.ts'
import { hasPostgres, PostgresServer, sql } from '../fixtures/postgres-server.ts'
import { Writer } from './client.ts'

const KEY = { group: 'g', key: 'a' }
const SOON = { timeout: 20_000 }
const never = (): Promise<string> => new Promise(() => {})

describe.runIf(hasPostgres)('connecting to PostgreSQL', () => {
  let folder: string
  let secure: PostgresServer
  let plain: PostgresServer
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8')

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'troupe-connect-'))
    chmodSync(folder, 0o733) // for the socket of the server, which may run as another user
    for (const name of ['localhost', 'client']) {
      const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name}`
      const more = `-addext subjectAltName=DNS:${name} -keyout ${name}.key -out ${name}.crt`
      execFileSync('openssl', `${request} ${more}`.split(' '), { cwd: folder, stdio: 'ignore' })
    }
    execFileSync('openssl', 'pkey -in client.key -aes128 -passout pass:secret -out locked.key'.split(' '), {
      cwd: folder,
    })
    writeFileSync(join(folder, 'empty.crt'), '')
    for (const [name, mode] of [
      ['pgpass', 0o600],
      ['public', 0o644],
    ] as const) {
      writeFileSync(join(folder, name), '*:*:*:other:wrong\nlocalhost:*:postgres:app:secret\n')
      chmodSync(join(folder, name), mode)
    }
    plain = await PostgresServer.start({ settings: { default_transaction_read_only: 'on' } })
    secure = await PostgresServer.start()
    secure.writeFile('server.key', read('localhost.key'))
    secure.writeFile('server.crt', read('localhost.crt'))
    secure.writeFile('client.crt', read('client.crt'))
    secure.authenticate(`hostnossl all tls,client all reject
      hostssl all open all reject
      host all app,tls,rotating,open all scram-sha-256
      host all clear all password
      hostssl all client all cert`)
    await secure.restart({ ssl: 'on', ssl_ca_file: 'client.crt', unix_socket_directories: folder })
    for (const role of ['app', 'tls', 'rotating', 'clear', 'client', 'open'])
      await sql(secure.url, `create role ${role} superuser login password 'secret'`)
  }, 60_000)
  afterAll(async () => {
    await Promise.all([secure.close(), plain.close()])
    rmSync(folder, { recursive: true })
  })
  afterEach(() => void vi.unstubAllEnvs())

  const expand = (text: string): string =>
    text
      .replace(/^\/\//, 'postgres://')
      .replace('$DB', 'localhost:$PORT/postgres')
      .replace('$IP', '127.0.0.1:$PORT/postgres')
      .replace('$CA', '$DIR/localhost.crt')
      .replace('$PORT', String(secure.port))
      .replace('$PLAIN', String(plain.port))
      .replace('$SOCKET', encodeURIComponent(folder))
      .replaceAll('$DIR', folder)
      .replaceAll(/pem\((.+?)\)/g, (_, name: string) => encodeURIComponent(read(name)))
      .replaceAll(/base64\((.+?)\)/g, (_, name: string) => btoa(read(name)))

  /** Logs in, and returns how the server sees the connection. */
  async function connect(text: string, options?: PostgresOptions): Promise<string> {
    const server = await serverAt(postgres(expand(text), options))
    const client = await server.connect(10_000, new AbortController().signal)
    onTestFinished(() => client.end())
    const { rows } = await client.query(
      `select ssl, current_setting('port')::int as port from pg_stat_ssl where pid = pg_backend_pid()`,
    )
    expect(rows[0].port).toBe(secure.port)
    return rows[0].ssl ? 'tls' : 'plain'
  }
  function setVariables(variables: Record<string, string> = {}): void {
    for (const [name, value] of Object.entries({ PGPASSWORD: '', PGPASSFILE: '$DIR/none', ...variables }))
      vi.stubEnv(name, expand(value))
  }

  test.for<[string, string, Record<string, string>?]>([
    ['//app:secret@$DB?pgbouncer=true&schema=public&connect_timeout=15\n', 'tls'],
    ['//tls:secret@$IP', 'tls'],
    ['//open:secret@$DB', 'plain'],
    ['//app:secret@$DB?sslmode=disable', 'plain', { PGSSLMODE: 'require' }],
    ['//tls:secret@$DB', 'tls', { PGSSLROOTCERT: '$CA' }],
    ['//app:secret@$DB?sslmode=prefer&sslrootcert=pem(localhost.crt)', 'tls'],
    ['//app:secret@$DB?sslmode=require&channel_binding=require&sslrootcert=$CA', 'tls'],
    ['//app:secret@$DB?channel_binding=prefer&require_auth=scram-sha-256', 'tls'],
    ['//app:secret@$IP?sslmode=no-verify', 'tls'],
    ['//app:secret@$IP?sslmode=require&uselibpqcompat=true', 'tls'],
    ['//app:secret@$IP?sslmode=verify-ca&uselibpqcompat=true&sslrootcert=$CA', 'tls'],
    ['//app:secret@$DB?hostaddr=127.0.0.1&sslrootcert=$CA', 'tls'],
    ['//client@$DB?sslrootcert=$CA&sslcert=pem(client.crt)&sslkey=pem(client.key)', 'tls'],
    ['//client@$DB?sslrootcert=$CA&sslcert=$DIR/client.crt&sslkey=$DIR/locked.key&sslpassword=secret', 'tls'],
    ['//postgres@$SOCKET:$PORT', 'plain'],
    ['///postgres?host=$DIR&port=$PORT&user=app', 'plain'],
    ['//postgres@localhost:$PLAIN,$DB', 'tls'],
    ['//postgres@$SOCKET:1,localhost:$PLAIN,$DB?target_session_attrs=read-write', 'tls'],
    ["host=localhost port = $PORT user=app password='secret' dbname=postgres sslrootcert=$CA", 'tls'],
    ['//app@$DB?passfile=$DIR/pgpass', 'tls'],
    [
      '//',
      'tls',
      { PGHOST: 'localhost', PGPORT: '$PORT', PGUSER: 'app', PGDATABASE: 'postgres', PGPASSWORD: 'secret' },
    ],
  ])('%j connects (%s)', async ([text, transport, variables]) => {
    setVariables(variables)
    expect(await connect(text)).toBe(transport)
  })

  test.for<[string, RegExp, Record<string, string>?]>([
    ...['allow', 'prefer', 'require', 'verify-ca', 'verify-full', 'misspelt'].flatMap((mode): [string, RegExp][] => [
      [`//app:secret@$DB?sslmode=${mode}`, /self-signed.*option `ca`.*no-verify/],
      [`//app:secret@$IP?sslmode=${mode}&sslrootcert=$CA`, /host name that the certificate has/],
      [`//postgres@localhost:$PLAIN?sslmode=${mode}`, /sslmode=disable/],
    ]),
    ['//app:secret@$DB', /option `ca`/, { PGSSLROOTCERT: '$DIR/client.crt' }],
    ['//app:secret@$DB?ssl=true', /option `ca`/],
    ['//app:secret@$DB', /option `ca`/, { PGSSLMODE: 'prefer' }],
    ['//app:secret@$DB?sslrootcert=$DIR/client.crt', /option `ca`/, { PGSSLMODE: 'no-verify' }],
    ['//app:secret@$DB?sslrootcert=system', /option `ca`/],
    ['//app:secret@$DB?sslrootcert=system&sslmode=no-verify', /verifies nothing/],
    ['//app:secret@$DB?sslrootcert=$DIR/empty.crt', /no PEM text/],
    ['//app:secret@$DB?sslrootcert=$DIR/none.crt', /ENOENT.*none.crt/],
    ['//tls:secret@$DB?sslmode=disable', /use TLS, with sslmode/],
    ['//client@$DB?sslrootcert=$CA', /in sslcert and sslkey/],
    ['//client@$DB?sslkey=base64(client.key)', /sslkey must be PEM text or a file/],
    ['//client@$DB?sslkey=pem(locked.key)&sslpassword=secret2', /sslpassword/],
    ['//clear:secret@$DB?sslmode=no-verify&channel_binding=require', /channel_binding=prefer/],
    ['//postgres@$DB?sslmode=no-verify&channel_binding=require', /channel_binding=prefer/],
    ['//clear:secret@$DB?require_auth=!password', /method is password/],
    ['//app@$DB?passfile=$DIR/public', /asks for a password.*0600/],
    ['//app:secret@$DB?options=-c%20nothing%3D1', /remove that setting/],
    ['//app:secret@$DB?service=shop', /pairs of the service/],
    ['//app:secret@$DB?gssencmode=require', /use sslmode/],
    ['//postgres@localhost:$PLAIN,$DB?target_session_attrs=standby', /needs the primary/],
  ])('%s is refused with %s', async ([text, advice, variables]) => {
    setVariables(variables)
    const error: unknown = await openStore(postgres(expand(text))).catch((thrown: unknown) => thrown)
    expect(error).toMatchObject({ code: 'store-unusable', message: expect.stringMatching(advice) })
    expect(inspect(error)).not.toMatch(new RegExp(`secret|PRIVATE|${btoa('-----BEGI')}`))
  })

  test('an authority can be text', async () => {
    for (const ca of [
      Buffer.from(read('client.crt') + read('localhost.crt')),
      read('localhost.crt').replaceAll('\n', '\\n'),
    ])
      expect(await connect('//app:secret@$DB', { ca })).toBe('tls')
    await expect(connect('//app:secret@$DB', { ca: read('client.crt') })).rejects.toThrow('self-signed')
  })

  test('a method that the URL rules out never gets the password', async () => {
    const password = vi.fn<() => string>(() => 'secret')
    await expect(connect('//clear@$DB?require_auth=scram-sha-256', { password })).rejects.toThrow('require_auth')
    expect(password).not.toHaveBeenCalled()
  })

  test('of several hosts, a new connection finds the one that has become writable', async () => {
    const [first, second] = [await PostgresServer.start(), plain]
    onTestFinished(() => first.close())
    onTestFinished(() => second.restart({ default_transaction_read_only: 'on' }))
    const server = await serverAt(postgres(`postgres://postgres@127.0.0.1:${first.port},127.0.0.1:${second.port}`))
    const port = async (): Promise<number> => {
      const client = await server.connect(10_000, new AbortController().signal)
      await client.end()
      return client.port
    }
    expect(await port()).toBe(first.port)
    await first.crash()
    await expect(port()).rejects.toMatchObject({
      kind: 'unavailable',
      message: expect.stringMatching(/ECONNREFUSED.*standby/),
    })
    await second.restart({ default_transaction_read_only: 'off' })
    expect(await port()).toBe(second.port)
    await first.restart()
    expect(await port()).toBe(second.port)
  })

  test("the store's thread trusts what the program trusts", async () => {
    const before = tls.getCACertificates()
    onTestFinished(() => tls.setDefaultCACertificates(before))
    tls.setDefaultCACertificates([read('localhost.crt')])
    await using system = await createSystem({
      threads: 1,
      store: postgres(expand('//tls:secret@$DB?sslrootcert=system')),
    })
    expect(system.health().store?.id).toBeDefined()
  })

  test('copyStore takes a password function and an authority', async () => {
    const file = sqlite(join(folder, 'store.sqlite'))
    const store = await openStore(file)
    await new Writer(store).commit(KEY, 0, { state: '1' })
    await store.close()
    const options = { schema: 'copied', password: async () => 'secret', ca: read('localhost.crt') }
    expect(await copyStore(file, postgres(expand('//tls@$DB'), options))).toMatchObject({ keys: 1 })
  })

  describe.for([0, 1])('with %i threads', { timeout: 60_000 }, threads => {
    /** Returns a function that reads from the store, and gives `ok` or the error. */
    function reader(options: PostgresOptions): () => Promise<string> {
      const description = postgres(expand('//rotating@$DB'), options)
      const store = new NodeStore({ description, isInDataDir: false }, new Clock().origin, threads > 0, () => {})
      onTestFinished(() => store.close())
      return () => store.call('peek', [KEY]).then(() => 'ok', String)
    }
    async function rotate(password: string): Promise<void> {
      const sessions = `from pg_stat_activity where usename = 'rotating'`
      await sql(secure.url, `alter role rotating password '${password}'`)
      await expect.poll(() => sql(secure.url, `select pg_terminate_backend(pid) ${sessions}`), SOON).toEqual([])
    }

    test('a password function may fail, hang and rotate', async () => {
      let vault: () => Promise<string> = never
      const peek = reader({ password: () => vault(), timeout: 500 })
      const sealed = (): Promise<string> => Promise.reject(new Error('cannot renew monday'))
      for (const [valid, answer, outcome] of [
        ['monday', never, /password function has failed: no answer within/],
        ['monday', async () => (() => 'monday') as never, /must return a string that is not empty$/],
        ['monday', async () => 'monday', /^ok/],
        ['monday', never, /^ok/],
        ['monday', sealed, /^ok/],
        ['tuesday', sealed, /authentication failed.*password function has failed: cannot renew \*\*\*/],
        ['tuesday', async () => 'tuesday', /^ok/],
      ] as const) {
        vault = answer
        await rotate(valid)
        await expect.poll(peek, SOON).toMatch(outcome)
      }
    })

    test('a password function that always exceeds the timeout opens the store', async () => {
      await rotate('monday')
      await expect.poll(reader({ password: () => sleep(400, 'monday'), timeout: 300 }), SOON).toBe('ok')
    })

    test('a new PGPASSWORD counts', async () => {
      const peek = reader({})
      for (const password of ['monday', 'tuesday']) {
        vi.stubEnv('PGPASSWORD', password)
        await rotate(password)
        await expect.poll(peek, SOON).toBe('ok')
      }
    })
  })
})
