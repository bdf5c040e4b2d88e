import { expect, test } from 'vitest'
import { NameTombstones } from './name-tombstones.ts'

test('a tombstone lasts for 5 s, and later tombstones push it out', () => {
  let now = 0
  const tombstones = new NameTombstones(() => now)
  for (; now <= 20_000; now += 1_000) tombstones.add(`at ${now}`)
  expect(['at 0', 'at 14000', 'at 15000'].map(actor => tombstones.has(actor))).toEqual([false, false, true])
})

test('a late notice of an earlier departure does not replace the time of a later one', () => {
  const tombstones = new NameTombstones(() => 100)
  tombstones.add('one', 30)
  tombstones.add('one', 10)
  expect([tombstones.isGoneSince('one', 20), tombstones.isGoneSince('one', 40)]).toEqual([true, false])
})
