import { expect, test } from 'vitest'
import { Gauge, GAUGE_TABLE_WORDS } from './gauge.ts'

test.each([2 ** 28, 2 ** 31, 2 ** 53])(
  "a channel's shared slot counter with a limit of %i refuses further slots before it overflows",
  limit => {
    const gauge = Gauge.open(new Int32Array(GAUGE_TABLE_WORDS), 1, 0)!
    expect(gauge.take(2 ** 28 - 2, limit, 0)).toBe(true)
    expect([gauge.take(1, limit, 0), gauge.take(1, limit, 0)]).toEqual([true, false])
    expect(gauge.taken).toBe(2 ** 28 - 1)
  },
)
