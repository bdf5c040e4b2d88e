// The shortest test of a cluster of two releases. mixed.*.test.ts replaces all nodes under load, in both directions.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, PREVIOUS, programs, V0_7_0 } from './releases.ts'

test('a node of the previous release joins, answers an ask, takes a ring, and hands its actor over as it leaves', async ({
  skip,
}) => {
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
    checkOut(join(folder, 'previous'), PREVIOUS),
  ])
  await cluster.start('b', previous)
  await current.do('spawn', 'plain', 'b')
  expect(await current.do('ask', 'plain')).toBe(1)
  expect(await current.do('moveRing', 'b')).toBe('x')
  await cluster.stop('b', 'leave')
  expect(await current.do('ask', 'plain')).toBe(2)
})

test('a node of 0.7.0 forms no cluster with this release, and the refusal names the upgrade path', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const old = await checkOut(join(cluster.folder, 'old'), V0_7_0)
  const refusal = 'node old has too old a Troupe: it needs version 0.8.0 or newer. First update each node to 0.8.0, or'
  const running = await cluster.start('new', programs, undefined, 0)
  await expect(cluster.start('old', old, 5_000, 0)).rejects.toThrow(refusal)
  await expect.poll(() => running.stderr).toContain(`node old cannot join: ${refusal}`)
  for (const name of cluster.names) await cluster.kill(name)
  await cluster.start('old', old, undefined, 0)
  // It has its own address in `join`, so it could found a second cluster.
  await expect(cluster.start('newer', programs, 5_000, 0, true)).rejects.toThrow(refusal)
})
