// Who is quarantined, and when.
import { expect, test } from 'vitest'
import type { ActorId } from '../errors.ts'
import { MAX_CRASHES, Quarantine, CRASH_WINDOW_MS } from './quarantine.ts'

const [one, two] = ['one', 'two'] as ActorId[] as [ActorId, ActorId]

test('with its third offence within a minute, and for good', () => {
  const quarantine = new Quarantine()
  for (let n = 1; n < MAX_CRASHES; n++) quarantine.note(one, n)
  quarantine.note(two, MAX_CRASHES)
  expect(quarantine.all).toEqual([])
  quarantine.note(one, MAX_CRASHES)
  expect(quarantine.all).toEqual([one])
  quarantine.note(two, 10 * CRASH_WINDOW_MS)
  expect(quarantine.all).toEqual([one])
})

test('what is long ago does not count', () => {
  const quarantine = new Quarantine()
  for (let n = 0; n < 10 * MAX_CRASHES; n++) quarantine.note(one, (n * CRASH_WINDOW_MS) / (MAX_CRASHES - 1))
  expect(quarantine.all).toEqual([])
})
