import { expect, test } from 'vitest'
import { Placement } from './placement.ts'
import { ThreadHeartbeat } from '../lanes/heartbeat.ts'
import { NO_REPLACEMENT, ThreadTable } from '../lanes/thread-table.ts'

const MB = 2 ** 20

/** Threads 0 to 3, and room for four more. */
function placed() {
  const board = new ThreadTable(ThreadTable.reserve(8, 2), 8)
  for (let slot = 0; slot < 4; slot++) board.assignSlot(slot)
  const turns: (() => void)[] = []
  const placement = new Placement(board, 3, run => turns.push(run))
  const pulse = (slot: number) => new ThreadHeartbeat(board, slot)
  /** Places so many actors, which stay; gives how many each thread got. */
  const place = (count: number): Record<number, number> => {
    const got: Record<number, number> = {}
    for (let i = 0; i < count; i++) {
      const thread = placement.next()
      got[thread] = (got[thread] ?? 0) + 1
      pulse(board.slotOf(thread)).addActors(1)
      for (const turn of turns.splice(0)) turn()
    }
    return got
  }
  /** Another one begins to take the place of a thread. */
  const follow = (lost: number): number => {
    const next = board.assignSlot(board.incarnations)!
    board.setReplacement(lost, next)
    return next
  }
  return { board, place, follow, pulse, placement }
}

test('actors go where there are fewest, to equals in turn, and not to the first thread', () => {
  const { place, pulse } = placed()
  expect(place(9)).toEqual({ 1: 3, 2: 3, 3: 3 })
  pulse(2).addActors(-3)
  expect(place(3)).toEqual({ 2: 3 })
})

test('a full heap takes none while another has room', () => {
  const { place, pulse } = placed()
  pulse(1).setHeap(90 * MB, 100 * MB)
  expect(place(4)).toEqual({ 2: 2, 3: 2 })
  for (const slot of [2, 3]) pulse(slot).setHeap(86 * MB, 100 * MB)
  expect(place(2)).toEqual({ 1: 2 })
  pulse(3).setHeap(84 * MB, 100 * MB)
  expect(place(2)).toEqual({ 3: 2 })
})

test('a lost thread takes none; its successor does once it is there, or if there is no other', () => {
  const { board, place, follow } = placed()
  for (const thread of [1, 2, 3]) board.enter(thread)
  place(30)
  board.declareLost(1)
  expect(place(2)).toEqual({ 2: 1, 3: 1 })
  const next = follow(1)
  expect(place(2)).toEqual({ 2: 1, 3: 1 })
  board.declareLost(2)
  board.declareLost(3)
  expect(place(2)).toEqual({ [next]: 2 })
  board.enter(next)
  expect(place(2)).toEqual({ [next]: 2 })
})

test('with all threads gone it is one that will be replaced, or else the first', () => {
  const { board, place, follow } = placed()
  for (const thread of [1, 2, 3]) {
    board.enter(thread)
    board.declareLost(thread)
  }
  board.setReplacement(1, NO_REPLACEMENT)
  const next = follow(2)
  expect(place(1)).toEqual({ [next]: 1 })
  board.declareLost(next)
  board.setReplacement(3, NO_REPLACEMENT)
  expect(place(1)).toEqual({ [next]: 1 })
  board.setReplacement(next, NO_REPLACEMENT)
  expect(place(1)).toEqual({ 0: 1 })
})

test('many at once are spread, though no thread has taken any of them yet', () => {
  const { place, pulse, placement } = placed()
  place(3)
  pulse(1).addActors(-1)
  const got = Array.from({ length: 7 }, () => placement.next())
  expect([1, 2, 3].map(thread => got.filter(one => one === thread).length)).toEqual([3, 2, 2])
})

// They counted twice then, until the event loop had its next turn, which takes long on a busy machine
test('one that its thread has taken counts once', () => {
  const { pulse, placement } = placed()
  pulse(2).addActors(5)
  pulse(3).addActors(5)
  const got = Array.from({ length: 4 }, () => {
    const thread = placement.next()
    pulse(thread).addActors(1)
    placement.taken(thread)
    return thread
  })
  expect(got).toEqual([1, 1, 1, 1])
})
