// The shortest test of a cluster of two releases. mixed.*.test.ts replaces all nodes under load, in both directions.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { ADMITTED, checkOut, missing, programs } from './releases.ts'

test.for(ADMITTED)(
  'a node of $version joins, answers an ask, is sent a ring only if it can read one, and hands its actor over as it leaves',
  async ({ commit, version }, { skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const folder = mkdtempSync(join(tmpdir(), 'troupe-previous-'))
    const cluster = new MixedCluster(folder)
    onTestFinished(async () => {
      await cluster.end()
      rmSync(folder, { recursive: true, force: true })
    })
    const [current, previous] = await Promise.all([
      cluster.start('a', programs),
      checkOut(join(folder, 'previous'), commit),
    ])
    await cluster.start('b', previous)
    await current.do('spawn', 'plain', 'b')
    expect(await current.do('ask', 'plain')).toBe(1)
    const readsRings = version.localeCompare('0.5.0', 'en', { numeric: true }) >= 0
    const [refusal, owner] = await current.do('moveRing', 'b')
    expect(refusal ?? 'moved').toContain(readsRings ? 'moved' : "node 'b' needs Troupe 0.5.0")
    expect(owner).toBe('x')
    await cluster.stop('b', 'leave')
    expect(await current.do('ask', 'plain')).toBe(2)
  },
)
