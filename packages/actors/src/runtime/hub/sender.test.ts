// The hub's words to a thread that reads slowly, by real lanes.
import { expect, test } from 'vitest'
import { callNames } from '../../core/thread/call-table.ts'
import { HUB } from '../../core/peers/thread-ids.ts'
import { Codec } from '../codec/codec.ts'
import { SharedTable } from '../codec/shared-table.ts'
import { Lanes } from '../lanes/lanes.ts'
import { SharedMemory } from '../lanes/shared-memory.ts'
import { HubSender } from './sender.ts'

const FRAMES = 100
const LENGTH = 4_000

// It came as the 65th of 101, and so an actor was lost before its last messages had come
test('the word that a node is lost comes behind all that it had sent, and ahead of what others send later', () => {
  const memory = SharedMemory.create(1, { cores: 2, total: 0, hub: true })
  const [thread, hub] = [new Lanes(memory, 0), new Lanes(memory, HUB)]
  const voice = new HubSender(hub, new Codec(SharedTable.create({ entries: 16, units: 1024 }), []))
  const frame = new Uint8Array(LENGTH)
  const pass = (number: number, system: boolean): void => {
    new Int32Array(frame.buffer)[2] = number
    voice.pass(0, frame, 0, LENGTH, HUB, system)
  }
  for (let number = 1; number <= FRAMES; number++) pass(number, number % 10 === 0)
  voice.tellAll('nodeDown', ['b~1', 'lost'])
  pass(FRAMES + 1, true)
  pass(FRAMES + 2, false)
  voice.tellAll('node', [])

  const received: (number | string)[] = []
  for (let turn = 0; turn < 100; turn++) {
    hub.flush()
    hub.poll(() => {}) // there is room again
    thread.poll((_bytes, words, start, length) => {
      const at = start >> 2
      received.push(length === LENGTH ? words[at + 2]! : callNames[words[at + 4]! & 0xffff]!)
    })
  }
  const down = received.indexOf('nodeDown')
  expect(received).toHaveLength(FRAMES + 4)
  expect(received.slice(0, down).toSorted((a, b) => Number(a) - Number(b))).toEqual(
    Array.from({ length: FRAMES }, (_, at) => at + 1),
  )
  expect(new Set(received.slice(down + 1))).toEqual(new Set([FRAMES + 1, FRAMES + 2, 'node']))
})
