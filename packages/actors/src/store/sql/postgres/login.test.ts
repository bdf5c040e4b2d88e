// Which servers a store accepts, and which password it gives them.
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { beforeEach, expect, test } from 'vitest'
import { ScriptedPostgres, sqlError } from '../../../../test/store/scripted-postgres.ts'
import { postgres, type PostgresOptions } from '../../description.ts'
import { passwordInFile } from './password.ts'
import { serverAt } from './server.ts'

let server: ScriptedPostgres
beforeEach(() => void (server = new ScriptedPostgres()))

async function connector(
  query: string,
  options?: PostgresOptions,
): Promise<(signal?: AbortSignal) => Promise<unknown>> {
  const found = await serverAt(postgres(`postgres://app:secret@/db?host=db.invalid&${query}`, options))
  return (signal = new AbortController().signal) => found.connect(1_000, signal)
}
const connect = async (query = '', options?: PostgresOptions): Promise<unknown> => (await connector(query, options))()
const usedTls = (): boolean[] => server.clients.map(({ ssl }) => Boolean(ssl))

test.each<[string, PostgresOptions, string]>([
  ['service=shop', {}, 'service files'],
  ['gssencmode=require', {}, 'gssencmode'],
  ['sslcrldir=lists', {}, 'sslcrldir'],
  ['requirepeer=postgres', {}, 'requirepeer'],
  ['hostaddr=192.0.2.1,192.0.2.2', {}, 'one hostaddr for each host'],
  ['sslmode=disable', { ca: rootCertificates[0]! }, 'verifies nothing'],
  ['', { migrate: 'no' as never }, 'true or false'],
])('what cannot be honored is refused before a connection (%#)', async (query, options, message) => {
  await expect(connect(query, options)).rejects.toThrow(message)
  expect(server.clients).toEqual([])
})

test('an authority must be PEM', async () => {
  await expect(connect(`sslrootcert=${encodeURIComponent(import.meta.filename)}`)).rejects.toThrow('has no PEM text')
})

test('a PostgreSQL login tries TLS first, unless it is disabled', async () => {
  server.onLogin = ({ ssl }) => ssl || Promise.reject(sqlError('28000', 'no pg_hba.conf entry'))
  await connect()
  await expect(connect('sslmode=disable')).rejects.toThrow('use TLS')
  expect([usedTls(), server.statements]).toEqual([[true, false], []])
})

test.each([
  ['', 'The server does not support SSL connections', [true, false]],
  ['28000', 'no pg_hba.conf entry', [true, false]],
  ['EPROTO', 'unsupported protocol', [true, false]],
  ['28P01', 'password authentication failed', [true]],
  ['ECONNRESET', 'read ECONNRESET', [true]],
])(
  'a PostgreSQL login falls back to plain text only if the server refuses TLS, and the URL does not require it: %s %s',
  async (code, text, tried) => {
    server.onLogin = ({ ssl }) => ssl && Promise.reject(sqlError(code, text))
    await connect().catch(() => {})
    await expect(connect('sslmode=require')).rejects.toThrow(text)
    expect(usedTls()).toEqual([...tried, true])
  },
)

test('a failure with direct TLS names that option, and a closed store connects no more', async () => {
  server.onLogin = () => Promise.reject(sqlError('ECONNRESET'))
  await expect(connect('sslnegotiation=direct')).rejects.toThrow('remove sslnegotiation=direct')
  await expect((await connector(''))(AbortSignal.abort())).rejects.toThrow('has closed')
})

test.each(['primary', 'read-write'])('a standby is no %s server', async target => {
  await expect(connect(`target_session_attrs=${target}`)).rejects.toThrow('it is a standby')
})

test.each([
  ['require_auth=scram-sha-256', 'authenticationMD5Password', 'login method is md5'],
  ['require_auth=scram-sha-256', 'authenticationSASL', 'login method is none'],
  ['channel_binding=require', 'authenticationSASL', 'channel_binding=require needs'],
])('%s refuses a server that ends with %s', async (query, request, message) => {
  server.onLogin = client => client.askForPassword(request)
  await expect(connect(query)).rejects.toThrow(message)
})

test('a server that asks for the password twice is cut off', async () => {
  server.onLogin = client => client.askForPassword('authenticationSASL').then(() => client.askForPassword())
  await connect().catch(() => {})
  expect(server.openConnections).toBe(0)
})

test('a password function is asked each time, and its last password stands in while it fails', async () => {
  const passwords = ['', 'one', 'two', '']
  const sent: string[] = []
  server.onLogin = async client => {
    if (sent.push(await client.askForPassword()) === 3) throw sqlError('28P01')
  }
  const logIn = await connector('', { password: () => passwords.shift()! })
  await expect(logIn()).rejects.toThrow('the password function has failed: it must return a string')
  await logIn()
  await logIn()
  await expect(logIn()).rejects.toMatchObject({ kind: 'unavailable' })
  expect(sent).toEqual(['one', 'two', 'two'])
})

test('the first line of a password file that fits counts', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'troupe-passfile-'))
  const path = join(folder.path, 'passwords')
  writeFileSync(path, 'other:*:*:*:no\n*:5432:db:app:y\\:es\n*:*:*:*:no', { mode: 0o600 })
  expect(await passwordInFile(path, { host: 'db.invalid', port: 5432, database: 'db', user: 'app' })).toBe('y:es')
})
