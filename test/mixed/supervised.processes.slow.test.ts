// A rolling update from 0.5.0 gives a goroutine its `localName`, and a rollback takes it away.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, V0_5_0 } from './releases.ts'

test('a supervised goroutine replaces the unnamed one of 0.5.0, and ends when its actor moves back', async ({
  skip,
}) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const releases = { a: programs, b: await checkOut(join(cluster.folder, 'old'), V0_5_0) }
  for (const [name, release] of Object.entries(releases))
    await (await cluster.start(name, release)).do('loadSupervised')

  const [updated, rolledBack] = await cluster.member('a').do('movePoller', 'b', 'a')
  expect([updated, new Set(rolledBack)]).toEqual([['end', 'start'], new Set(['end', 'start'])])
  await expect.poll(() => cluster.member('a').stderr).toContain("the goroutine 'mixed.poll' ends")
  expect(cluster.member('b').stderr).toBe('')
})
