// What a lock costs that many want: who gives it back asks for it again, and who gets it gives it back, at the same
// time.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem } from '@troupe/actors'
import { lockServer, mutex } from '@troupe/lock'
import { replicas, replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'

test('where a lock changes hands both sides of that share one write to the disk', { timeout: 180_000 }, async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-lock-'))
  try {
    await using system = await createSystem({
      threads: 0,
      dataDir,
      node: { name: 'alone', cluster: `lock-${process.pid}` },
    })
    const locks = await system.spawn(replicated(lockServer, { replicas: 1 }))
    const writes = async (): Promise<number> => (await replicas(locks).inspect()).replicas[0]!.writes
    const client = async (): Promise<void> => {
      for (let n = 0; n < 25; n++) await (await mutex(locks, 'one').acquire()).release()
    }
    const round = async (): Promise<number> => {
      const before = await writes()
      await Promise.all(Array.from({ length: 4 }, client))
      return (await writes()) - before
    }
    // a thread that loses its processor between the two writes them apart; without sharing each round has some 200
    await expect.poll(round, { timeout: 150_000 }).toBeLessThan(150)
  } finally {
    rmSync(dataDir, { recursive: true, force: true })
  }
})
