// A database that is new, read-only, silent or gone, on real threads. Each test is a failure that users of another system
// have reported, with the outcome that Troupe must have.
//
// SQLite has no connections. Its nearest equivalents are a process that holds the write lock, and statements that fail.
import { expect, test } from 'vitest'
import { sql } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { count } from './databases.ts'
import { onStores, PATIENT, range, type Started } from './lab.ts'

const isDown = ({ system }: Started): boolean => system.health().store?.state === 'down'

/** While `breakStore` lasts, a write waits. Then it goes on by itself, and so does a read that was asked meanwhile. */
async function expectWriteToWait(started: Started, breakStore: () => Promise<() => Promise<unknown>>): Promise<void> {
  const [a, b, reader] = ['a', 'b', 'reader'].map(key => started.boxes.at(key).with(PATIENT))
  await Promise.all([a!.ask.add(), reader!.ask.add()])
  const mend = await breakStore()
  let reply: number | undefined
  const written = a!.ask.pass(b!).then(count => (reply = count))
  await expect.poll(() => isDown(started)).toBe(true)
  const read = reader!.ask.get()
  expect(reply).toBeUndefined()
  await mend()
  expect([await written, (await read).count]).toEqual([2, 1])
  await expect.poll(async () => (await b!.ask.get()).count).toBe(1)
  await expect.poll(() => isDown(started)).toBe(false)
  expect(started.troubles).toEqual([])
}

onStores({
  both(newLab) {
    test('ten systems that start together on an empty store make one set of tables', async () => {
      const lab = newLab()
      const all = await Promise.all(range(10).map(() => lab.start({ threads: 0 })))
      expect(await Promise.all(all.map(({ boxes }, n) => boxes.at(`key ${n}`).ask.add()))).toEqual(Array(10).fill(1))
      const stores = await lab.database.query<{ id: string; format: number }>('select id, format from store')
      expect(stores).toEqual([{ id: expect.any(String), format: expect.any(Number) }])
      expect(new Set(all.map(({ system }) => system.health().store?.id))).toEqual(new Set([stores[0]!.id]))
    })

    test('a process that hangs with the write lock delays writes; when it dies, its changes are gone', async () => {
      const lab = newLab()
      await expectWriteToWait(await lab.start(), () => lab.database.lock('delete from actor'))
      expect(await count(lab.database, 'actor')).toBe(3)
    })

    test('statements that fail end no thread and no process', async () => {
      const lab = newLab()
      await expectWriteToWait(await lab.start(), async () => {
        await lab.database.execute('alter table message rename to away')
        return () => lab.database.execute('alter table away rename to message')
      })
    })
  },

  postgres(newLab) {
    test('a stored tell whose commit the server always cancels counts as failing, and its key goes on', async () => {
      const lab = newLab()
      const { boxes } = await lab.start()
      const [a, b] = [boxes.at('a').with(PATIENT), boxes.at('b').with(PATIENT)]
      await lab.database.execute(
        `create function cancel() returns trigger language plpgsql as $$
          begin raise 'statement timeout' using errcode = 'query_canceled'; end $$;
        create trigger cancel before insert or update on actor for each row
          when (new.key = 'b' and new.state::text like '%heavy%') execute function cancel()`,
      )
      await a.ask.spread('heavy', b)
      await expect
        .poll(() => count(lab.database, `message where tries > 0 and error like '%statement timeout'`))
        .toBe(1)
      await expect.poll(() => b.ask.add()).toBe(1)
      await lab.database.execute('drop trigger cancel on actor')
      await expect.poll(async () => (await b.ask.get()).value).toBe('heavy')
    })

    test('connections to a server that only reads are dropped, and writes go on by themselves', async () => {
      const lab = newLab()
      const { url } = lab.database.server
      await expectWriteToWait(await lab.start(), async () => {
        // a session keeps this setting for life, so only a new connection can write again
        await sql(url, 'alter database postgres set default_transaction_read_only = on')
        await sql(url, `select pg_terminate_backend(pid) from pg_stat_activity where datname = 'postgres' and pid <> pg_backend_pid()`) // prettier-ignore
        return () => sql(url, 'set transaction read write; alter database postgres reset all')
      })
    })

    test('a silent connection is replaced, and its late copy of the batch changes nothing', async () => {
      const lab = newLab()
      const proxy = await lab.proxy()
      const { boxes, troubles } = await lab.start()
      const [a, b] = [boxes.at('a').with(PATIENT), boxes.at('b')]
      await a.ask.add()
      const held = proxy.holdRequest(/"tells":/, AbortSignal.timeout(PATIENT.deadline))
      expect([await a.ask.pass(b), await a.ask.add()]).toEqual([2, 3])
      const deliver = await held
      await deliver!()
      await expect.poll(() => count(lab.database, 'message')).toBe(0)
      expect([await a.ask.add(), (await b.ask.get()).count, troubles]).toEqual([4, 1, []])
    })

    test('broken connections, idle or busy, end no thread and no process', async () => {
      const lab = newLab()
      const proxy = await lab.proxy()
      const started = await lab.start()
      const counter = started.boxes.at('counter').with(PATIENT)
      for (const n of range(10)) {
        const reply = counter.ask.add()
        if (n % 2 === 0) await reply
        proxy.cut()
        expect(await reply).toBe(n + 1)
      }
      await expectWriteToWait(started, async () => {
        await lab.database.server.crash()
        return () => lab.database.server.restart()
      })
    })
  },
})
