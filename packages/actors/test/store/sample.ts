// A small store with something in every table. format-1.sqlite and format-1.sql hold it, and must never change.
import { expect } from 'vitest'
import { NEVER, type StateStore, WRITER_RETENTION_MS } from '../../src/store/contract.ts'
import { decode, encode } from '../../src/store/values.ts'
import { commitOf, T0, Writer } from './client.ts'

const group = 'cart'
const ann = { group, key: 'ann' }
const bob = { group, key: "bob's 🛒" }
const gone = { group, key: 'gone' }
const STATE = {
  since: new Date(T0),
  items: new Map([['lamp', 2n]]),
  note: 'a\0b',
  bytes: Buffer.from('hi'),
  $: undefined,
}

export async function writeSample(store: StateStore): Promise<void> {
  await new Writer(store).commit(gone, 0, { forget: true })
  await new Writer(store).commit(ann, 0, {
    state: encode(STATE),
    version: 2,
    status: 'open',
    rows: [
      ['line/1', '{"z":1,"a":2}'],
      ['line/2', 'null'],
    ],
    receipts: [{ name: 'add/1', value: '{"value":1}', expires: NEVER }],
    messages: [
      { kind: 'remind', name: 'nightly', body: '["nightly"]', due: T0 + 100, rule: 'cron 0 3 * * *' },
      { kind: 'remind', name: 'mail', body: '["mail"]', due: T0 },
      { kind: 'fail', name: 'mail', tries: 3, error: 'no server', retryAt: T0 + 8_000 },
    ],
    tells: ['"first"', '"second"'].map(body => ({ ...bob, body })),
    events: ['"added"'],
  })
}

/** Checks that the store holds the sample, and that work can go on from there. */
export async function expectSample(store: StateStore): Promise<void> {
  const writer = new Writer(store)
  writer.now = T0 + 100
  const { epoch: oldEpoch } = (await store.peek(ann))!
  expect(await store.counts()).toEqual([{ group, status: 'open', count: 1 }])
  expect((await store.sweep([group], T0 + 100, 9)).items).toEqual([ann])
  const claimed = await writer.claim(ann)
  expect(decode(claimed.state!)).toStrictEqual(STATE)
  expect(claimed.epoch).toBeGreaterThan(oldEpoch)
  expect(claimed).toMatchObject({
    version: 2,
    receipts: [{ name: 'add/1', value: '{"value":1}', expires: NEVER }],
    inbox: { messages: [{ body: '"added"' }, { name: 'nightly', due: T0 + 100, rule: 'cron 0 3 * * *' }] },
  })
  expect((await store.rows({ ...ann, limit: 9 })).items.flat()).toEqual(['line/1', '{"z":1,"a":2}', 'line/2', 'null'])
  expect((await store.messages({ failing: true, limit: 9 })).items).toMatchObject([
    { name: 'mail', tries: 3, error: 'no server', ready: T0 + 8_000 },
  ])
  expect(await writer.send(commitOf(gone, 0, { state: '1' }))).toEqual({ kind: 'fenced' })
  await writer.commit(ann, claimed.epoch, { tells: [{ ...bob, body: '"third"' }] })
  await writer.commit(ann, claimed.epoch, { state: '1' })
  expect(await writer.bodies(bob)).toEqual(['"first"', '"second"', '"third"'])
}

/** Runs every kind of statement that actors need, for the tests of query plans. */
export async function useAsActors(store: StateStore): Promise<void> {
  await writeSample(store)
  const writer = new Writer(store)
  const { epoch } = await writer.claim(ann)
  await writer.commit(ann, epoch, { state: '1', status: 'open' })
  const again = { kind: 'remind', name: 'nightly', body: '1', due: T0, rule: 'hourly', keepTime: true } as const
  await writer.commit(ann, epoch, { rows: [['line/1', null]], messages: [again, { kind: 'delete', name: 'none' }] })
  for (const kind of ['row', 'receipt'] as const) await writer.send({ kind, ...ann, name: 'line/2' })
  for (const reverse of [false, true]) await store.rows({ ...ann, prefix: 'line/', reverse, limit: 9 })
  await store.peek(ann)
  await store.retry({ ...ann, name: 'mail' }, T0)
  await store.discard({ ...ann, name: 'mail' })
  for (const now of [0, T0]) await store.sweep([group], now, 9)
  await writer.commit(ann, epoch, { forget: true, receipts: [{ name: 'old', value: '1', expires: T0 }] })
  await store.expire(T0 + WRITER_RETENTION_MS, 9)
}

/** The same for the listings of operators, but for the counts, which read all keys. */
export async function useAsOperator(store: StateStore): Promise<void> {
  for (const status of [undefined, 'open']) await store.keys({ group, status, after: 'a', limit: 9 })
  await store.statistics([group], T0)
  await store.messages({ ...ann, after: { ...ann, name: 'a' }, limit: 9 })
  await store.messages({ group, after: { ...ann, name: 'a' }, limit: 9 })
  await store.messages({ failing: true, limit: 9 })
}
