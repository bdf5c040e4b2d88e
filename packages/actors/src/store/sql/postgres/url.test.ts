import pg from 'pg'
import { expect, test } from 'vitest'
import { type Endpoint, endpointsOf, parseConnectionString } from './url.ts'

const endpoints = (text: string): Endpoint[] =>
  endpointsOf(parseConnectionString(text), { host: 'localhost', port: 5432 })

test.each([
  'postgresql://postgres.project:p%40ss%2F%C3%A9@pooler.example:6543/postgres?pgbouncer=true',
  'postgres://admin@server:a@b:c+d@db.example:1/shop#remark',
  'postgres://u:100%zz y@db.example:1/my%20shop',
  'postgres://u:p@[2001:db8::1]:1/shop\n',
  'postgres://u:p@/shop?host=/cloudsql/project:region:db&port=1',
  'postgres://u:p@%2Frun%2Fpostgresql:1/shop?user=v&password=a+b%2B&port=',
])('%j means what it means to pg', url => {
  const { user, password, database, host, port } = new pg.Client(url)
  expect(parseConnectionString(url)).toMatchObject({ user, password, dbname: database })
  expect(endpoints(url)).toEqual([{ host, address: host, port }])
})

test.each(['postgres://a:1,[::1],b:3/shop', 'postgres://?host=a,::1,b&port=1,,3', 'host=a,::1,b port=1,,3'])(
  '%s has three hosts',
  text => {
    expect(endpoints(text).map(({ host, port }) => `${host} ${port}`)).toEqual(['a 1', '::1 5432', 'b 3'])
  },
)

test('pairs may have quotes and escapes', () => {
  expect(parseConnectionString(String.raw` user = a\ b password='c \'d\\' dbname='' `)).toEqual({
    user: 'a b',
    password: "c 'd\\",
  })
})

test.each([
  ['postgres://u:secret/shop', 'a port must be'],
  ['postgres://u:1#secret@h/shop', 'encodeURIComponent'],
  ['postgres://h/shop&password=secret', 'inside another parameter'],
  ['postgres://u:secret@h/one?dbname=other', 'in its path'],
  ['host=h;pwd=secret', 'a host must be'],
  ['user= password=secret', 'inside another parameter'],
  ['dbname=postgres://u:secret@h', 'inside another parameter'],
  ['password=my secret', 'single quotes'],
  ["password='secret", 'single quotes'],
  ['host=a,b,c port=1,2', 'one for each host'],
])('%s is refused, and not quoted', (text, advice) => {
  expect(() => endpoints(text)).toThrow(advice)
  expect(() => endpoints(text)).not.toThrow('secret')
})
