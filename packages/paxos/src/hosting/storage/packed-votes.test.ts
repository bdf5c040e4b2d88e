// What is written by hand must be what msgpackr would read from its own.
import fc from 'fast-check'
import type { Sealed } from '@troupe/actors/hosting'
import { sealedFrom } from '@troupe/actors/internal'
import { expect, test } from 'vitest'
import { SimDisk } from '../../../test/simulation/disk.ts'
import { Random } from '../../../test/fixtures/random.ts'
import type { Vote } from '../../decree/messages.ts'
import { Store } from '../../disk/store.ts'
import type { Accept, Entry } from '../../log/messages.ts'
import { founders } from '../../membership.ts'
import { decodeRuns, encodeRuns } from '../entry-runs.ts'
import { packedEffect } from './packed-votes.ts'
import { resealedLog } from './stored-values.ts'

const count = fc.nat({ max: 2 ** 40 })
const call = { time: fc.double({ min: 0, max: 2e12, noNaN: true }), session: count, number: fc.nat(4), answered: count }
const entry: fc.Arbitrary<Entry<Sealed>> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ ...call, kind: fc.constant('command' as const), command: sealed() }) },
  fc.record({ ...call, kind: fc.constant('skip' as const) }),
  fc.record({ kind: fc.constant('open' as const), time: count }),
  fc.constant({ kind: 'members' as const, time: 5, members: founders(['a!1', 'b!1', 'c!1']) }),
)
function sealed(): fc.Arbitrary<Sealed> {
  return fc.uint8Array({ maxLength: 300 }).map(bytes => sealedFrom(bytes))
}
const ballot = fc.record({ epoch: fc.nat(3), round: fc.nat(), node: fc.string() }, { requiredKeys: ['round', 'node'] })

test('votes that were written by hand are read as those that the library has written', () => {
  const vote: fc.Arbitrary<Vote<Entry<Sealed>>> = fc.record({ ballot, value: entry })
  fc.assert(
    fc.property(fc.array(vote, { minLength: 1, maxLength: 20 }), votes => {
      const store = new Store(new SimDisk(new Random(1)), { segment: 10_000, reserve: 0 })
      const effect = { do: 'persist' as const, record: { promised: votes[0]!.ballot, from: 1, votes, decided: 1 } }
      store.write('plain', [effect])
      store.write('packed', [packedEffect(effect) as typeof effect])
      const [plain, packed] = ['plain', 'packed'].map(name => resealedLog(store.load<Sealed>(name)!))
      expect(packed).toEqual(plain)
      expect(packed!.votes).toHaveLength(votes.length)
    }),
  )
})

test('entries that travel in runs arrive as they were', () => {
  const of = { kind: 'accept' as const, ballot: { round: 1, node: 'a!1' }, from: 7, decided: 6, probe: 1 }
  const one = sealedFrom(new Uint8Array([1]))
  const calls = (session: number, first: number, length: number): Entry<Sealed>[] =>
    Array.from({ length }, (_, at) => {
      return { kind: 'command', time: 1, session, number: first + at, answered: first, command: one }
    })
  const accept: Accept<Sealed> = { ...of, entries: [...calls(1, 1, 5), ...calls(2, 6, 5), { kind: 'open', time: 1 }] }
  expect(encodeRuns(accept)).toMatchObject({ entries: [], runs: [{ length: 5 }, { length: 5 }, { kind: 'open' }] })
  fc.assert(
    fc.property(fc.array(entry, { maxLength: 20 }), some => {
      for (const entries of [some, [...accept.entries, ...some]])
        expect(decodeRuns(encodeRuns({ ...of, entries }))).toEqual({ ...of, entries })
    }),
  )
})
