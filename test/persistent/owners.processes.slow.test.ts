// State, owners and values, on both stores and on real threads. Each test is a failure that users of another system have
// reported, with the outcome that Troupe must have. outages.processes.long.test.ts has those that wait for timeouts.
import { keysOf, persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { account } from './actors.ts'
import { count, PostgresDatabase, valuesOf } from './databases.ts'
import { type Lab, onStores, PATIENT, range, type Started } from './lab.ts'

/** Takes all keys as another node does. A second system without a node would wait for their locks. */
const takeOver = (lab: Lab): Promise<void> => lab.database.execute('update actor set epoch = epoch + 1')

function owners(newLab: () => Lab): void {
  test('a write that outlasts its call is stored once, and the actor is not behind', async () => {
    const lab = newLab()
    const { boxes } = await lab.start()
    const [a, b] = [boxes.at('a'), boxes.at('b')]
    await a.ask.add()
    const unlock = await lab.database.lock()
    const call = a.with({ idempotencyKey: 'slow', deadline: 300 }).ask.pass(b)
    await expect(call).rejects.toMatchObject({ code: 'expired' })
    await unlock()
    expect(await a.with({ idempotencyKey: 'slow', ...PATIENT }).ask.pass(b)).toBe(2)
    expect(await a.ask.add()).toBe(3)
    await expect.poll(() => count(lab.database, 'message')).toBe(0)
    expect((await b.ask.get()).count).toBe(1)
  })

  test('two systems take turns at a key, and no call fails', async () => {
    const lab = newLab()
    const refs = (await Promise.all([lab.start(), lab.start()])).map(({ boxes }) => boxes.at('a'))
    for (const at of range(5)) expect(await refs[at % 2]!.ask.add()).toBe(at + 1)
  })

  test('a conflict with a second owner fails one call, and the next one works', async () => {
    const lab = newLab()
    const a = (await lab.start()).boxes.at('a')
    await a.ask.add()
    for (const at of range(3)) {
      await takeOver(lab)
      await expect(a.ask.add()).rejects.toMatchObject({ code: 'not-stored', ran: 'no' })
      expect(await a.ask.add()).toBe(2 + at)
    }
  })

  test('an owner that hangs in a turn stores nothing of it once the key has another', async () => {
    const lab = newLab()
    const old = await lab.start()
    await old.boxes.at('a').ask.add()
    const hanging = old.boxes.at('a').with({ idempotencyKey: 'late', ...PATIENT }).ask.passLate(old.boxes.at('b'), lab.world.folder) // prettier-ignore
    await expect.poll(() => lab.world.effects).toEqual(['at gate'])
    await takeOver(lab)
    lab.world.open('gate')
    await expect(hanging).rejects.toMatchObject({ code: 'not-stored', ran: 'no' })
    const tables = ['actor', 'entry', 'message', 'receipt']
    expect(await Promise.all(tables.map(table => count(lab.database, table)))).toEqual([1, 0, 0, 0])
    expect(await valuesOf(lab.database, 'state', 'actor')).toMatchObject([['a', { count: 1 }]])
  })

  test('a forgotten key is like a new one, also after the next start', async () => {
    const lab = newLab()
    await lab.once(async ({ boxes }) => {
      const a = boxes.at('a')
      await Promise.all([a.ask.pass(boxes.at('b')), a.ask.wind(), a.ask.forget()])
      await expect.poll(() => count(lab.database, 'message')).toBe(0)
      expect(await Array.fromAsync(keysOf(boxes), ({ key }) => key)).toEqual(['b'])
    })
    await lab.once(async ({ boxes }) => {
      const a = boxes.at('a')
      expect([await a.ask.lines(), await a.ask.add()]).toEqual([[], 1])
      await a.ask.forget()
      expect([await a.ask.add(), await a.ask.add()]).toEqual([1, 2])
    })
    expect(await lab.once(({ boxes }) => boxes.at('a').ask.add())).toBe(3)
  })

  test('after a restart, no handler runs before the store has answered', async () => {
    const lab = newLab()
    await lab.once(({ boxes }) => Promise.all(range(3).map(() => boxes.at('a').ask.add())))
    const a = (await lab.start()).boxes.at('a')
    const unlock = await lab.database.lock()
    const shown = a.with(PATIENT).ask.show(lab.world.folder)
    await expect(a.with({ deadline: 300 }).ask.get()).rejects.toMatchObject({ code: 'expired' })
    expect(lab.world.effects).toEqual([])
    await unlock()
    expect([await shown, lab.world.effects]).toEqual([3, ['saw 3']])
  })

  test('transfers in both directions do not deadlock, and a failed one does not break the next', async () => {
    const lab = newLab()
    const { system } = await lab.start({ threads: 2 })
    const accounts = await system.spawn(sharded(persistent(account), { shards: 4 }))
    const [a, b] = [accounts.at('a'), accounts.at('b')]
    const isFaulty = (amount: number): boolean => amount % 5 === 0
    const amounts = range(60)
    const outcomes = await Promise.allSettled(
      amounts.flatMap(n => [a.ask.transfer(b, n, isFaulty(n)), b.ask.transfer(a, 2 * n, isFaulty(n))]),
    )
    expect(outcomes.map(({ status }) => status === 'rejected')).toEqual(
      amounts.flatMap(n => [isFaulty(n), isFaulty(n)]),
    )
    await expect.poll(() => count(lab.database, 'message')).toBe(0)
    const sent = amounts.filter(n => !isFaulty(n))
    const sum = sent.reduce((all, n) => all + n)
    expect(await a.ask.get()).toEqual({ balance: 100 + sum, received: sent.map(n => 2 * n) })
    expect(await b.ask.get()).toEqual({ balance: 100 - sum, received: sent })
  })
}

const ODD = { z: 'a\0b', a: ['\ud800', '\udc00 '], '\0': new Map([['\0', 1n]]), $text: "'); --", at: new Date(5) }

function values(newLab: () => Lab): void {
  test('a NUL comes back from state, rows, tells, reminders, replies and refusals', async () => {
    const lab = newLab()
    const spread = (boxes: Started['boxes']) => boxes.at('a').with({ idempotencyKey: 'spread' }).ask
    const refuse = (boxes: Started['boxes']) => boxes.at('a').with({ idempotencyKey: 'refuse' }).ask
    await lab.once(async ({ boxes }) => {
      await spread(boxes).spread(ODD, boxes.at('told'))
      await expect(refuse(boxes).refuse(ODD)).rejects.toMatchObject({ code: 'refused' })
      await boxes.at('reminded').ask.schedulePut(ODD, 0)
    })
    const { boxes, troubles } = await lab.start()
    for (const key of ['a', 'told', 'reminded']) {
      await expect.poll(async () => (await boxes.at(key).ask.get()).value).toEqual(ODD)
    }
    expect(Object.keys((await boxes.at('a').ask.get()).value!)).toEqual(Object.keys(ODD))
    expect(await boxes.at('a').ask.lines()).toEqual([ODD])
    await boxes.at('a').ask.put('another')
    expect(await spread(boxes).spread(ODD, boxes.at('told'))).toEqual(ODD)
    expect((await boxes.at('a').ask.get()).value).toBe('another')
    await expect(refuse(boxes).refuse(ODD)).rejects.toMatchObject({ code: 'refused', data: ODD })
    expect(troubles).toEqual([])
  })

  test('an odd value breaks no query over all rows, and what cannot be stored fails its own call alone', async () => {
    const lab = newLab()
    const { boxes } = await lab.start()
    const outcomes = await Promise.allSettled([
      boxes.at('odd').with({ idempotencyKey: 'once' }).ask.spread(ODD, boxes.at('odd')),
      boxes.at('__proto__').ask.add(),
      boxes.at("'); drop table actor; --").ask.add(),
      ...['\0', '\ud800', 'x'.repeat(5_000)].map(async key => await boxes.at(key).ask.add()),
      boxes.at('unstorable').ask.putUnstorable(),
    ])
    expect(outcomes.map(({ status }) => status)).toEqual([...Array(3).fill('fulfilled'), ...Array(4).fill('rejected')])
    expect(await boxes.at('unstorable').ask.add()).toBe(1)
    const keys = await Array.fromAsync(keysOf(boxes), ({ key }) => key)
    expect(keys).toEqual(["'); drop table actor; --", '__proto__', 'odd', 'unstorable'])
    const parse = (column: string): string =>
      lab.database instanceof PostgresDatabase ? `cast(${column} as jsonb)` : `json(${column})`
    for (const [table, column] of Object.entries({
      actor: 'state',
      entry: 'value',
      receipt: 'value',
      message: 'body',
    })) {
      expect(await count(lab.database, `${table} where ${parse(column)} is not null`), table).toBeGreaterThan(0)
    }
  })
}

onStores({
  both(newLab) {
    owners(newLab)
    values(newLab)
  },
  postgres(newLab) {
    test('a commit whose answer is lost counts once, and its caller gets the real reply', async () => {
      const lab = newLab()
      const proxy = await lab.proxy()
      const { boxes, troubles } = await lab.start()
      const [a, b] = [boxes.at('a').with(PATIENT), boxes.at('b')]
      for (const n of range(5)) {
        proxy.loseAnswer(/"tells":/)
        expect(await a.ask.pass(b)).toBe(2 * n + 1)
        proxy.loseAnswer()
        expect(await a.ask.add()).toBe(2 * n + 2)
      }
      await expect.poll(() => count(lab.database, 'message')).toBe(0)
      expect([proxy.counts.lostAnswers, (await b.ask.get()).count, troubles]).toEqual([10, 5, []])
    })
  },
})
