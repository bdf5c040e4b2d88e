import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { postgres, type PostgresDescription, sqlite } from './description.ts'
import { parseConnectionString } from './sql/postgres/url.ts'

const url = 'postgres://user:secret@localhost/shop'

test('descriptions are plain data, with their defaults', () => {
  expect(sqlite('data/store.sqlite')).toStrictEqual({ kind: 'sqlite', path: 'data/store.sqlite' })
  expect(postgres(url, { lanes: undefined })).toStrictEqual({
    kind: 'postgres',
    url,
    schema: 'troupe',
    lanes: 2,
    timeout: 3_000,
    migrate: true,
  })
})

test('a printed description shows no password', () => {
  expect(inspect({ store: postgres(url) })).not.toContain('secret')
  expect(JSON.stringify(postgres('host=h', { password: 'secret' }))).not.toContain('secret')
})

test.each([
  url,
  'postgres://user:a/secret@host/shop',
  'postgres://host/shop?sslpassword=secret',
  'postgres://host/shop?pass%77ord=secret',
  'postgres://host/shop?sslkey=secret',
  "host=h password = 'secret'",
])('the JSON of the store description %s hides its secret, and cannot be used as a store', text => {
  const json = JSON.stringify(postgres(text))
  expect(json).not.toContain('secret')
  expect(() => parseConnectionString((JSON.parse(json) as PostgresDescription).url)).toThrow('pass the URL itself')
})

test('a store description without a secret survives a round trip through JSON', () => {
  const store = postgres('postgres://user@host:5432/shop?sslmode=require')
  expect(JSON.parse(JSON.stringify(store))).toEqual(store)
})

test.each<[() => unknown, string]>([
  [() => postgres(undefined as never), 'not undefined'],
  [() => postgres(url.replace('postgres', 'mysql')), 'takes a URL'],
  [() => postgres(url, { schema: 'a"; drop schema b; --' }), 'lowercase letters'],
  [() => postgres(url, { schema: 'pg_temp' }), 'pg_'],
  [() => postgres(url, { lanes: 0 }), 'lanes'],
  [() => postgres(url, { timeout: Number.NaN }), 'timeout'],
  [() => postgres(url, { ssl: true } as never), "no option 'ssl'"],
  [() => postgres(url, { password: ['secret'] as never }), 'password must be'],
  [() => postgres(url, { ca: '/etc/secret.pem' }), 'sslrootcert'],
  [() => sqlite(url), 'not a URL'],
  [() => sqlite(''), 'path of a file'],
  [() => sqlite(':memory:'), 'temporary folder'],
])('a mistake is refused at once, without the password (%#)', (describe, message) => {
  expect(describe).toThrow(message)
  expect(describe).not.toThrow('secret')
})
