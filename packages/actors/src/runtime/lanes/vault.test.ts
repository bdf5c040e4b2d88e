import { expect, test } from 'vitest'
import { recordsIn, reserveVault, VaultWriter } from './vault.ts'

const WRITER = 3
const actor = (serial: number) => ({ home: 1, birth: 1, serial, protocol: { number: 1 } })

test.each(['birth', 'state'] as const)(
  'the checkpoint memory refuses a %s record of 1 to 4 GiB, and keeps its earlier records',
  kind => {
    const memory = reserveVault(2 ** 20)
    const writer = new VaultWriter(memory, WRITER)
    const [first] = [1, 2].map(serial => writer.put(0, kind, actor(serial), Uint8Array.of(serial), 0, 1))
    const before = [...recordsIn(memory, WRITER)]
    // The vault decides by the length alone, so the test needs no buffer of that size.
    const bytes = new Uint8Array(1_000)
    for (const length of [2 ** 30, 2 ** 31 - 65_536, 2 ** 31 - 8, 2 ** 31 - 7, 2 ** 31, 2 ** 32 + 1]) {
      for (const record of [0, first!]) expect(writer.put(record, kind, actor(1), bytes, 0, length)).toBe(0)
      expect([...recordsIn(memory, WRITER)]).toEqual(before)
    }
  },
)
