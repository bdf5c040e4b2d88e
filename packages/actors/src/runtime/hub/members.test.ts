// Where members are, so that those who vote are not all on one machine; and what becomes of a link that is not wanted.
import { expect, test } from 'vitest'
import { nodeIdOf } from '../../core/membership/roster.ts'
import { HubMembers, type MembersParts, packAbout, placesOf } from './members.ts'

test.each([
  { addresses: ['tcp://db1.example:4000'], machine: undefined, on: 'db1.example' },
  { addresses: ['unix:/run/a.sock', 'tcp://[::1]:4000'], machine: undefined, on: '[::1]' },
  { addresses: ['nats:a~1'], machine: 'db1', on: 'db1' },
  // of an earlier release
  { addresses: ['nats:a~1'], machine: undefined, on: '' },
])('a member at $addresses is on the machine "$on"', ({ addresses, machine, on }) => {
  const about = packAbout({ threads: [], behaviors: [], zone: 'north', ...(machine && { machine }) })
  expect(placesOf({ about, addresses })).toEqual(['north', on])
})

// A node that had just begun let a restarted one in, then heard of that one's earlier life, and gave the new life up for
// good. Admitted by the others a moment later, it was told that it had been declared down.
test('a node whose name turns out to be taken loses its connection, and may come again', () => {
  const done: string[] = []
  const link = { attached: false, cut: () => done.push('cut'), peer: { release: 0 } }
  const parts = {
    links: { get: () => link, giveUp: () => done.push('given up') },
    hub: { end: () => done.push('ended'), tellKeeper() {} },
    lease: { renew() {} },
    now: () => 0,
    news() {},
  }
  const about = packAbout({ threads: [], behaviors: [], zone: '' })
  const members = new HubMembers(
    { name: 'a', incarnation: 1, addresses: [], join: [], about },
    parts as unknown as MembersParts,
  )
  members.step({ kind: 'connected', id: nodeIdOf('a', 2) })
  expect(done).toEqual(['cut'])
})
