// The suite that every store must pass. Its tests share one store, and each has groups of its own.
import { beforeEach, describe, expect, test } from 'vitest'
import {
  type ActorKey,
  EMPTY_KEY_RETENTION_MS,
  type ListedMessage,
  MAX_CLAIM_RECEIPTS,
  MAX_INBOX_MESSAGES,
  MAX_PAGE_BYTES,
  type MessageChange,
  NEVER,
  type RowQuery,
  type SetReminder,
  type StateStore,
  WAKE_AGAIN_MS,
  WAKE_GRACE_MS,
  WRITER_RETENTION_MS,
} from '../../src/store/contract.ts'
import { GroupCommit } from '../../src/store/group-commit.ts'
import { compareNames, MAX_GROUP_BYTES, MAX_NAME_BYTES } from '../../src/store/names.ts'
import { decode, encode } from '../../src/store/values.ts'
import { type Changes, commitOf, realPlatform, T0, Writer } from './client.ts'

const range = (length: number): number[] => Array.from({ length }, (_, at) => at)
const remind = (name: string, due: number, more: Partial<SetReminder> = {}): SetReminder => ({
  kind: 'remind',
  name,
  due,
  body: JSON.stringify(name),
  ...more,
})
const fail = (name: string, retryAt: number, error = 'boom'): MessageChange => ({
  kind: 'fail',
  name,
  tries: 1,
  error,
  retryAt,
})
const ODD_NAMES = [
  '',
  ' ',
  "'; drop table actor; --",
  '"',
  '\\',
  '$1',
  '?',
  '%',
  '{a,b}',
  'NULL',
  '__proto__',
  '1',
  '01',
]
ODD_NAMES.push('A', 'a', 'é', 'e\u0301', '\u0001', '\uFEFFbom', '\uFFFD', '\uFFFF', '😀', '\u{10FFFF}')

let groups = 0

