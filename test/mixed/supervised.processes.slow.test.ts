// A supervised goroutine follows its actor between nodes of two releases.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

test('a goroutine of kind service, or of no kind, moves with its actor from the previous release to this one, and back', async ({
  skip,
}) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const releases = { a: programs, b: await checkOut(join(cluster.folder, 'old'), PREVIOUS) }
  for (const [name, release] of Object.entries(releases))
    await (await cluster.start(name, release)).do('loadSupervised')

  const afterMoves = await cluster.member('a').do('movePoller', 'b', 'a')
  expect(afterMoves).toEqual(Array.from({ length: 4 }, () => ['end', 'start']))
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})
