// What every store must do with the batches of a node that is no longer a member.
import { randomUUID } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import type { Sender, StateStore } from '../../src/store/contract.ts'
import type { StoreDescription } from '../../src/store/description.ts'
import { expulsionOf } from '../../src/store/fencing.ts'
import { GroupCommit } from '../../src/store/group-commit.ts'
import { openNodeRegistry } from '../../src/store/sql/node-registry.ts'
import { commitOf, realPlatform, Writer } from './client.ts'
import { jointOf, statesOf, storedKeys } from './joint-commits.ts'

/** Has `expel` called between a commit and its answer, which is lost. */
async function expectFence(store: StateStore, sender: Sender, expel: () => Promise<unknown>): Promise<void> {
  let isDue = false
  const exchange: StateStore['exchange'] = async batch => {
    const result = await store.exchange(batch)
    if (!isDue) return result
    isDue = false
    await expel()
    throw new Error('the answer is lost')
  }
  const commits = new GroupCommit({ exchange }, realPlatform, { lanes: 1, sender: () => sender })
  const keys = await storedKeys(store)
  expect(await commits.send(keys[0]!)).toMatchObject({ kind: 'committed' })
  isDue = true
  expect(await commits.send(keys[1]!)).toMatchObject({ kind: 'committed' })

  const last = keys[2]!
  const first = commitOf({ group: last.group, key: 'new' }, 0, { state: '1' })
  const claim = { kind: 'claim', group: last.group, key: last.key } as const
  for (const operation of [last, first, claim, jointOf(keys)])
    expect(await commits.send(operation)).toMatchObject({ kind: 'failed', why: 'expelled' })
  expect(await statesOf(store, [...keys, first])).toBe('110')
  expect(await new Writer(store).send(last)).toMatchObject({ kind: 'committed' })
}

export function fencingContract(storeOf: () => StateStore): void {
  test('a node that another one has expelled learns what it had stored, and can neither write nor expel', async () => {
    const store = storeOf()
    const [loser, winner] = [1, 2].map(() => ({ node: randomUUID(), isListed: false })) as [Sender, Sender]
    await expectFence(store, loser, () => store.exchange(expulsionOf(loser.node, Date.now(), winner)))
    expect(await store.exchange(expulsionOf(winner.node, Date.now(), loser))).toEqual({ kind: 'expelled' })
  })
}

/** The same for nodes with `auto`. The store must be new. */
export async function expectRowsToFence(store: StateStore, description: StoreDescription): Promise<void> {
  const registry = await openNodeRegistry(description)
  onTestFinished(() => registry.close())
  const enter = (id: string) => registry.checkIn({ id, enter: { id, role: 'joining', addresses: [], process: id } })
  const found = async (id: string) =>
    registry.checkIn({ id, claim: { cluster: id, role: 'member', counter: (await enter(id)).counter } })
  const renew = (id: string, ...ended: string[]) =>
    registry.checkIn({ id, renew: { cluster: 'a', role: 'member', ended } })

  await found('a')
  await enter('b')
  const sender = { node: 'b', isListed: true }
  await expect(store.exchange(expulsionOf('c', Date.now(), sender))).rejects.toThrow('as a member yet')
  await renew('b')
  await expectFence(store, sender, () => renew('a', 'b'))
  await expectFence(store, { node: 'a', isListed: true }, () => found('c'))
}
