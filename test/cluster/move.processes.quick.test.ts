// A live actor moves between two real processes. The nodes find each other by name, as they can on every system.
import { node } from '@troupe/actors'
import { expect, test } from 'vitest'
import { forkForTest } from '../harness/processes.ts'
import { createTestSystem } from '../harness/system.ts'
import { notebook } from './notebook.ts'

test('an actor moves to another process amid tells, and returns when that one leaves', async () => {
  const cluster = `move-${process.pid}`
  await using system = await createTestSystem({ threads: 1, node: { name: 'a', cluster, within: 60_000 } })
  const other = forkForTest(new URL('./idle-node.ts', import.meta.url), [cluster])
  await other.next()
  await expect.poll(() => system.nodes().filter(({ state }) => state === 'up')).toHaveLength(2)
  const ref = await system.spawn(notebook)
  const written: number[] = []
  const write = (): void => {
    for (let n = 0; n < 500; n++) ref.tell.write((written[written.length] = written.length))
  }

  write()
  const moved = ref.move(node('b'))
  write()
  await moved
  expect(await ref.ask.read()).toEqual({ pid: other.pid, written })

  other.send('leave')
  write()
  expect(await other.ended).toBe(0)
  expect(await ref.ask.read()).toEqual({ pid: process.pid, written })
})
