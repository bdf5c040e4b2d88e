// How the host names in `join` become addresses.
import { expect, test } from 'vitest'
import { SeedAddresses } from './seed-addresses.ts'

/** `answers`: what DNS says at each lookup; undefined is a failure. */
function seeds(join: string[], answers: (string[] | undefined)[], own: string[] = []): SeedAddresses {
  return new SeedAddresses(join, own, async () => answers.shift() ?? Promise.reject(new Error('ENOTFOUND')))
}

test('a name stands for all its addresses, follows them, and keeps them while DNS fails', async () => {
  const all = seeds(['tcp://shop:4000'], [['192.0.2.2', '192.0.2.1'], ['192.0.2.3'], undefined])
  expect(await all.resolve()).toEqual(['tcp://shop:4000 (192.0.2.1)', 'tcp://shop:4000 (192.0.2.2)'])
  expect(await all.resolve()).toEqual(['tcp://shop:4000 (192.0.2.3)'])
  expect(await all.resolve()).toEqual(['tcp://shop:4000 (192.0.2.3)'])
})
test('a name is dialed as it is written until it has had a second address', async () => {
  const all = seeds(['tcp://shop:4000'], [undefined, ['192.0.2.1'], ['192.0.2.2']])
  expect([await all.resolve(), await all.resolve()]).toEqual([['tcp://shop:4000'], ['tcp://shop:4000']])
  expect(await all.resolve()).toEqual(['tcp://shop:4000 (192.0.2.2)'])
})
test("IP addresses, sockets and the node's own name are not looked up", async () => {
  const join = ['tcp://192.0.2.1:1', 'tcp://[::1]:1', 'unix:/a', 'tcp://db1:1']
  const all = seeds(join, [], ['tcp://db1:1'])
  expect([all.hasNames, await all.resolve()]).toEqual([false, join])
})
