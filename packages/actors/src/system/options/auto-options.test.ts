import { expect, test } from 'vitest'
import { advertisedAddresses, listenAddress } from '../../runtime/hub/auto-addresses.ts'
import { postgres, sqlite } from '../../store/description.ts'
import { autoNodeSettings, withAutoDefaults } from './auto-options.ts'

const POSTGRES = postgres('postgres://')
const sockets = (): string[] => ['unix:/default']
const settingsOf = (options: object) =>
  autoNodeSettings(withAutoDefaults({ auto: true, ...options }, undefined), POSTGRES, 1, sockets)

test.each([
  [{}, '192.0.2.1', '192.0.2.1:0', '192.0.2.1:777'],
  [{}, '2001:db8::1', '[2001:db8::1]:0', '[2001:db8::1]:777'],
  [{ listen: 'tcp://0.0.0.0:4000' }, '192.0.2.1', '0.0.0.0:4000', '192.0.2.1:4000'],
  [{ advertise: 'tcp://a.example:4000' }, '192.0.2.1', '0.0.0.0:4000', 'a.example:4000'],
  [
    { listen: 'tcp://0.0.0.0:4000', advertise: 'tcp://a.example:4000', tls: {} },
    '192.0.2.1',
    '0.0.0.0:0',
    'a.example:777',
  ],
])('with %j and the route %s, a node listens at %s and advertises %s', (options, route, listens, advertises) => {
  const { listen, advertise } = settingsOf(options).auto!
  expect(listen.map(address => listenAddress(address, route))).toEqual([`psk://${listens}`])
  expect(advertisedAddresses([`psk://${listens.replace(/:0$/, ':777')}`], advertise, route)).toEqual([
    `psk://${advertises}`,
  ])
})

test('with SQLite, a node opens no port', () => {
  expect(autoNodeSettings(withAutoDefaults('auto', undefined), sqlite('a'), 1, sockets).auto!.listen).toEqual(sockets())
})

test.each([
  [{ auto: 'yes' }, 'true or false'],
  [{ over: { module: '' } }, 'exclude each other'],
  [{ expect: 2 }, 'leave out expect'],
  [{ paths: true }, 'needs the address'],
  [{ advertise: 'tcp://0.0.0.0:1' }, 'cannot connect'],
])('%j is refused', (options, why) => {
  expect(() => settingsOf(options)).toThrow(why)
})

test('a misspelling, a missing store and a dataDir without a name are refused', () => {
  expect(() => withAutoDefaults('Auto' as never, undefined)).toThrow("neither 'auto'")
  expect(() => autoNodeSettings(withAutoDefaults('auto', undefined), undefined, 1, sockets)).toThrow(
    'needs the option store',
  )
  expect(() => withAutoDefaults('auto', 'data')).toThrow('by its name')
})
