// What every store must do with a commit of several keys.
import { describe, expect, test } from 'vitest'
import { type Commit, type Committed, NEVER, type StateStore } from '../../src/store/contract.ts'
import { GroupCommit } from '../../src/store/group-commit.ts'
import { commitOf, realPlatform, Writer } from './client.ts'

let groups = 0

/** Stores the keys a, b and c of a new group with the state 0, and returns commits that set it to 1. */
export function storedKeys(store: StateStore): Promise<Commit[]> {
  const group = `joint ${++groups}`
  const keys = ['a', 'b', 'c'].map(key => ({ group, key }))
  return Promise.all(
    keys.map(async key => commitOf(key, await new Writer(store).commit(key, 0, { state: '0' }), { state: '1' })),
  )
}
export function jointOf([a, b, c]: Commit[], ofLast: Partial<Commit> = {}): Commit {
  return { ...a!, others: [b!, { ...c!, ...ofLast }] }
}
export async function statesOf(store: StateStore, keys: Commit[]): Promise<string> {
  const stored = await Promise.all(keys.map(({ group, key }) => store.peek({ group, key })))
  return stored.map(found => found?.state).join('')
}

export function jointCommitContract(storeOf: () => StateStore): void {
  async function setUp(): Promise<{ store: StateStore; writer: Writer; keys: Commit[] }> {
    const store = storeOf()
    const writer = new Writer(store)
    await writer.commit({ group: 'joint', key: String(groups) }, 0, {}) // PostgreSQL's short path is for later batches
    return { store, writer, keys: await storedKeys(store) }
  }

  describe('a joint commit', () => {
    test('stores all its parts once, under one new epoch', async () => {
      const { store, writer, keys } = await setUp()
      const receiver = { group: keys[0]!.group, key: 'receiver' }
      const batch = writer.batch(jointOf(keys, { tells: [{ ...receiver, body: '7' }] }))
      const [answer] = (await writer.apply(batch)) as [Committed]
      expect(await writer.apply(batch)).toEqual([answer])
      expect([await statesOf(store, keys), await writer.bodies(receiver)]).toEqual(['111', ['7']])
      for (const key of keys) {
        expect(await writer.send(key)).toEqual({ kind: 'fenced' })
        expect(await writer.send({ ...key, epoch: answer.epoch })).toEqual(answer)
      }
    })

    test.each([0, 1, 2])('stores nothing if its key %i is claimed, even one that it only reads', async at => {
      const { store, writer, keys } = await setUp()
      await writer.send({ ...keys[at]!, kind: 'claim' })
      expect(await writer.send(jointOf(keys, { state: undefined }))).toEqual({ kind: 'fenced' })
      expect(await statesOf(store, keys)).toBe('000')
    })

    test("stores the error of any part's failed message as valid text", async () => {
      const { store, writer, keys } = await setUp()
      const messages: Commit['messages'] = [
        { kind: 'remind', name: 'bad', body: '1', due: NEVER },
        { kind: 'fail', name: 'bad', tries: 1, error: 'a\0', retryAt: NEVER },
      ]
      expect(await writer.send(jointOf(keys, { messages }))).toMatchObject({ kind: 'committed' })
      expect((await store.messages({ group: keys[0]!.group, limit: 9 })).items).toMatchObject([{ error: 'a\uFFFD' }])
    })

    test('needs the batches that it follows', async () => {
      const { writer, keys } = await setUp()
      const { writer: id, after } = writer.batch()
      expect(await writer.send({ ...jointOf(keys), follows: [[id, after + 1]] })).toEqual({ kind: 'fenced' })
      expect(await writer.send({ ...jointOf(keys), follows: [[id, after]] })).toMatchObject({ kind: 'committed' })
    })

    test('is rejected whole if a part is invalid or all are too large, and its neighbour is stored', async () => {
      const { store, keys } = await setUp()
      const neighbours = await storedKeys(store)
      const commits = new GroupCommit(store, realPlatform, { lanes: 1 })
      const large = keys.map(key => ({ ...key, state: '1'.repeat(17 * 2 ** 20) }))
      const joints = [jointOf(keys, { version: 0.5 }), jointOf(large), jointOf(neighbours)]
      const outcomes = await Promise.all(joints.map(joint => commits.send(joint)))
      expect(outcomes).toMatchObject([{ why: 'rejected' }, { why: 'rejected' }, { kind: 'committed' }])
      expect([await statesOf(store, keys), await statesOf(store, neighbours)]).toEqual(['000', '111'])
    })

    test.each([true, false])('counts once if its batch is withdrawn (stored: %s)', async isStored => {
      const { store, keys } = await setUp()
      let calls = 0
      const exchange: StateStore['exchange'] = async batch => {
        if (calls++ > 0) return await store.exchange(batch)
        if (isStored) await store.exchange(batch)
        return { kind: 'slow', reason: 'cancelled' }
      }
      const outcome = await new GroupCommit({ exchange }, realPlatform, { lanes: 1 }).send(jointOf(keys))
      expect([outcome.kind, await statesOf(store, keys)]).toEqual(['committed', '111'])
    })
  })
}
