// A hot upgrade on real threads, beside the hosts that keep their data on the node's disk, and then of their behaviors.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { addDuring, HOSTS, relay } from './counters.ts'

test('no call fails, and none is forgotten', { timeout: 120_000 }, async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'upgrade-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const node = { name: 'a', cluster: `upgrade-${process.pid}`, within: 60_000 }
  await using system = await createSystem({ threads: 1, dataDir, node, askDeadline: 60_000 })
  const counters = [
    ...(await HOSTS.replicated(system, true)),
    ...(await HOSTS['available, three copies'](system, true)),
    ...(await HOSTS['available, one copy'](system)),
  ]
  const upgrade = (module: string): Promise<unknown> => system.upgrade(new URL(module, import.meta.url))
  const rounds = await addDuring(
    counters,
    upgrade('./bystander.ts').then(() => upgrade('./counters.ts?next')),
    () => sleep(20),
  )
  for (const { ask } of counters) expect([await ask.add(0), await ask.version()]).toEqual([rounds.length, 2])
})

test('a replaced thread ends although its actors have called a sharded group', { timeout: 120_000 }, async () => {
  await using system = await createSystem({ threads: 1, askDeadline: 60_000 })
  const [key] = await HOSTS.sharded(system)
  const caller = await system.spawn(relay)
  // There is room for two replaced threads, and one takes a moment to end.
  for (const count of [1, 2, 3]) {
    expect(await caller.ask.add(key!)).toBe(count)
    await system.upgrade(new URL('./bystander.ts', import.meta.url))
  }
})

test('endless work on replaced threads is cut when an upgrade needs their room', { timeout: 120_000 }, async () => {
  await using system = await createSystem({ threads: 1, askDeadline: 60_000 })
  system.on('log', () => {}).on('fault', () => {})
  const ids: string[] = []
  const cuts: unknown[] = []
  for (let round = 0; round < 3; round++) {
    const waiting = await system.spawn(relay)
    ids.push(waiting.id)
    await waiting.ask.waitForEver()
    cuts.push((await system.upgrade(new URL('./bystander.ts', import.meta.url), { deadline: 4_000 })).cut)
  }
  expect(cuts).toEqual([undefined, undefined, [{ actor: ids[0], work: 'piped promise' }]])
})
