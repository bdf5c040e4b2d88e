// When a writer says that its frames were sent. Order and losses: test/nodes/paths.slow.test.ts.
import { expect, test } from 'vitest'
import { HEADER_WORDS, headWord, TELL } from '../../core/frames/frame.ts'
import { FIRST_REMOTE_THREAD } from '../../core/platform.ts'
import type { SentTables } from '../codec/wire-tables.ts'
import type { Connection } from '../net/transport.ts'
import { sinceSent } from './delay.ts'
import { PathRing, RING_HEADER_BYTES } from './ring.ts'
import { PathWriter } from './writer.ts'

const RING = 4096

// The reader goes by the quickest frame: stamps that stood still would make the next ask seem old
test('each write has a stamp of its own time, also where an acknowledgement has come before it', () => {
  let now = 0
  const ages: number[] = []
  const write = (bytes: Uint8Array): void => {
    const words = new Int32Array(Uint8Array.from(bytes).buffer)
    ages.push(sinceSent(words[(words[0]! >> 2) - 1]!, now))
  }
  const hubs = { post() {}, publish: () => true }
  const writer = new PathWriter(FIRST_REMOTE_THREAD, { hubs, now: () => now, fenced: () => false, touched: one => void (one.touched = true) }) // prettier-ignore
  const ring = new PathRing(new SharedArrayBuffer(RING_HEADER_BYTES + RING), 0, RING)
  writer.open(ring, { write } as Connection, { recordsFor: () => [] } as unknown as SentTables)
  writer.flush()

  const tell = new Int32Array(HEADER_WORDS + 1)
  tell[1] = headWord(0, TELL, 0, 0, 0, 0)
  for (let sent = 0; sent < 3; sent++) {
    now += 1_000
    writer.acknowledge(sent)
    writer.send(tell, new Uint8Array(tell.buffer), tell.byteLength, false)
    writer.touched = false
    writer.flush()
  }
  expect(ages).toEqual([0, 0, 0])
})
