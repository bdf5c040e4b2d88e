// Where members are, so that those who vote are not all on one machine; and what becomes of a link that is not wanted.
import { expect, test } from 'vitest'
import type { MemberStatus } from '../membership/events.ts'
import { nodeIdOf } from '../membership/membership-view.ts'
import { CutDetector } from './cut-detector.ts'
import {
  type NodeMetadataWire,
  HubMembers,
  type HubMembersDeps,
  encodeMetadata,
  placesOf,
  seniorOf,
} from './members.ts'

test.each([
  { addresses: ['tcp://db1.example:4000'], machine: undefined, on: 'db1.example' },
  { addresses: ['unix:/run/a.sock', 'tcp://[::1]:4000'], machine: undefined, on: '[::1]' },
  { addresses: ['nats:a~1'], machine: 'db1', on: 'db1' },
  // of an earlier release
  { addresses: ['nats:a~1'], machine: undefined, on: '' },
])('a member at $addresses is on the machine "$on"', ({ addresses, machine, on }) => {
  const about = encodeMetadata({ threads: [], behaviors: [], zone: 'north', ...(machine && { machine }) })
  expect(placesOf({ about, addresses })).toEqual(['north', on])
})

// A node that had just begun let a restarted one in, then heard of that one's earlier life, and gave the new life up for
// good. Admitted by the others a moment later, it was told that it had been declared down.
test('a node whose name turns out to be taken loses its connection, and may come again', () => {
  const done: string[] = []
  const link = { attached: false, cut: () => done.push('cut'), peer: { release: 0 } }
  const parts = {
    links: { get: () => link, giveUp: () => done.push('given up') },
    hub: { end: () => done.push('ended'), announceRegistry() {} },
    lease: { renew() {} },
    clocks: { vote() {} },
    now: () => 0,
    news() {},
  }
  const about = encodeMetadata({ threads: [], behaviors: [], zone: '' })
  const members = new HubMembers(
    { name: 'a', incarnation: 1, addresses: [], join: [], about },
    parts as unknown as HubMembersDeps,
  )
  members.step({ kind: 'connected', id: nodeIdOf('a', 2) })
  expect(done).toEqual(['cut'])
})

test.each<[string, Partial<NodeMetadataWire>[], number]>([
  ['the oldest node that reaches all', [{ isCutOff: true }, { isCutOff: true }, { isCutOff: false }], 2],
  ['the oldest node that answers, if none does', [{ isCutOff: false, computes: true }, { isCutOff: true }], 1],
  ['the oldest node, beside an earlier release', [{ isCutOff: true }, { isCutOff: false }, {}], 0],
])('names are kept by %s', (_, abouts, keeper) => {
  const members = abouts.map((about, seniority) => {
    return { seniority, about: encodeMetadata({ threads: [], behaviors: [], zone: '', ...about }) } as MemberStatus
  })
  expect(seniorOf(members)).toBe(members[keeper])
})
test('a node is cut off once it has had no connection to one and the same member for 4 s', () => {
  const cuts = new CutDetector()
  const checks = [cuts.check(['b'], 0), cuts.check(['c'], 4_000), cuts.check(['c'], 8_000), cuts.check([], 8_500)]
  expect(checks).toEqual([false, false, true, false])
})
