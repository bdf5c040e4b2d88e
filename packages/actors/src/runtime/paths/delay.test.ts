// How long frames were under way, as it seems to whoever reads them.
import { describe, expect, test } from 'vitest'
import { TransitDelay, sinceSent, stampOf } from './delay.ts'

/** What two clocks show at one moment may be anything. */
describe.each([0, 1_000_003, -77_777, 31_999])('by clocks that are %i ms apart', apart => {
  const at = 5_000_000
  const sent = (ms: number): number => stampOf(at + ms + apart)

  test('a frame that waits is as old as that, and one that comes at once is new', () => {
    const delay = new TransitDelay(at)
    expect(delay.of(sent(0), at)).toBe(0)
    for (const waited of [0, 15, 100, 900, 15_000]) {
      const seen = delay.of(sent(1_000), at + 1_000 + waited)
      expect(seen).toBeLessThanOrEqual(waited)
      expect(seen).toBeGreaterThan(waited - 64)
    }
  })
  test('who begins with one that waited knows better from the next one on', () => {
    const delay = new TransitDelay(at)
    expect(delay.of(sent(0), at + 500)).toBe(0)
    expect(delay.of(sent(600), at + 600)).toBe(0)
    expect(delay.of(sent(700), at + 1_200)).toBeGreaterThan(436)
  })
  test('clocks that drift apart make no frame old', () => {
    const delay = new TransitDelay(at)
    for (let s = 0; s < 600; s++) expect(delay.of(sent(s * 1_000), at + s * 1_000.5)).toBe(0)
  })
})

test('its sender knows how old it is', () => {
  for (const ms of [0, 20, 1_500, 30_000]) {
    const seen = sinceSent(stampOf(123_456), 123_456 + ms)
    expect(seen).toBeLessThanOrEqual(ms)
    expect(seen).toBeGreaterThan(ms - 33)
  }
})
test('of a release that does not say it every frame is new', () => {
  expect(new TransitDelay(0).of(0, 100_000)).toBe(0)
})

// Stamps go round in 32 s: such a frame seemed to be the quickest, and asks were dropped as too old for 20 s after it
test.each([0, 100])(
  'after %i frames, one that its sender has held back for long makes no other one seem old',
  before => {
    for (const held of [17_000, 20_000, 30_000, 50_000]) {
      const delay = new TransitDelay(0)
      for (let now = 0; now < before; now++) delay.of(stampOf(now), now)
      let now = before + held
      expect(delay.of(stampOf(before), now)).toBe(0)
      for (const end = now + 40_000; now < end; now += 700) expect(delay.of(stampOf(now), now), `${held}`).toBe(0)
      expect(delay.of(stampOf(now), now + 3_000)).toBeGreaterThan(2_900)
    }
  },
)
