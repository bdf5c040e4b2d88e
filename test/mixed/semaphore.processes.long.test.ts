// A semaphore on a replicated lock server changes its permits while Troupe itself is updated, and is rolled back.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, PREVIOUS, programs } from './releases.ts'

test('no replica diverges beside the previous release', { timeout: 300_000 }, async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const old = await checkOut(join(cluster.folder, 'old'), PREVIOUS)
  const start = async (name: string, release: string): Promise<void> =>
    await (await cluster.start(name, release, undefined, 0)).do('loadLeases')
  const take = (name: string, permits: number): Promise<boolean> => cluster.member(name).do('takePermit', permits)
  const restartOn = async (release: string): Promise<void> => {
    for (const { stderr } of cluster.members) expect(stderr).not.toMatch(/It serves no calls/)
    await cluster.stop('c', 'leave')
    await start('c', release)
    await expect.poll(() => cluster.member('c').do('lockReplicas'), { timeout: 60_000 }).toBe(3)
  }
  await start('a', programs)
  await Promise.all([start('b', programs), start('c', old)])
  expect([await take('c', 2), await take('a', 4), await take('a', 4)]).toEqual([true, true, true])
  await restartOn(programs)
  expect([await take('a', 4), await take('c', 2)]).toEqual([true, false])
  await restartOn(old)
  expect([await take('a', 4), await take('b', 4)]).toContain(false)
})
