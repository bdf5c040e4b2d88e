// Logins in the URLs of servers are used, and no password is printed.
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { nodeSettings } from '../system/options/node-options.ts'
import { decodeLogin } from './login.ts'
import { nats, type NatsOptions, type NatsSettings } from './options.ts'

const settingsOf = (options: NatsOptions): NatsSettings => structuredClone(nats(options).options) as NatsSettings

test.each([
  ['nats://shop:word@h:1', ['nats://h:1'], { user: 'shop', password: 'word' }],
  ['tls://shop:a%40b%2F@h', ['tls://h'], { user: 'shop', password: 'a@b/' }],
  ['shop:a@b:/c%@[::1]:1', ['[::1]:1'], { user: 'shop', password: 'a@b:/c%' }],
  ['nats://word@h', ['nats://h'], { token: 'word' }],
  ['nats://u:p@h, nats://u:p@i,nats://j', ['nats://h', 'nats://i', 'nats://j'], { user: 'u', password: 'p' }],
])('%s', (url, servers, login) => {
  const settings = settingsOf({ servers: url })
  expect([settings.servers, decodeLogin(settings.login!)]).toEqual([servers, login])
})
test('credentials come before the URL', () => {
  expect(decodeLogin(settingsOf({ servers: 'u:p@h', credentials: { token: 't' } }).login!)).toEqual({ token: 't' })
  expect(settingsOf({ servers: 'u:p@h', credentials: '/a.creds' })).toEqual({ servers: ['h'], credentials: '/a.creds' })
})

const URL_WITH = 'nats://shop:made-up-word@h'
test.each<NatsOptions>([
  { servers: URL_WITH },
  { servers: 'nats://made-up-word@h' },
  { servers: 'h', credentials: { user: 'shop', password: 'made-up-word' } },
])('printed options show no password: %#', options => {
  const over = nats(options)
  expect(inspect(over)).toContain("login: '***'")
  const { login } = (JSON.parse(JSON.stringify(over)) as { options: { login: string } }).options
  expect(() => decodeLogin(login)).toThrow('JSON hides the login')
  expect([inspect(over), inspect(structuredClone(over)), JSON.stringify(over)].join()).not.toContain('made-up-word')
})
test.each([
  () => nats({ servers: `${URL_WITH}/path` }),
  () => nats({ servers: 'shop:made-up-word@h/path' }),
  () => nats({ servers: 'ws://shop:made-up-word@h' }),
  () => nats({ servers: [URL_WITH, 'nats://shop:other@i'] }),
  () => nats(URL_WITH as never),
  () => nats({ servers: 'h', credentials: '-----BEGIN USER NKEY SEED-----\nmade-up' }),
  () => nats({ servers: 'h', tls: { cert: 'a.pem', key: '-----BEGIN PRIVATE KEY-----\nmade-up' } }),
  () => nats({ servers: 'h', tls: '-----BEGIN PRIVATE KEY-----\nmade-up' as never }),
  () => nodeSettings({ name: 'a', over: URL_WITH as never }, 1, () => []),
  () => nodeSettings({ name: 'a', join: [URL_WITH] }, 1, () => []),
])('nor does the error of a wrong call: %#', call => {
  expect(call).toThrow(
    expect.objectContaining({ code: 'invalid-call', message: expect.not.stringContaining('made-up') }),
  )
})
