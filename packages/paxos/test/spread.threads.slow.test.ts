// Where a drain puts replicas, in the cases that need zones or disks, which the simulator lacks.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type AnyRef, createSystem, node, type System } from '@troupe/actors'
import { replicas, replicated } from '@troupe/paxos'
import { expect, onTestFinished, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

const ZONES = { a: 'east', b: 'west', c: 'north', d: 'west', e: 'east' }
const replicasOf = async (ref: AnyRef) => (await replicas(ref).inspect()).replicas
const hostsOf = async (ref: AnyRef) =>
  (await replicasOf(ref))
    .map(one => one.node)
    .toSorted()
    .join('')

test('a drain sends a replica to a free zone, or back to its disk', { timeout: 120_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-spread-'))
  const systems = new Map<string, System>()
  onTestFinished(async () => {
    await Promise.all([...systems.values()].map(system => system.close()))
    rmSync(folder, { recursive: true, force: true })
  })
  const address = (name: string) => `unix:${join(folder, `${name}.sock`)}`
  for (const [name, zone] of Object.entries(ZONES)) {
    const settings = { name, zone, cluster: 'spread', listen: address(name), join: [address('a')], within: 60_000 }
    systems.set(name, await createSystem({ threads: 0, dataDir: join(folder, name), node: settings }))
  }
  const found = (name: string, durable: boolean, nodes: string[]) =>
    systems.get('c')!.spawn(replicated(account, { name, durable, nodes }), 0)
  const inMemory = await Promise.all([1, 2, 3, 4].map(n => found(`memory ${n}`, false, ['a', 'b', 'c'])))
  const onDisk = await Promise.all([1, 2].map(n => found(`disk ${n}`, true, ['b', 'c', 'e'])))
  for (const ref of onDisk) {
    await expect.poll(() => hostsOf(ref)).toBe('bce')
    await (await replicasOf(ref)).find(one => one.node === 'e')!.ref.move(node('a'))
    await expect.poll(() => hostsOf(ref)).toBe('abc')
  }

  await systems.get('a')!.drain()
  for (const ref of [...inMemory, ...onDisk]) {
    await expect.poll(() => hostsOf(ref)).toBe('bce')
    expect(await ref.with({ deadline: 30_000 }).ask.deposit(1)).toBe(1)
  }
})
