// What it costs a cluster that a node restarts, or is lost: no more for all that were before, and not the square of its size.
import { expect, test } from 'vitest'
import { type Restart, restartsOf, trafficOf } from './traffic.ts'

/** Without the names of behaviors: each simulated node has some of its own, and real ones have the same program. */
const bytesOf = (some: readonly Restart[]): number =>
  some
    .flatMap(({ traffic }) => [...traffic])
    .filter(([kind]) => !/names of (protocols|methods)|failure/.test(kind))
    .reduce((sum, [, { bytes }]) => sum + bytes, 0)

test('a node that restarts costs the others no more for all that have restarted before', async () => {
  const rounds = 5
  const restarts = await restartsOf(3, rounds, 1)
  const [, second, , , last] = Array.from({ length: rounds }, (_, at) => bytesOf(restarts.slice(3 * at, 3 * at + 3)))
  expect(last).toBeLessThan(1.3 * second!)
  // Failures depend on which calls meet the node's end, and their size on their stack, so they have their own limit.
  expect(Math.max(...restarts.map(({ traffic }) => traffic.get('failure')?.frames ?? 0))).toBeLessThan(8)
  // two of others, the hub's own, and up to 7 that a simulated node begins with
  expect(Math.max(...restarts.map(({ numbers }) => numbers))).toBeLessThan(16)
})

test('the end of a node takes a few frames for each thread, not one for each pair', async () => {
  const [nodes, threads] = [24, 3]
  const all = await trafficOf(nodes, threads)
  const framesOf = (what: string): number =>
    [...all.get(what)!].reduce((sum, [kind, { frames }]) => sum + (kind.startsWith('names of') ? 0 : frames), 0)
  // a word from each to each would be 71 for each
  expect(framesOf('a node is killed') / (nodes * threads)).toBeLessThan(20)
  expect(framesOf('a node leaves') / (nodes * threads)).toBeLessThan(40)
  // an answer that named all threads would have 800
  const { frames, bytes } = all.get('a node leaves')!.get('reply')!
  expect(bytes / frames).toBeLessThan(100)
})
