// A hot upgrade on real threads, beside the hosts that keep their data on the node's disk, and then of their behaviors.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { addDuring, HOSTS } from './counters.ts'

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
