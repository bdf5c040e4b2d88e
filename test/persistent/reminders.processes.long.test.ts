// Reminders, on both stores and on real threads. Each test is a failure that users of another system have reported, with
// the outcome that Troupe must have.
//
// They watch the store by SQL where a call would wake the key, and so hide that nothing else does.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { scheduler, TICK_MS } from './actors.ts'
import { count, type Database, valuesOf } from './databases.ts'
import { type Lab, onStores, range, type Started } from './lab.ts'

/** The times of each call of the key's reminder, as the store has them. */
async function storedTicks(database: Database, key = 'a'): Promise<number[][]> {
  const [row] = await valuesOf<{ ticks: number[][] }>(
    database,
    'state',
    `actor where key = '${key}' and state is not null`,
  )
  return row?.[1].ticks ?? []
}

/** Waits for a tick after this moment. Then each time since the first must have come, and only once. */
async function expectEveryTick(database: Database): Promise<number[][]> {
  const now = Date.now()
  await expect.poll(async () => (await storedTicks(database)).flat().at(-1)).toBeGreaterThan(now)
  const calls = await storedTicks(database)
  const times = calls.flat()
  expect(times).toEqual(times.map((_, n) => times[0]! + n * TICK_MS))
  return calls
}

async function expectTicksAfter(lab: Lab, outage: () => Promise<() => Promise<void>>): Promise<void> {
  const { boxes, troubles } = await lab.start()
  await boxes.at('a').ask.wind()
  await expectEveryTick(lab.database)
  const mend = await outage()
  await sleep(4 * TICK_MS)
  await mend()
  await expectEveryTick(lab.database)
  expect(troubles).toEqual([])
}

const CROWD = 100_000

/** Stores many keys whose reminders are due in an hour, and the key `due`, whose reminder is due at the next start. */
async function storeCrowd(lab: Lab): Promise<void> {
  await lab.once(async ({ boxes }) => {
    await boxes.at('model').ask.schedulePut('early', 3_600_000)
    await boxes.at('due').ask.schedulePut('woken', 3_600_000)
  })
  const columns = 'name, kind, due, ready, wake, tries, rule, error, body'
  await lab.database.execute(`
    with recursive numbers (n) as (select 1 union all select n + 1 from numbers where n < ${CROWD})
    insert into message (grp, key, ${columns})
      select grp, cast(n as text), ${columns} from message cross join numbers where key = 'model';
    update message set due = 1, ready = 1, wake = 1 where grp = 'box' and key = 'due'`)
}

/** Asks only a key that is not stored, so the sweep must have found `due`. */
async function expectOnlyDueToWake({ boxes }: Started, database: Database): Promise<void> {
  await boxes.at('nobody').ask.get()
  const values = async (): Promise<unknown[]> =>
    (await valuesOf<{ value: unknown }>(database, 'state', 'actor where state is not null')).map(
      ([, { value }]) => value,
    )
  await expect.poll(values).toContain('woken')
  expect(await values()).not.toContain('early')
}

onStores({
  both(newLab) {
    test('a schedule that is set at each start exists once for each handler and id, and keeps its time', async () => {
      const lab = newLab()
      for (const _ of range(3)) {
        await lab.once(async ({ system, boxes }) => {
          await (await system.spawn(sharded(persistent(scheduler), { shards: 1 }))).at('a').ask.ticks()
          for (const id of [undefined, 'first', 'second']) await boxes.at('b').ask.wind(id)
        })
      }
      expect(await count(lab.database, `message where key = 'a'`)).toBe(1)
      expect(await count(lab.database, `message where key = 'b'`)).toBe(3)
      await (await lab.start()).system.spawn(sharded(persistent(scheduler), { shards: 1 }))
      await expectEveryTick(lab.database)
    })

    test('after a restart a stored schedule goes on, though nobody calls its key', async () => {
      const lab = newLab()
      await lab.once(({ boxes }) => boxes.at('a').ask.wind())
      await lab.start()
      await expectEveryTick(lab.database)
    })

    test('what was due while no system ran comes in one call, with all missed times', async () => {
      const lab = newLab()
      await lab.once(({ boxes }) => boxes.at('a').ask.wind())
      const before = (await storedTicks(lab.database)).length
      await sleep(3 * TICK_MS)
      await lab.start()
      expect((await expectEveryTick(lab.database))[before]!.length).toBeGreaterThanOrEqual(3)
    })

    test('no tick is missed or doubled while another process locks the store', async () => {
      const lab = newLab()
      await expectTicksAfter(lab, () => lab.database.lock())
    })
  },

  sqlite(newLab) {
    test.skipIf(!existsSync('/proc/self/io'))('a start reads only the reminders that are due', async () => {
      const bytesRead = (): number => Number(/rchar: (\d+)/.exec(readFileSync('/proc/self/io', 'utf8'))![1])
      const readByStart = async (lab: Lab): Promise<number> => {
        const before = bytesRead()
        await lab.once(started => expectOnlyDueToWake(started, lab.database))
        return bytesRead() - before
      }
      const [crowded, small] = [newLab(), newLab()]
      await storeCrowd(crowded)
      await small.once(({ boxes }) => boxes.at('due').ask.schedulePut('woken', 0))
      // both starts read the same modules. The smallest index alone is a tenth of the file
      const extra = (await readByStart(crowded)) - (await readByStart(small))
      expect(extra).toBeLessThan(statSync(crowded.database.path).size / 20)
    })
  },

  postgres(newLab) {
    test('no tick is missed or doubled while the database is down', async () => {
      const lab = newLab()
      const { server } = lab.database
      await expectTicksAfter(lab, async () => {
        await server.crash()
        return () => server.restart()
      })
    })

    test('a start reads only the reminders that are due', async () => {
      const lab = newLab()
      const { database } = lab
      await storeCrowd(lab)
      // the server has counted all reads of a session when that has ended
      const rowsRead = async (): Promise<number> => {
        await database.server.restart()
        const [row] = await database.query<{ n: string }>(`select seq_tup_read +
          (select sum(idx_tup_read) from pg_stat_user_indexes where relid = 'message'::regclass) as n
          from pg_stat_user_tables where relid = 'message'::regclass`)
        return Number(row!.n)
      }
      const before = await rowsRead()
      await lab.once(started => expectOnlyDueToWake(started, database))
      expect((await rowsRead()) - before).toSatisfy((rows: number) => rows > 0 && rows < 100)
    })
  },
})
