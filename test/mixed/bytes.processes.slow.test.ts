// Bytes that are wrapped in `shared` or `moved` cross to a node of another release.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

test(
  'a node of the previous release gets shared and moved bytes as ordinary ones',
  { timeout: 120_000 },
  async ({ skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const cluster = new MixedCluster()
    onTestFinished(() => cluster.end())
    const sender = await cluster.start('new', programs)
    await (await cluster.start('old', await checkOut(join(cluster.folder, 'release'), PREVIOUS))).do('loadBytes')

    const intact = { init: true, ask: true, state: true, duringMove: true, channel: true }
    for (const wrapper of ['shared', 'moved'] as const)
      for (const length of [3, 600_000]) expect(await sender.do('sendBytes', 'old', wrapper, length)).toEqual(intact)
    for (const { stderr } of cluster.members) expect(stderr).toBe('')
  },
)
