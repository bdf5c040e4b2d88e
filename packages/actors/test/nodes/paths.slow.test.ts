// Paths in the small case, in all orders: whatever breaks, and whoever is lost, all arrives once and in order, or comes
// back. And a rule that is broken is found out.
import { describe, expect, test } from 'vitest'
import { SequenceNumbers } from '../../src/runtime/paths/numbers.ts'
import { PathWriter } from '../../src/runtime/paths/writer.ts'
import { breaks } from '../fixtures/breaking.ts'
import { explorePaths, type Rule, type Scene } from './explore-paths.ts'

const scenes: [what: string, states: number, scene: Scene][] = [
  ['a path that is opened, breaks, and is opened again', 1_000, { scripts: ['usu'], opens: [2], cuts: 1 }],
  ['a frame that is too large for it', 300, { scripts: ['uLs'], opens: [1] }],
  ['the receiver is lost', 500, { scripts: ['us'], opens: [1], ends: 'receiver' }],
  ['the sender is lost, and runs on', 500, { scripts: ['us'], opens: [1], ends: 'sender' }],
  ['another one speaks of that', 1_000, { scripts: ['u', 'x'], opens: [1, 1], ends: 'sender' }],
  ['the node of the receiver is down, and runs on', 1_000, { scripts: ['us'], opens: [1], ends: 'node' }],
  ['the node of the sender leaves', 200, { scripts: ['us'], opens: [1], ends: 'leave' }],
  ['the node of the sender is killed', 500, { scripts: ['us'], opens: [1], ends: 'kill' }],
]

describe('a path, in all orders', { timeout: 300_000 }, () => {
  test.each(scenes)('%s', (_, states, scene) => {
    expect(explorePaths(scene)).toBeGreaterThan(states)
  })
})

describe('a rule that is broken is found out', { timeout: 300_000 }, () => {
  const named = (what: string): Scene => scenes.find(([name]) => name === what)![2]
  test.each<[string, Rule, string, RegExp]>([
    ['nobody sends what a lost thread had sent', 'ring', 'the sender is lost, and runs on', /is gone/],
    ['a lost thread empties its ring', 'keep', 'the sender is lost, and runs on', /is gone/],
    ['a lost thread goes on writing', 'fence', 'the sender is lost, and runs on', /after the word/],
    ['nobody knows what a lost receiver had taken in', 'numbers', 'the receiver is lost', /comes twice/],
    ['who hears of a loss goes on by its path', 'mark', 'another one speaks of that', /ahead of the loss/],
    [
      'what may have arrived comes back as if it had not',
      'doubt',
      'the node of the receiver is down, and runs on',
      /came back as if/,
    ],
    [
      'a thread goes on writing to a node that is down',
      'down',
      'the node of the receiver is down, and runs on',
      /was down when it was sent/,
    ],
    ['nobody reads what a node had sent that was killed', 'read', 'the node of the sender is killed', /is gone/],
    ['a node leaves before all was taken in', 'wait', 'the node of the sender leaves', /not all that it has said/],
  ])('%s', (_, rule, what, damage) => {
    expect(() => explorePaths(named(what), rule)).toThrow(damage)
  })

  const again = scenes[0]![2]
  test('a path brings a frame ahead of its turn', () => {
    breaks(SequenceNumbers.prototype, 'ahead', old => {
      return function (this: SequenceNumbers, ...args: Parameters<typeof old>) {
        return Math.min(1, old.apply(this, args))
      }
    })
    expect(() => explorePaths(again)).toThrow(/comes ahead of/)
  })
  test('what has come by one road is taken from the other, too', () => {
    breaks(SequenceNumbers.prototype, 'ahead', old => {
      return function (this: SequenceNumbers, ...args: Parameters<typeof old>) {
        return Math.max(1, old.apply(this, args))
      }
    })
    expect(() => explorePaths(again)).toThrow(/comes twice/)
  })
  test('nothing marks where a path begins', () => {
    breaks(PathWriter.prototype, 'barrier', () => () => {})
    expect(() => explorePaths(again)).toThrow(/comes ahead of/)
  })
})
