// A snapshot goes in pieces between nodes of two releases.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

test(
  'replace and backup carry a state of 5 MiB to and from a node of the previous release',
  { timeout: 180_000 },
  async ({ skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const cluster = new MixedCluster()
    onTestFinished(() => cluster.end())
    const a = await cluster.start('a', programs)
    const b = await cluster.start('b', await checkOut(join(cluster.folder, 'old'), PREVIOUS))
    await b.do('loadLargeState')
    expect(await a.do('moveLargeState', 'a', 'b', join(cluster.folder, 'first'))).toBe(11_000)
    expect(await b.do('moveLargeState', 'b', 'a', join(cluster.folder, 'second'))).toBe(22_000)
  },
)
