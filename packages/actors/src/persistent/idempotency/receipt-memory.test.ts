// A key remembers a bounded number of receipts, and asks the store only when it cannot be sure.
import { expect, test } from 'vitest'
import { Receipts } from './receipts.ts'

const HOUR = 3_600_000

/** Adds more receipts than a key remembers. `asksStore` says whether the store is asked for a name. */
function overfilled(expires: number): { asksStore: (name: string) => boolean } {
  const receipts = new Receipts(
    { read() {}, upcoming: () => [], now: () => HOUR },
    { receipts: [], moreReceipts: false },
  )
  for (let n = 0; n < 201_000; n++) receipts.add({ name: `call ${n}`, value: '1', expires })
  return { asksStore: name => receipts.lookUp(name) === undefined }
}

test('once it has dropped receipts that still count, it asks the store for any call', () => {
  expect(['call 0', 'new'].map(overfilled(2 * HOUR).asksStore)).toEqual([true, true])
})

test('expired receipts make room, and a new call still needs no read', () => {
  expect(overfilled(0).asksStore('new')).toBe(false)
})
