// What is refused before a node tries to join: addresses at which nobody would find it.
import { expect, test } from 'vitest'
import type { Reach } from '../../core/peers/node-settings.ts'
import { type NodeOptions, nodeSettings } from './node-options.ts'

const tls = { key: 'key', cert: 'cert', ca: 'ca' }
const socketsOf = (cluster: string, name: string): string[] => [`unix:/${cluster}/${name}`]
const listening = (listen: string) => nodeSettings({ name: 'a', listen, tls }, 1, socketsOf)

test.each(['tcp://0.0.0.0:4000', 'tcp://[::]:4000', 'tcp://0:4000'])('%s is no address to tell others', address => {
  expect(() => listening(address)).toThrow(
    /to which other nodes cannot connect: set advertise .*, such as 'tcp:\/\/db1.example:4000'/,
  )
  const advertise = 'tcp://db1.example:31000'
  expect(nodeSettings({ name: 'a', listen: address, advertise, tls }, 1, socketsOf)).toMatchObject({
    listen: [address],
    advertise: [advertise],
  })
  expect(() => nodeSettings({ name: 'a', advertise: address, tls }, 1, socketsOf)).toThrow(
    /advertise is tcp.*cannot connect/,
  )
})
test.each(['localhost:4000', 'http://db1.example:4000', 'tcp://db1.example', 'db1.example/4000', ''])(
  "'%s' is none",
  address => {
    expect(() => listening(address)).toThrow(/listen has .* not an address: write 'unix:\/path', 'tcp:\/\/host:port'/)
  },
)
test.each(['tcp://10.0.0.0:4000', 'tcp://[::1]:4000', 'tcp://db1.example:4000'])('%s is one', address => {
  expect(listening(address).listen).toEqual([address])
})

const over = { module: 'file:///nats-worker.js', options: {} }
test.each<[string, Partial<NodeOptions>, Reach | undefined]>([
  ['nowhere, if that is wanted', { paths: false }, undefined],
  ['beside the socket of their node', {}, { socket: '/shop/a', tcp: undefined }],
  ['beside that which it is given', { listen: 'unix:/b' }, { socket: '/b', tcp: undefined }],
  [
    'at no port that nobody has asked for',
    { listen: 'tcp://db1.example:4000', tls },
    { socket: '/shop/a', tcp: undefined },
  ],
  [
    'at ports that the system chooses, where their node has one',
    { paths: true, listen: 'tcp://0.0.0.0:4000', advertise: 'tcp://db1.example:31000', tls },
    { socket: '/shop/a', tcp: { host: '0.0.0.0', port: 0, advertisedHost: 'db1.example' } },
  ],
  ['over a server by a socket alone', { over, expect: 1 }, { socket: '/shop/a', tcp: undefined }],
  [
    'over a server at the ports that are given, without certificates',
    { over, expect: 1, listen: 'tcp://[::1]:4000' },
    { socket: '/shop/a', tcp: { host: '[::1]', port: 4000, advertisedHost: '[::1]' } },
  ],
])('threads that talk can be reached %s', (_, options, paths) => {
  const settings = nodeSettings({ name: 'a', cluster: 'shop', ...options }, 1, socketsOf)
  expect(settings.paths).toEqual(paths)
  if (options.over !== undefined) expect(settings).toMatchObject({ listen: [], advertise: [] })
})
test('what makes no sense for them is refused', () => {
  expect(() => nodeSettings({ name: 'a', paths: 1 as never }, 1, socketsOf)).toThrow(
    /paths is 1; it must be true or false/,
  )
})

const secret = 'sixteen characters'
test.each([
  [{}, 'give tls: { key, cert, ca }'],
  [{ insecure: true }, 'insecure: true needs a secret, too'],
  [
    { insecure: true, secret, join: ['tcp://db1.example:4000'] },
    'insecure: true works only for addresses of this machine',
  ],
])('TCP without TLS is refused with %j', (more, why) => {
  expect(() => nodeSettings({ name: 'a', listen: 'tcp://127.0.0.1:4000', ...more }, 1, socketsOf)).toThrow(why)
})
test('TCP without TLS is for one machine, and who has the secret', () => {
  const options = { name: 'a', listen: 'tcp://127.0.0.1:4000', insecure: true, secret }
  expect(nodeSettings(options, 1, socketsOf)).toMatchObject({ insecure: true, secret })
})

test.each([0, 1.5, 1_025, '3'])('expect: %j is refused', size => {
  expect(() => nodeSettings({ name: 'a', expect: size as number }, 1, socketsOf)).toThrow(
    /expect is .*; it must be an integer from 1 to 1024/,
  )
})

test.each([-1, Number.NaN, '5s'])('within: %j is refused', within => {
  expect(() => nodeSettings({ name: 'a', within: within as number }, 1, socketsOf)).toThrow(
    /within is .*; it must be a number of ms/,
  )
})

test.each<[Partial<NodeOptions>, number]>([
  [{}, 1],
  [{ join: ['a', 'b', 'c'] }, 3],
  [{ join: ['a', 'b'] }, 2],
  [{ join: ['b', 'c'] }, 3],
  [{ join: ['b', 'c'], hosts: false }, 2],
  [{ join: ['tcp://shop.example:4000'], expect: 2 }, 3],
])('plannedNodes of node a with %j is %i', (options, count) => {
  expect(nodeSettings({ name: 'a', tls, ...options }, 1, socketsOf).plannedNodes).toBe(count)
})

test.each<[Partial<NodeOptions>, number]>([
  [{}, 1],
  [{ join: ['b'] }, 1],
  [{ join: ['a', 'a', 'a'] }, 1],
  [{ join: ['a', 'b'] }, 2],
  [{ join: ['b', 'c'] }, 2],
  [{ join: ['a', 'b', 'c'] }, 2],
  [{ join: ['a', 'b', 'c', 'd', 'e'] }, 3],
  [{ join: ['tcp://db1.example:4000', 'tcp://db2.example:4000', 'tcp://db3.example:4000'] }, 2],
  [{ join: ['tcp://192.0.2.1:4000'] }, 1],
  [{ join: ['tcp://[2001:db8::1]:4000'] }, 1],
  [{ join: ['tcp://localhost:4000'] }, 1],
  [{ join: ['tcp://shop.example:4000'], hosts: false }, 1],
  [{ join: ['a', 'b', 'c'], expect: 1 }, 1],
])('a node with the options %j founds a cluster only once %i nodes are present', (options, count) => {
  expect(nodeSettings({ name: 'a', tls, ...options }, 1, socketsOf).expect).toBe(count)
})

test.each<Partial<NodeOptions>>([
  { over },
  { join: ['tcp://shop-nodes:4000'], tls },
  { join: ['tcp://1shop:4000'], tls },
])('node options that give no number of nodes need the option expect: %j', options => {
  expect(() => nodeSettings({ name: 'a', ...options }, 1, socketsOf)).toThrow('set expect to more than half')
})
