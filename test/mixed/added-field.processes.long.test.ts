// Replicated actors go through a rolling upgrade under load, and back. The state of one gains a field on the way.
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

const NAMES = ['a', 'b', 'c']
const PATIENCE = { timeout: 30_000, interval: 250 }

test(
  'when new code adds a state field, replicas stay equal and store no NaN through an upgrade and a rollback',
  { timeout: 220_000 },
  async ({ skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const cluster = new MixedCluster()
    onTestFinished(() => cluster.end().finally(() => vi.unstubAllEnvs()))
    const old = await checkOut(join(cluster.folder, 'old'), PREVIOUS)
    const till = (name: string, deed: string, ...args: unknown[]): Promise<unknown> =>
      cluster.member(name).do('till', deed, ...args)
    const start = async (name: string, release: string): Promise<void> => {
      vi.stubEnv('ADDED_FIELD', release === programs ? '1' : '0')
      await cluster.start(name, release)
      await till(name, 'errors') // loads the behaviors
    }
    let sales = 0
    const restart = async (name: string, release: string): Promise<void> => {
      expect(String(await till(name, 'errors'))).not.toContain('mixed.unchanged')
      const load = till(name === 'a' ? 'b' : 'a', 'sell', 50)
      await cluster.stop(name, 'leave')
      await start(name, release)
      await load
      sales += 55
      expect(await till(name, 'sell', 5)).toEqual([sales, sales])
      await expect.poll(() => till(name, 'isCaughtUp'), PATIENCE).toBe(true)
      const state = await till(name, 'read')
      expect(state).toMatch(/^\d+ (\d+|undefined)$/)
      for (const one of NAMES) await expect.poll(() => till(one, 'readStale'), PATIENCE).toBe(state)
      expect(await till(name, 'key', 'read', 'sold')).toMatch(/^1 /)
      expect(await till(name, 'key', 'read', `new ${sales}`)).toMatch(/^0 /)
    }

    for (const name of NAMES) await start(name, old)
    for (const name of NAMES) await Promise.all([till(name, 'read'), till(name, 'key', 'read', 'sold')])
    await till('a', 'key', 'sell', 'sold')
    for (const name of NAMES) await restart(name, programs)
    expect(await till('a', 'read')).toMatch(/^165 \d+$/)
    expect(await till('b', 'key', 'read', 'sold')).toBe('1 100')
    for (const name of NAMES) await restart(name, old)
  },
)
