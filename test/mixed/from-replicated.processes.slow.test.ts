// An earlier release stores replicated actors; today's code imports them, and opens them as persistent ones.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, goroutine } from '@troupe/actors'
import { importActors, persistent } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { readReplicated } from '@troupe/paxos'
import { sharded, singleton } from '@troupe/ring'
import { afterAll, describe, expect, test } from 'vitest'
import { checkOut, missing, V0_1_0, V0_8_0 } from './releases.ts'
import { cart, visits } from './stored-carts.ts'
import { node } from '../harness/run.ts'

const HOUR_MS = 3_600_000
const wallClock = goroutine(import.meta, 'wall clock', async ctx => ctx.now())
const root = mkdtempSync(join(tmpdir(), 'troupe-import-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const items = new Map([
  ['lamp', { cents: 1n, since: new Date(0) }],
  ['desk', { cents: 10n ** 20n, since: new Date(0) }],
])

describe.skipIf((await missing()) !== undefined).each([
  { version: '0.1.0', commit: V0_1_0 },
  { version: '0.8.0', commit: V0_8_0 },
])("replicated actors' data written by release $version", ({ version, commit }) => {
  let released: Promise<string> | undefined

  test.each(['close', 'kill'])('can be imported into persistent actors after a %s', async end => {
    const programs = await (released ??= checkOut(join(root, version), commit))
    const [oldDir, newDir] = [join(root, version, `old-${end}`), join(root, version, `new-${end}`)]
    const startedAt = Date.now()
    const written = node(['store-carts.ts', oldDir, end], { cwd: programs, timeout: 120_000 })
    // Windows reports the kill as an exit code
    if (end === 'kill') await expect(written).rejects.toThrow(/failed with (SIGKILL|1)\n$/)
    else await written

    const cluster = `import-${process.pid}`
    await using importer = await createSystem({ threads: 0, dataDir: newDir, node: { name: 'import', cluster } })
    const [carts, total] = [readReplicated(importer, oldDir, cart), readReplicated(importer, oldDir, visits)]
    const stored = await Array.fromAsync(carts)
    expect(await importActors(importer, persistent(cart), stored.slice(0, 1))).toEqual({ imported: 1, existing: 0 })
    expect(await importActors(importer, persistent(cart), carts)).toEqual({ imported: 2, existing: 1 })
    expect(await importActors(importer, persistent(visits), total)).toEqual({ imported: 1, existing: 0 })
    await importer.close()

    await using system = await createSystem({ threads: 0, dataDir: newDir })
    const opened = await system.spawn(sharded(persistent(cart), { shards: 2 }))
    for (const key of ['ann', "b/ob's 🛒", 'cyd'])
      expect(await opened.at(key).ask.read()).toEqual({ items, expired: [], ticks: 0 })
    expect(await (await system.spawn(singleton(persistent(visits), { init: 0 }))).ask.add(0)).toBe(42)

    // The timers are hours away, so they fire in a simulation whose clock is set forward.
    await simulate(1, async sim => {
      const wall = await sim.go(wallClock()).done
      sim.jumpClock(startedAt - wall)
      await importActors(sim, persistent(cart), stored)
      const group = await sim.spawn(sharded(persistent(cart), { shards: 2 }))
      const after = async (hours: number): Promise<unknown[]> => {
        sim.jumpClock(hours * HOUR_MS)
        await sim.sleep(6_000)
        return [(await group.at('ann').ask.read()).expired, (await group.at('cyd').ask.read()).ticks]
      }
      expect(await after(0.5)).toEqual([[], 0])
      expect(await after(1)).toEqual([['lamp'], 0])
      expect(await after(24)).toEqual([['lamp'], 1])
      expect(await after(24)).toEqual([['lamp'], 2])
    })
  })
})
