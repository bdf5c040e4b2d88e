// A cluster of two ages: this process runs the older program, and two others the newer.
import { join } from 'node:path'
import { behavior, createSystem, node, type System, UnknownMethod } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ProcessCluster, TestProcess } from '../harness/processes.ts'
import { cleaner, extended, raised, silent } from '../../packages/actors/test/fixtures/updates/older.ts'

let system: System
const newer = new ProcessCluster()
async function start(name: string, cluster: string): Promise<void> {
  const options = { threads: 1, node: { name, cluster, join: ['a'], within: 60_000 } }
  const program = join(import.meta.dirname, '../../packages/actors/test/fixtures/updates/newer-node.ts')
  await newer.set(name, new TestProcess(program, [options])).next()
}
beforeAll(async () => {
  const cluster = `updating-${process.pid}`
  system = await createSystem({ threads: 1, node: { name: 'a', cluster } })
  await Promise.all(['b', 'c'].map(name => start(name, cluster)))
}, 60_000)
afterAll(async () => {
  await newer.end()
  await system.close()
})

/** Methods that only the newer code has, as its programs would call them. */
const asNewer = (ref: { readonly ask: object }) => ref.ask as Record<string, () => Promise<unknown>>

test('an actor goes on with newer code that has more handlers, and no move takes it back', async () => {
  const ref = await system.spawn(extended, 5)
  await expect(asNewer(ref)['clear']!()).rejects.toBeInstanceOf(UnknownMethod)
  await ref.move(node('b'))
  expect(await ref.ask.add(1)).toBe(6)
  await expect(ref.move(node('a'))).rejects.toMatchObject({
    why: 'behavior',
    message: expect.stringMatching(
      /the code of 'extended' is older there, without clear, and actors do not go back to older code/,
    ),
  })
  expect(await ref.ask.add(1)).toBe(7)
})

test('one of a higher version is made of the old state by its upgrade, and never goes back', async () => {
  const ref = await system.spawn(raised, 5)
  await ref.move(node('b'))
  expect(await ref.ask.add(1)).toBe(6)
  await expect(ref.move(node('a'))).rejects.toMatchObject({
    why: 'behavior',
    message: expect.stringContaining("the code of 'raised' is older there, version 1 and not 2"),
  })
})

test('one without an upgrade stays, and says why', async () => {
  const ref = await system.spawn(silent, 5)
  await expect(ref.move(node('b'))).rejects.toMatchObject({
    why: 'behavior',
    message: expect.stringContaining(
      "version 2 of 'silent' has no upgrade(fromVersion, old), so it cannot take over actors of version 1",
    ),
  })
  expect(await ref.ask.add(1)).toBe(6)
})

test('a behavior with a higher version and no upgrade function is not spawned while a node runs the older version', async () => {
  const ahead = behavior(import.meta, { name: 'behind', version: 2, state: () => 0, handlers: {} })
  const refusal = /version 2 of 'behind' has no upgrade.*version 1 would end with node [bc]/
  await expect(system.spawn(ahead)).rejects.toThrow(refusal)
  await expect(system.spawn(sharded(ahead))).rejects.toThrow(refusal)
})

test('what is spawned on a newer node runs its code', async () => {
  const ref = await system.spawn(raised, 1, { on: node('b') })
  expect(await ref.ask.add(1)).toBe(2)
})

test('newer code calls what only that has, by a ref that an older node has sent', async () => {
  const ref = await system.spawn(extended, 5)
  await ref.move(node('b'))
  const cleaning = await system.spawn(cleaner, undefined, { on: node('c') })
  await cleaning.ask.clean(ref)
  expect(await ref.ask.add(1)).toBe(1)
})

test('newer nodes that leave give back what has only gained handlers, and say why the rest ends', async () => {
  const warnings: string[] = []
  system.on('log', ({ text }) => warnings.push(text))
  const ref = await system.spawn(extended, 5, { on: node('b') })
  await ref.ask.add(1)
  let last: { actor: string; why: string }[] = []
  for (const child of newer.processes) {
    const { left } = await child.ask<{ left: { actor: string; why: string }[] }>('leave')
    last = left
  }
  expect(last.map(({ actor }) => actor.replace(/#.*/, '')).toSorted()).toEqual(['raised', 'raised'])
  for (const { why } of last) expect(why).toMatch(/is older there/)
  expect(await ref.ask.add(1)).toBe(7)
  await expect(asNewer(ref)['clear']!()).rejects.toBeInstanceOf(UnknownMethod)
  expect(warnings).toEqual([expect.stringContaining("has lost its timer for 'clear'")])
})
