// A supervised goroutine follows its actor between nodes of two releases.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

test('a supervised goroutine ends and starts again as its actor moves from the previous release, and back', async ({
  skip,
}) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const releases = { a: programs, b: await checkOut(join(cluster.folder, 'old'), PREVIOUS) }
  for (const [name, release] of Object.entries(releases))
    await (await cluster.start(name, release)).do('loadSupervised')

  const [updated, rolledBack] = await cluster.member('a').do('movePoller', 'b', 'a')
  for (const events of [updated, rolledBack]) expect(events).toEqual(['end', 'start'])
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})
