import { expect, test } from 'vitest'
import type { Store } from '../../disk/store.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import { type WakeNote, wakeNoteOf, wakeTime } from './wake-notes.ts'

const founders = ['a!1', 'b!1', 'c!1']
const spec: ReplicaSpec = {
  group: 'g/k',
  member: 'a!1',
  founders,
  isDurable: true,
  isNew: false,
  options: { isKeyed: true },
}
const idle = { due: Infinity, outgoing: [], watched: [] }
const progress = { epoch: 0, decided: 7, voters: founders }

test('a key wakes for its timer by the clock, and at once for tells, watches and vacancies', () => {
  const at = (machine: object, own = spec): unknown => wakeNoteOf(own, { ...idle, ...machine }, progress, -100)?.at
  expect(at({})).toBe(Infinity)
  expect(at({ due: 5_000 })).toBe(4_900)
  expect([at({ outgoing: [{}] }), at({ watched: [{}] }), at({}, { ...spec, vacancies: ['c!1'] })]).toEqual([0, 0, 0])
  expect(at({}, { ...spec, vacancies: ['c!0'] })).toBe(Infinity)
})

test('a note counts only while the log ends at its slot', () => {
  const time = (note: WakeNote | undefined, last: number): number =>
    wakeTime({ note: () => note, outline: () => ({ last }) } as unknown as Store, spec)
  expect(time({ slot: 7, at: Infinity }, 7)).toBe(Infinity)
  expect(time({ slot: 7, at: Infinity }, 8)).toBe(0)
  expect(time(undefined, 7)).toBe(0)
})
