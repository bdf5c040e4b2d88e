// Nodes on a copy of their cluster's database, and two clusters of one name on one database.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, type System } from '@troupe/actors'
import { backupStore, persistent, sqlite } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { createTestSystem } from '../harness/system.ts'

const tally = behavior(import.meta, { name: 'tally', state: () => 0, handlers: { add: ctx => ++ctx.state } })
const group = sharded(persistent(tally), { shards: 1 })
const PATIENTLY = { timeout: 60_000 }

class Site {
  readonly errors: string[] = []
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-mistaken-'))
  readonly #systems: System[] = []

  async start(name: string, seeds: string[], file = 'original', hosts = true): Promise<System> {
    const address = (of: string): string => `unix:${join(this.#folder, of)}`
    const node = { name, hosts, cluster: 'shop', listen: address(name), join: seeds.map(address), within: 60_000 }
    const system = await createTestSystem({ threads: 0, node, store: sqlite(join(this.#folder, file)) })
    this.#systems.push(system.on('nodeChanged', () => {}).on('minority', () => {}))
    return system.on('log', ({ level, text }) => level === 'error' && this.errors.push(text))
  }
  async copy(): Promise<void> {
    await backupStore(sqlite(join(this.#folder, 'original')), join(this.#folder, 'copy'))
  }
  async [Symbol.asyncDispose](): Promise<void> {
    for (const system of this.#systems.toReversed()) await system.close()
    rmSync(this.#folder, { recursive: true })
  }
}

test('a node on a copy is refused', async () => {
  await using site = new Site()
  const a = await site.start('a', [])
  await site.copy()
  await a.spawn(group)
  await expect(site.start('b', ['a'], 'copy').then(b => b.spawn(group))).rejects.toThrow('a copy of the other')
})

test('a node on a copy that starts together with the others is refused or reported', async () => {
  await using site = new Site()
  const a = await site.start('a', [])
  await site.copy()
  const b = await site.start('b', ['a'], 'copy')
  await Promise.all([a, b].map(node => node.spawn(group).catch(({ message }: Error) => site.errors.push(message))))
  await expect.poll(() => site.errors.join(), PATIENTLY).toContain('a copy of the other')
})

test('a second cluster of the name is reported, and a sound one with callers is not', async () => {
  await using sound = new Site()
  await (await sound.start('a', [])).spawn(group)
  for (const name of 'bcd') await (await sound.start(name, ['a'], 'original', name === 'b')).spawn(group)
  await using split = new Site()
  for (const name of 'ab') await (await split.start(name, [])).spawn(group)
  await expect.poll(() => split.errors.join(), PATIENTLY).toContain('another cluster of the same name')
  expect(sound.errors).toEqual([])
})
