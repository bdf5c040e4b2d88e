import { expect, test } from 'vitest'
import { chooseBufferLocation, type ReasonToMoveBufferToHeap } from './way-choice.ts'

const TABLE: Record<ReasonToMoveBufferToHeap, [fromRing: string, fromRingWithBacklog: string, fromHome: string]> = {
  sealed: ['home', 'home', 'ring'],
  order: ['home', 'home', 'ring'],
  threadEnded: ['home', 'home', 'ring'],
  unshared: ['home', 'home', 'ring'],
  localUse: ['home', 'ring', 'ring'],
  oversized: ['home', 'ring', 'ring'],
  otherNode: ['home', 'home', 'home'],
  misfit: ['home', 'home', 'home'],
  copiedBacklog: ['home', 'home', 'home'],
  inTransit: ['home', 'home', 'home'],
  returnedValue: ['home', 'home', 'home'],
  overtaken: ['home', 'ring', 'home'],
  leaving: ['home', 'home', 'home'],
  failure: ['home', 'home', 'home'],
}

test.each(Object.keys(TABLE) as ReasonToMoveBufferToHeap[])(
  "the reason '%s' decides, with the backlog's size, whether a channel's buffer leaves its shared-memory ring",
  reason => {
    const fromRing = [1_024, 1_025].map(backlog => chooseBufferLocation('ring', [reason], backlog))
    expect([...fromRing, chooseBufferLocation('home', [false, reason], 0)]).toEqual(TABLE[reason])
  },
)

test('a channel keeps its values in a shared-memory ring buffer if it is given no reason to use the heap', () => {
  expect([chooseBufferLocation('ring', [], 0), chooseBufferLocation('home', [false, false], 1e6)]).toEqual([
    'ring',
    'ring',
  ])
})
