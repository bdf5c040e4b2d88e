// What every store must do with the rows of processes, and with their locks.
import { describe, expect, onTestFinished, test } from 'vitest'
import type { StateStore } from '../../src/store/contract.ts'
import {
  LOCK_MS,
  type LockRequest,
  PIN_MS,
  PROCESS_RETENTION_MS,
  type Renewal,
} from '../../src/store/process-tables.ts'
import { T0, Writer } from './client.ts'

let groups = 0

export function processContract(storeOf: () => StateStore): void {
  function setUp() {
    const { processes } = storeOf()
    const key = { group: `locks ${++groups}`, key: "a'" }
    const renew = async (id: string, beat: number, more: Partial<Renewal> = {}) =>
      (await processes.renew({ id, cluster: id, pid: `${id}'s`, beat, isAlone: true, now: T0, remove: [], ...more }))!
    const lock = async (process: string, action: LockRequest['action'], more = {}) =>
      (await processes.lock({ process, thread: 1, now: T0, evicts: true, requests: [{ ...key, action }], ...more }))[0]!
    onTestFinished(async () => {
      for (const id of 'abc') await renew(id, 99, { remove: [{ id, beat: 99 }] })
    })
    return { key, renew, lock }
  }

  describe('other processes', () => {
    test('a renewal lists the rows of other clusters, and a late copy changes nothing', async () => {
      const { renew } = setUp()
      expect(await renew('a', 5)).toEqual({ firstBeat: 5, others: [] })
      expect(await renew('a', 7, { isAlone: false })).toEqual({ firstBeat: 5, others: [] })
      await renew('a', 6)
      expect((await renew('b', 1)).others).toEqual([
        { id: 'a', pid: "a's", beat: 7, isAlone: false, ageMs: expect.any(Number) },
      ])
      expect((await renew('c', 1, { cluster: 'a' })).others).toMatchObject([{ id: 'b', isAlone: true }])
      expect(await storeOf().processes.beats('b')).toEqual([{ id: 'b', beat: 1 }])
    })

    test('a row goes with its locks, unless it was renewed meanwhile', async () => {
      const { renew, lock } = setUp()
      await renew('a', 2)
      await lock('a', 'pin')
      expect((await renew('b', 1, { remove: [{ id: 'a', beat: 1 }] })).others).toHaveLength(1)
      expect((await lock('b', 'lock')).isHeld).toBe(false)
      expect((await renew('b', 2, { remove: [{ id: 'a', beat: 2 }] })).others).toEqual([])
      expect((await renew('a', 3)).firstBeat).toBe(3)
      expect((await lock('a', 'pin')).isHeld).toBe(false)
    })

    test('a lock passes on in the order of the requests', async () => {
      const { lock } = setUp()
      expect(await lock('c', 'lock')).toEqual({
        isHeld: true,
        isPinned: false,
        isWanted: false,
        epoch: 0,
        hasMessages: false,
      })
      await lock('b', 'lock')
      expect(await lock('c', 'pin')).toMatchObject({ isHeld: true, isWanted: true })
      expect(await lock('c', 'lock', { thread: 2 })).toMatchObject({ isHeld: false, isPinned: true })
      await lock('c', 'unlock')
      expect([(await lock('a', 'lock')).isHeld, (await lock('b', 'lock')).isHeld]).toEqual([false, true])
    })

    test('an answer has the epoch, and tells a pinned key of its messages', async () => {
      const { key, lock } = setUp()
      expect((await lock('a', 'pin')).hasMessages).toBe(false)
      const epoch = await new Writer(storeOf()).commit(key, 0, { tells: [{ ...key, body: '1' }] })
      expect(await lock('a', 'pin')).toMatchObject({ epoch, hasMessages: true })
      expect(await lock('a', 'unlock')).toMatchObject({ epoch, hasMessages: false })
    })

    test('locks and rows expire', async ({ skip }) => {
      skip(storeOf().info.kind === 'postgres', 'PostgreSQL goes by its own clock')
      const { renew, lock } = setUp()
      await lock('a', 'pin')
      await lock('b', 'lock')
      expect((await lock('c', 'lock', { now: T0 + LOCK_MS + 1 })).isHeld).toBe(false)
      expect((await lock('c', 'lock', { now: T0 + PIN_MS + 1, evicts: false })).isHeld).toBe(false)
      expect((await lock('c', 'lock', { now: T0 + PIN_MS + 1 })).isHeld).toBe(true)
      const now = T0 + PROCESS_RETENTION_MS + 1
      await Promise.all([renew('a', 1), renew('b', 1)])
      expect((await renew('b', 2, { now })).others).toMatchObject([{ id: 'a', ageMs: now - T0 }])
      expect((await renew('c', 1, { now })).others).toMatchObject([{ id: 'b' }])
    })
  })
}
