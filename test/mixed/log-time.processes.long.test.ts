// A replicated lock server whose clock has fallen behind under e4ca077, through an upgrade and a rollback.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, V0_2_0 } from './releases.ts'

const NODES = ['a', 'b', 'c']
const LEASE_MS = 40_000

test.skipIf((await missing()) !== undefined)(
  'its clock catches up, and no lease ends early, when all nodes restart',
  { timeout: 400_000 },
  async ({ onTestFinished }) => {
    const folder = mkdtempSync(join(tmpdir(), 'troupe-time-'))
    const cluster = new MixedCluster(folder)
    onTestFinished(async () => {
      await cluster.end()
      rmSync(folder, { recursive: true, force: true })
    })
    const old = await checkOut(join(folder, 'release'), V0_2_0)
    const start = async (name: string, release: string): Promise<void> =>
      await (await cluster.start(name, release, undefined, 0)).do('loadLeases')
    const stop = async (name: string): Promise<void> => {
      expect(cluster.member(name).stderr).not.toMatch(/It serves no calls/)
      await cluster.stop(name, 'kill')
    }
    const restartOn = async (release: string): Promise<void> => {
      await Promise.all(NODES.map(stop))
      for (const name of NODES) await start(name, release)
    }
    for (const name of NODES) await start(name, old)
    expect(await cluster.member('a').do('clockLag', 8_000)).toBeGreaterThan(3_000)

    for (const release of [programs, old]) {
      const sentAt = Date.now()
      await cluster.member('a').do('acquire', release, LEASE_MS)
      await restartOn(release)
      const restartedAt = Date.now()
      await Promise.all(cluster.members.map(member => member.do('clockLag', 0)))
      if (release === programs)
        await expect.poll(() => cluster.member('a').do('clockLag', 2_000), { timeout: 20_000 }).toBeLessThan(1_000)
      const grantedAt = await cluster.member('a').do('acquire', release, 1_000)
      // the old release sets its clock to the time of day when it starts, which may be 250 ms ahead of the log's
      expect(grantedAt).toBeGreaterThan(sentAt + LEASE_MS - (release === old ? 250 : 0))
      expect(grantedAt).toBeLessThan(restartedAt + LEASE_MS + 10_000)
    }
    await Promise.all(NODES.map(stop))
  },
)