export function storeContract(storeOf: () => StateStore): void {
  let store: StateStore
  let writer: Writer
  let group: string
  let a: ActorKey
  let b: ActorKey
  beforeEach(() => {
    store = storeOf()
    writer = new Writer(store)
    group = `group ${++groups}`
    a = { group, key: 'a' }
    b = { group, key: 'b' }
  })
  const rowsOf = async (key: ActorKey, query: Partial<RowQuery> = {}): Promise<string[]> =>
    (await store.rows({ ...key, limit: 100, ...query })).items.map(([name]) => name)
  const swept = async (now: number): Promise<string[]> =>
    (await store.sweep([group], now, 100)).items.map(({ key }) => key).toSorted()
  const everything = (): Changes => ({
    state: '"late"',
    rows: [['row', '1']],
    receipts: [{ name: 'call', value: '1', expires: NEVER }],
    messages: [remind('tick', T0)],
    tells: [{ ...b, body: '1' }],
    events: ['1'],
  })

  describe('owners', () => {
    test('a claim of a key that is not stored writes nothing', async () => {
      const inbox = { kind: 'inbox', messages: [], more: false }
      const empty = { epoch: 0, state: null, version: 0, status: null, inbox, receipts: [], moreReceipts: false }
      expect(await store.exchange(writer.batch({ kind: 'claim', ...a }))).toEqual({
        kind: 'applied',
        recorded: false,
        answers: [{ kind: 'claimed', ...empty }],
      })
    })

    test('a claim returns what was committed, with a greater epoch', async () => {
      const epoch = await writer.commit(a, 0, { state: '{"z":1,"a":2}', version: 3, status: 'open' })
      await writer.commit(a, epoch, { rows: [['row', '1']] })
      const claimed = await new Writer(store).claim(a)
      expect(claimed).toMatchObject({ state: '{"z":1,"a":2}', version: 3, status: 'open' })
      expect(claimed.epoch).toBeGreaterThan(epoch)
    })

    test('a new state replaces the version and the status, too', async () => {
      const epoch = await writer.commit(a, 0, { state: '1', version: 3, status: 'open' })
      await writer.commit(a, epoch, { state: '2', version: 4, status: 'done' })
      expect(await store.peek(a)).toEqual({ state: '2', version: 4, status: 'done', epoch })
      await writer.commit(a, epoch, { state: '3' })
      expect(await store.peek(a)).toEqual({ state: '3', version: 0, status: null, epoch })
    })

    test('nothing of an old owner is stored, whatever its commit holds', async () => {
      const old = await writer.commit(a, 0, { state: '"first"', rows: [['kept', '1']] })
      const successor = new Writer(store)
      await successor.claim(a)
      const { state, ...withoutState } = everything()
      for (const changes of [everything(), { state }, withoutState, { forget: true }, {}]) {
        for (const epoch of [old, 0]) expect(await writer.send(commitOf(a, epoch, changes))).toEqual({ kind: 'fenced' })
      }
      expect(await successor.claim(a)).toMatchObject({ state: '"first"', receipts: [], inbox: { messages: [] } })
      expect(await rowsOf(a)).toEqual(['kept'])
      expect(await successor.inbox(b)).toEqual([])
    })

    test('a fenced commit leaves the others of its batch alone', async () => {
      const [epochA, epochB] = [await writer.commit(a, 0, { state: '0' }), await writer.commit(b, 0, { state: '0' })]
      await new Writer(store).claim(a)
      const batch = writer.batch(commitOf(a, epochA, { state: '1' }), commitOf(b, epochB, { state: '1' }))
      expect(await writer.apply(batch)).toEqual([{ kind: 'fenced' }, { kind: 'committed', epoch: epochB }])
      expect([(await store.peek(a))?.state, (await store.peek(b))?.state]).toEqual(['0', '1'])
    })

    test('of writers that create a key at once, one wins', async () => {
      const answers = await Promise.all(range(6).map(n => new Writer(store).send(commitOf(a, 0, { state: `${n}` }))))
      expect(answers.filter(({ kind }) => kind === 'committed')).toHaveLength(1)
      expect((await store.peek(a))?.state).toBe(String(answers.findIndex(({ kind }) => kind === 'committed')))
    })

    test('owners that take a counter from each other lose no confirmed increment, and tell once for each', async () => {
      await writer.commit(a, 0, { state: '0' })
      const confirmed: number[] = []
      const compete = async (): Promise<void> => {
        const commits = new GroupCommit(store, realPlatform, { lanes: 1 })
        for (let round = 0; round < 12; round++) {
          const claimed = await commits.send({ kind: 'claim', ...a })
          if (claimed.kind === 'failed') throw new Error(claimed.reason)
          const state = String(Number(claimed.state) + 1)
          const outcome = await commits.send(commitOf(a, claimed.epoch, { state, tells: [{ ...b, body: state }] }))
          if (outcome.kind === 'committed') confirmed.push(Number(state))
        }
      }
      await Promise.all(range(3).map(compete))
      const expected = range(Number((await store.peek(a))?.state)).map(n => n + 1)
      expect(expected.length).toBeGreaterThan(0)
      expect(confirmed.toSorted((x, y) => x - y)).toEqual(expected)
      expect((await writer.bodies(b)).map(Number)).toEqual(expected)
    })

    test('forget deletes state, rows and reminders, and the key can be written again', async () => {
      const first = await writer.commit(a, 0, { ...everything(), status: 'open', tells: [{ ...a, body: '2' }] })
      await writer.commit(a, first, { forget: true })
      expect(await writer.send(commitOf(a, 0, { state: '"late"' }))).toEqual({ kind: 'fenced' })
      const claimed = await writer.claim(a)
      expect(claimed).toMatchObject({ state: null, status: null, receipts: [{ name: 'call' }] })
      expect(claimed.inbox.messages.map(({ kind }) => kind)).toEqual(['event', 'tell'])
      expect([await rowsOf(a), await store.peek(a), await store.counts(group)]).toEqual([[], null, []])
      expect(await store.groups()).not.toContain(group)
      await writer.commit(a, claimed.epoch, { state: '"again"' })
      expect((await store.keys({ group, limit: 9 })).items).toEqual([{ key: 'a', version: 0, status: null }])
      expect(await store.counts(group)).toEqual([{ group, status: null, count: 1 }])
    })

    test('what a commit sets beside forget is kept', async () => {
      const epoch = await writer.commit(a, 0, everything())
      await writer.commit(a, epoch, { forget: true, state: '2', rows: [['new', '2']] })
      expect([(await store.peek(a))?.state, await rowsOf(a)]).toEqual(['2', ['new']])
    })
  })

  describe('batches', () => {
    test('a repeat counts once, and gets the same verdicts', async () => {
      const batch = writer.batch(commitOf(a, 0, everything()))
      const first = await writer.apply(batch)
      expect(await writer.apply(batch)).toEqual(first)
      expect(await writer.bodies(b)).toEqual(['1'])
    })

    test.each([{}, { rows: [['row', '1']] }] as Changes[])(
      'a repeat of a stored commit is confirmed though the key has a new owner, and overwrites nothing: %j',
      async more => {
        const epoch = await writer.commit(a, 0, { state: '0' })
        const batch = writer.batch(commitOf(a, epoch, { state: '1', ...more }))
        await writer.apply(batch)
        const successor = new Writer(store)
        await successor.commit(a, (await successor.claim(a)).epoch, { state: '2' })
        expect(await writer.apply(batch)).toEqual([{ kind: 'committed', epoch }])
        expect((await store.peek(a))?.state).toBe('2')
      },
    )

    test('a repeated claim does not take the key back', async () => {
      await writer.commit(a, 0, { state: '0' })
      const batch = writer.batch({ kind: 'claim', ...a })
      await writer.apply(batch)
      const { epoch } = await new Writer(store).claim(a)
      await writer.apply(batch)
      expect((await store.peek(a))?.epoch).toBe(epoch)
    })

    test('copies of a batch that arrive together count once', async () => {
      const batch = writer.batch(commitOf(a, await writer.commit(a, 0, {}), { tells: [{ ...b, body: '1' }] }))
      await Promise.allSettled(range(4).map(() => store.exchange(batch)))
      await writer.apply(batch)
      expect(await writer.bodies(b)).toEqual(['1'])
    })

    test('a late copy of an old batch changes nothing', async () => {
      const epoch = await writer.commit(a, 0, { state: '0' })
      const old = writer.batch(commitOf(a, epoch, { state: '1' }))
      await writer.apply(old)
      await writer.commit(a, epoch, { state: '2' })
      await expect(store.exchange(old)).rejects.toThrow('late copy')
      expect((await store.peek(a))?.state).toBe('2')
    })

    test("a writer's record holds as its numbers grow, and for the batches of others that follow it", async () => {
      const first = writer.batch(commitOf(a, 0, { state: '0' }))
      const [{ epoch }] = (await writer.apply(first)) as [{ kind: 'committed'; epoch: number }]
      await writer.apply({ ...writer.batch(commitOf(a, epoch, { state: '1' })), number: 1_000 })
      const last = { ...writer.batch(commitOf(a, epoch, { events: ['1'] })), number: 10_000 }
      expect(await writer.apply(last)).toEqual(await writer.apply(last))
      await expect(store.exchange(first)).rejects.toThrow('late copy')
      const read = new Writer(store).batch({ kind: 'inbox', ...a })
      expect(await store.exchange({ ...read, follows: [[last.writer, 10_001]] })).toEqual({ kind: 'rewound' })
      expect(await store.exchange({ ...read, follows: [[last.writer, 10_000]] })).toMatchObject({
        answers: [{ messages: [{ body: '1' }] }],
      })
    })

    test('a store that lacks a confirmed batch says so, and writes nothing', async () => {
      const epoch = await writer.commit(a, 0, { state: '0' })
      const batch = { ...writer.batch(commitOf(a, epoch, { state: '1' })), number: 3, after: 2 }
      expect(await store.exchange(batch)).toEqual({ kind: 'rewound' })
      expect(await store.exchange({ ...batch, writer: 'unknown' })).toEqual({ kind: 'rewound' })
      expect((await store.peek(a))?.state).toBe('0')
    })

    test.each<[string, Changes]>([
      ['NUL in a name', { rows: [['a\0', '1']] }],
      ['half a surrogate pair in a key', { tells: [{ group: 'g', key: '\uD800', body: '1' }] }],
      ['a long name', { rows: [['é'.repeat(MAX_NAME_BYTES / 2 + 1), '1']] }],
      ['a reminder with the name of a tell', { messages: [remind('~1', T0)] }],
      ['a time with a fraction', { messages: [remind('tick', 0.5)] }],
      ['a version beyond 32 bits', { state: '1', version: 2 ** 31 }],
    ])('%s rejects the whole batch', async (_, changes) => {
      const batch = writer.batch(commitOf(a, 0, { state: '1' }), commitOf(b, 0, changes))
      expect(await store.exchange(batch)).toMatchObject({ kind: 'rejected' })
      expect(await store.peek(a)).toBeNull()
    })
  })

  describe('names and values', () => {
    test('odd names stay apart, come back unchanged, and are ordered by their bytes', async () => {
      const sorted = ODD_NAMES.toSorted((x, y) => Buffer.compare(Buffer.from(x), Buffer.from(y)))
      expect(ODD_NAMES.toSorted(compareNames)).toEqual(sorted)
      for (const key of ODD_NAMES) {
        const changes = { state: JSON.stringify(key), status: key }
        await writer.commit({ group, key }, await writer.commit({ group, key }, 0, { state: '0' }), changes)
      }
      const { items } = await store.keys({ group, limit: 100 })
      expect(items).toEqual(sorted.map(key => ({ key, version: 0, status: key })))
      await writer.commit(b, 0, { rows: ODD_NAMES.map(name => [name, '1']) })
      expect(await rowsOf(b)).toEqual(sorted)
      for (const prefix of ODD_NAMES)
        expect(await rowsOf(b, { prefix })).toEqual(sorted.filter(name => name.startsWith(prefix)))
    })

    test('the longest names fit, even if they do not compress', async () => {
      const noise = (length: number): string =>
        Buffer.from(crypto.getRandomValues(new Uint8Array(length)))
          .toString('base64')
          .slice(0, length)
      const key = { group: noise(MAX_GROUP_BYTES), key: noise(MAX_NAME_BYTES) }
      const name = noise(MAX_NAME_BYTES)
      const messages = [remind(name, T0), fail(name, T0)]
      await writer.commit(key, 0, { state: '1', status: noise(MAX_GROUP_BYTES), rows: [[name, '1']], messages })
      expect(await rowsOf(key)).toEqual([name])
    })

    test('NUL and halves of surrogate pairs in values come back', async () => {
      const value = { 'a\0': '\0', half: '\uD83D', escaped: '\\u0000', bom: '\uFEFF', big: 1e308, line: '\u2028\n' }
      const text = encode(value)
      await writer.commit(a, 0, { state: text, rows: [['row', text]], tells: [{ ...a, body: text }] })
      const { state, inbox } = await writer.claim(a)
      const row = await writer.send({ kind: 'row', ...a, name: 'row' })
      expect([state, inbox.messages[0]?.body, row.value]).toEqual([text, text, text])
      expect(decode(state!)).toStrictEqual(value)
    })

    test("the value null is not a row's absence", async () => {
      await writer.commit(a, 0, { state: 'null', rows: [['row', 'null']] })
      expect(await writer.send({ kind: 'row', ...a, name: 'row' })).toEqual({ kind: 'value', value: 'null' })
      expect(await writer.send({ kind: 'row', ...a, name: 'none' })).toEqual({ kind: 'value', value: null })
      expect((await writer.claim(a)).state).toBe('null')
    })

    test('a query with a name that is no text is refused', async () => {
      await writer.commit({ group, key: '\uFFFD' }, 0, { state: '1' })
      await expect(store.peek({ group, key: '\uD800' })).rejects.toMatchObject({ code: 'invalid-call' })
      await expect(store.rows({ ...a, after: '\0', limit: 1 })).rejects.toMatchObject({ code: 'invalid-call' })
      await expect(store.keys({ group, status: '\0', limit: 1 })).rejects.toMatchObject({ code: 'invalid-call' })
    })
  })

  describe('rows and receipts', () => {
    test('a batch with many rows stores the last value of each, and none of a fenced commit', async () => {
      const [c, d] = [
        { group, key: 'c' },
        { group, key: 'd' },
      ]
      const epochs: number[] = []
      for (const key of [a, b, c, d]) epochs.push(await writer.commit(key, 0, { state: '0', rows: [['old', '0']] }))
      const rows = range(10).map(n => [`${n}`, `{"z":${n},"a":0}`] as const)
      await writer.apply(
        writer.batch(
          commitOf(a, epochs[0]!, { rows: [['old', '1'], ...rows, ['old', '2']] }),
          commitOf(b, epochs[0]!, { rows }),
          commitOf(c, epochs[2]!, { rows: [...rows, ['old', null]] }),
          commitOf(d, epochs[3]!, { forget: true, state: '1', rows }),
        ),
      )
      const stored = await Promise.all([a, b, c, d].map(key => store.rows({ ...key, limit: 100 })))
      expect(stored.map(({ items }) => items)).toEqual([[...rows, ['old', '2']], [['old', '0']], rows, rows])
    })

    test('rows are set and deleted in order, and read in ranges', async () => {
      const rows = ['a', 'b/1', 'b/2', 'b/3', 'b0', 'gone'].map(name => [name, '1'] as const)
      await writer.commit(a, 0, { rows: [...rows, ['gone', null], ['a', null], ['a', '2']] })
      await writer.commit(b, 0, { rows: [['b/4', '1']] })
      expect(await store.rows({ ...a, limit: 1 })).toEqual({ items: [['a', '2']], more: true })
      expect(await store.rows({ ...a, after: 'b/3', limit: 9 })).toEqual({ items: [['b0', '1']], more: false })
      expect(await rowsOf(a, { prefix: 'b/', limit: Number.POSITIVE_INFINITY })).toEqual(['b/1', 'b/2', 'b/3'])
      expect(await rowsOf(a, { prefix: 'b/', after: 'b/1', before: 'z' })).toEqual(['b/2', 'b/3'])
      expect(await rowsOf(a, { prefix: 'b/', after: '', before: 'b/3', reverse: true })).toEqual(['b/2', 'b/1'])
      expect(await rowsOf(a, { reverse: true, limit: 2 })).toEqual(['b0', 'b/3'])
      expect(await rowsOf(a, { limit: 0 })).toEqual([])
    })

    test('large values end a page early', async () => {
      const value = JSON.stringify('x'.repeat(MAX_PAGE_BYTES / 2))
      const rows = range(3).map(n => [`${n}`, value] as const)
      await writer.commit(a, 0, { rows, tells: range(3).map(() => ({ ...a, body: value })) })
      const page = await store.rows({ ...a, limit: 9, reverse: true })
      expect([page.items.map(([name]) => name), page.more]).toEqual([['2', '1'], true])
      const inbox = await writer.send({ kind: 'inbox', ...a })
      expect([inbox.messages.length, inbox.more]).toEqual([2, true])
    })

    test('a claim brings some receipts, the others are read by name, and expired ones are gone', async () => {
      const receipts = range(MAX_CLAIM_RECEIPTS + 1).map(n => ({
        name: `${100 + n}`,
        value: `${n}`,
        expires: T0 + 1 + n,
      }))
      await writer.commit(a, 0, { receipts })
      expect(await writer.claim(a)).toMatchObject({ receipts: receipts.slice(0, -1), moreReceipts: true })
      expect((await writer.send({ kind: 'receipt', ...a, name: '164' })).value).toBe('64')
      expect((await writer.send({ kind: 'row', ...a, name: '164' })).value).toBeNull()
      writer.now = T0 + MAX_CLAIM_RECEIPTS
      expect(await writer.claim(a)).toMatchObject({ receipts: receipts.slice(-1), moreReceipts: false })
      expect((await writer.send({ kind: 'receipt', ...a, name: '163' })).value).toBeNull()
    })
  })

  describe('messages', () => {
    test("tells keep their sender's order when its clock goes back, and come in pages", async () => {
      const bodies = range(MAX_INBOX_MESSAGES + 5).map(String)
      const epoch = await writer.commit(a, 0, { tells: bodies.slice(0, 50).map(body => ({ ...b, body })) })
      writer.now -= 60_000
      await writer.commit(a, epoch, { tells: bodies.slice(50).map(body => ({ ...b, body })) })
      const { inbox } = await writer.claim(b)
      expect([inbox.messages.map(({ body }) => body), inbox.more]).toEqual([bodies.slice(0, MAX_INBOX_MESSAGES), true])
      await writer.commit(b, 0, { messages: inbox.messages.map(({ name }) => ({ kind: 'delete', name })) })
      expect(await writer.bodies(b)).toEqual(bodies.slice(MAX_INBOX_MESSAGES))
    })

    test('an inbox has events, due reminders by time, and tells', async () => {
      const messages = [remind('a', T0, { rule: 'daily' }), remind('b', T0 - 1), remind('later', T0 + 1)]
      await writer.commit(a, 0, { tells: [{ ...a, body: '"tell"' }], messages, events: ['"one"', '"two"'] })
      const inbox = await writer.inbox(a)
      expect(inbox.map(({ body }) => decode(body))).toEqual(['one', 'two', 'b', 'a', 'tell'])
      expect(inbox[3]).toEqual({ kind: 'reminder', name: 'a', body: '"a"', due: T0, rule: 'daily', tries: 0 })
      const name = expect.stringMatching(/^~\d{19}$/) as string
      expect(inbox[4]).toEqual({ kind: 'tell', name, body: '"tell"', due: T0, rule: null, tries: 0 })
    })

    test('a reminder that is set again keeps its time only under the same rule', async () => {
      const epoch = await writer.commit(a, 0, { messages: [remind('tick', 10, { rule: 'daily', keepTime: true })] })
      const setAgain = async (due: number, more: Partial<SetReminder>): Promise<unknown> => {
        await writer.commit(a, epoch, { messages: [remind('tick', due, more)] })
        return await writer.inbox(a)
      }
      expect(await setAgain(20, { rule: 'daily', keepTime: true, body: '2' })).toMatchObject([{ due: 10, body: '2' }])
      expect(await setAgain(30, { rule: 'hourly', keepTime: true })).toMatchObject([{ due: 30, rule: 'hourly' }])
      expect(await setAgain(40, { rule: 'hourly' })).toMatchObject([{ due: 40 }])
    })

    test('a failing message waits, is passed by later ones, and keeps its due time', async () => {
      const epoch = await writer.commit(a, 0, { tells: ['1', '2'].map(body => ({ ...a, body })) })
      const [first] = await writer.inbox(a)
      await writer.commit(a, epoch, { messages: [fail(first!.name, T0 + 1_000), fail('missing', T0)] })
      expect(await writer.bodies(a)).toEqual(['2'])
      writer.now += 1_000
      expect(await writer.inbox(a)).toMatchObject([{ body: '2' }, { body: '1', tries: 1, due: T0 }])
    })

    test('can be read by name, ready or not', async () => {
      await writer.commit(a, 0, { messages: [remind('due', T0), remind('far', NEVER)] })
      expect(await writer.send({ kind: 'inbox', ...a, names: ['far', 'none'] })).toMatchObject({
        messages: [{ kind: 'reminder', name: 'far', due: NEVER, rule: null, tries: 0 }],
        more: false,
      })
    })

    test('the sweep returns a key when it is due, and again only after a while', async () => {
      const messages = [remind('one', T0 + 10), remind('two', T0 + 10), remind('far', NEVER)]
      const epoch = await writer.commit(a, 0, { messages, tells: [{ ...b, body: '1' }] })
      expect(await swept(T0 + 9)).toEqual([])
      expect(await store.sweep(['other', group], T0 + 10, 9)).toEqual({ items: [a], more: false })
      expect(await swept(T0 + WAKE_GRACE_MS - 1)).toEqual([])
      expect(await swept(T0 + WAKE_GRACE_MS)).toEqual(['b'])
      expect(await swept(T0 + 10 + WAKE_AGAIN_MS)).toEqual(['a'])
      await writer.commit(a, epoch, { messages: ['one', 'two'].map(name => ({ kind: 'delete', name })) })
      expect(await swept(T0 + 9 * WAKE_AGAIN_MS)).toEqual(['b'])
    })

    test('sweep returns keys at their time although a fast clock has swept them before', async () => {
      await writer.commit(a, 0, { messages: [remind('release', T0 + 25_000)] })
      await writer.commit(b, 0, { messages: [remind('run', NEVER, { wake: T0 })] })
      expect(await swept(T0 + 600_000)).toEqual(['a', 'b'])
      expect(await swept(T0 + 24_999)).toEqual(['b'])
      expect(await swept(T0 + 25_000)).toEqual(['a'])
    })

    test('sweep finds a postponed reminder behind a page of others', async () => {
      await writer.commit(a, 0, { messages: [remind('release', T0)] })
      await swept(T0 + 600_000)
      await writer.commit(b, 0, { messages: range(1_100).map(n => remind(`later ${n}`, T0 + 300_000 + n)) })
      const found = new Set<string>()
      for (const round of range(4)) for (const key of await swept(T0 + round * WAKE_AGAIN_MS)) found.add(key)
      expect([...found]).toEqual(['a'])
    })

    test('a reminder can wake its key without being due', async () => {
      await writer.commit(a, 0, { messages: [remind('run', NEVER, { wake: T0 })] })
      expect([await swept(T0), await writer.inbox(a)]).toEqual([['a'], []])
    })

    test('the sweep returns the keys of backlogs until their last message is handled', async () => {
      const tells = range(10).flatMap(() => [a, b].map(to => ({ ...to, body: '1' })))
      const epoch = await writer.commit(a, 0, { tells })
      const handled = (await writer.inbox(a)).map(({ name }) => ({ kind: 'delete', name }) as const)
      expect(await swept(T0 + 60_000)).toEqual(['a', 'b'])
      expect(await swept(T0 + 60_001)).toEqual([])
      await writer.commit(a, epoch, { messages: handled.toSpliced(5, 1) })
      expect(await swept(T0 + 120_000)).toEqual(['a', 'b'])
      await writer.commit(a, epoch, { messages: handled })
      expect(await swept(T0 + 180_000)).toEqual(['b'])
    })

    test('the sweep finds a reminder that was set long after its time', async () => {
      await swept(T0)
      await writer.commit(a, 0, { messages: [remind('old', 0)] })
      expect(await swept(T0 + 60_000)).toEqual(['a'])
    })

    test('sweeps take the longest waiting first, and share the rest', async () => {
      const keys = range(20).map(n => ({ group, key: `${10 + n}` }))
      await writer.apply(
        writer.batch(...keys.map((key, n) => commitOf(key, 0, { messages: [remind('tick', T0 - n)] }))),
      )
      expect(await store.sweep([group], T0, 1)).toEqual({ items: [keys.at(-1)], more: true })
      const pages = await Promise.all(range(4).map(() => store.sweep([group], T0, 5)))
      const taken = [...pages.flatMap(({ items }) => items.map(({ key }) => key)), ...(await swept(T0))]
      expect(taken.toSorted()).toEqual(keys.slice(0, -1).map(({ key }) => key))
    })
  })

  describe('for operators', () => {
    test('keys are listed and counted by status', async () => {
      const statuses = ['open', undefined, 'done', 'open']
      for (const [n, status] of statuses.entries())
        await writer.commit({ group, key: `${n}` }, 0, { state: '1', version: n, status })
      await writer.commit({ group, key: 'stateless' }, 0, { status: 'open' })
      const first = await store.keys({ group, status: 'open', limit: 1 })
      expect(first).toEqual({ items: [{ key: '0', version: 0, status: 'open' }], more: true })
      const rest = await store.keys({ group, status: 'open', after: '0', limit: 9 })
      expect(rest).toEqual({ items: [{ key: '3', version: 3, status: 'open' }], more: false })
      expect((await store.keys({ group, after: '1', limit: 9 })).items.map(({ key }) => key)).toEqual(['2', '3'])
      const counts = [
        { group, status: null, count: 1 },
        { group, status: 'done', count: 1 },
        { group, status: 'open', count: 2 },
      ]
      expect(await store.counts(group)).toEqual(counts)
      expect(await store.groups()).toEqual([...new Set((await store.counts()).map(count => count.group))])
      expect((await store.counts()).filter(count => count.group === group)).toEqual(counts)
    })

    test('statistics show the oldest due message, also once it is swept, and the failing ones', async () => {
      const messages = [remind('old', T0 - 50), remind('bad', T0 - 99), fail('bad', T0 + 9), remind('later', T0 + 1)]
      await writer.commit(a, 0, { messages })
      await swept(T0)
      expect(await store.statistics([group, 'none'], T0)).toEqual([
        { group, oldestDue: T0 - 50, failing: 1 },
        { group: 'none', oldestDue: null, failing: 0 },
      ])
    })

    test('a failing message is listed, retried and discarded, and a healthy one is left alone', async () => {
      const messages = [remind('bad', T0), fail('bad', NEVER, `a\0\uD800${'x'.repeat(9_999)}`), remind('good', NEVER)]
      await writer.commit(a, 0, { messages })
      const [bad, good] = [
        { ...a, name: 'bad' },
        { ...a, name: 'good' },
      ]
      const error = `a\uFFFD\uFFFD${'x'.repeat(1_997)}`
      expect((await store.messages({ group, failing: true, limit: 9 })).items).toEqual([
        { ...bad, kind: 'reminder', body: '"bad"', due: T0, ready: NEVER, rule: null, tries: 1, error },
      ])
      expect([await store.retry(good, T0), await store.discard(good), await swept(T0)]).toEqual([false, false, []])
      expect([await store.retry(bad, T0), await swept(T0), await writer.bodies(a)]).toEqual([true, ['a'], ['"bad"']])
      expect([await store.discard(bad), await store.discard(bad)]).toEqual([true, false])
      expect((await store.messages({ ...a, limit: 9 })).items).toMatchObject([good])
      expect([await store.discard(good, true), await store.discard(good, true)]).toEqual([true, false])
    })

    test('messages are listed in pages', async () => {
      for (const key of [a, b]) await writer.commit(key, 0, { messages: [remind('1', NEVER), remind('2', NEVER)] })
      const listAll = async (filter: Partial<ActorKey>, after?: ListedMessage): Promise<string[]> => {
        const [next] = (await store.messages({ ...filter, after, limit: 1 })).items
        return next === undefined ? [] : [next.key + next.name, ...(await listAll(filter, next))]
      }
      expect([await listAll({ group }), await listAll(b)]).toEqual([
        ['a1', 'a2', 'b1', 'b2'],
        ['b1', 'b2'],
      ])
      const { items } = await store.messages({ after: { ...a, name: '2' }, limit: 1 })
      expect(items).toMatchObject([{ ...b, name: '1' }])
    })
  })

  // Expiry is for the whole store. These tests run long before T0, so that it finds only their own rows.
  describe('expiry', () => {
    test('receipts expire in bounded steps', async () => {
      await writer.commit(a, 0, {
        state: '1',
        receipts: range(6).map(n => ({ name: `${n}`, value: '1', expires: 100 + n })),
      })
      expect([await store.expire(104, 3), await store.expire(104, 3), await store.expire(104, 3)]).toEqual([3, 2, 0])
      writer.now = 0
      expect((await writer.claim(a)).receipts).toMatchObject([{ name: '5' }])
      writer.now = T0
      await writer.claim(a)
      await store.expire(105, 1)
    })

    test('a key without state keeps its epoch for a day after its last use, and an idle writer is deleted', async () => {
      writer.now = 1_000
      await writer.commit(b, 0, { state: '1' })
      await writer.commit(a, 0, { receipts: [{ name: 'call', value: '1', expires: NEVER }] })
      writer.now = 2_000
      const { epoch } = await writer.claim(a)
      expect(await store.expire(1_999 + EMPTY_KEY_RETENTION_MS, 9)).toBe(0)
      writer.now = 3_000
      await writer.commit(a, epoch, {})
      expect(await store.expire(2_999 + EMPTY_KEY_RETENTION_MS, 9)).toBe(0)
      expect(await store.expire(3_000 + EMPTY_KEY_RETENTION_MS, 9)).toBe(1)

      const successor = new Writer(store)
      expect(await successor.send(commitOf(a, epoch, { state: '1' }))).toEqual({ kind: 'fenced' })
      expect(await successor.claim(a)).toMatchObject({ epoch: 0, receipts: [{ name: 'call' }] })
      expect(await successor.commit(a, 0, { state: '2' })).toBeGreaterThan(epoch)
      expect([
        await store.expire(2_999 + WRITER_RETENTION_MS, 9),
        await store.expire(3_000 + WRITER_RETENTION_MS, 9),
      ]).toEqual([0, 1])
      expect((await store.peek(b))?.state).toBe('1')
    })
  })
}
