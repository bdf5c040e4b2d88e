// The contract of the table of nodes: each database must answer as the model does, which the simulation searches.
import { expect, onTestFinished } from 'vitest'
import { applyCheckIn, EMPTY_TABLE, type NodeTable } from '../../src/runtime/membership/node-table.ts'
import type { StoreDescription } from '../../src/store/description.ts'
import { openNodeRegistry, type StoredRow } from '../../src/store/sql/node-registry.ts'
import { Random } from '../../src/testing/simulation/random.ts'

const unordered = (table: NodeTable): object => ({ ...table, rows: new Set(table.rows) })

export async function expectRegistryToFollowModel(store: StoreDescription): Promise<void> {
  const registry = await openNodeRegistry(store)
  onTestFinished(() => registry.close())
  const random = new Random(1)
  const oneIn = (n: number): boolean => random.below(n) === 0
  const anyId = (): string => `n${random.below(5)}~1`
  let model: NodeTable<StoredRow> = EMPTY_TABLE
  let lastKey = ''
  for (let step = 0; step < 200; step++) {
    const id = anyId()
    const role = oneIn(3) ? ('mixed' as const) : ('member' as const)
    const enter: StoredRow = { id, role: oneIn(4) ? 'caller' : 'joining', addresses: [`unix:/'${step}"`], process: id }
    const checkIn = {
      id,
      ...(oneIn(2) && { enter }),
      ...(oneIn(2) && { renew: { cluster: oneIn(4) ? 'other' : model.cluster, role, ended: [anyId()] } }),
      ...(oneIn(5) && { claim: { cluster: `c${step}`, role, counter: model.counter - random.below(2) } }),
    }
    const { key, ...table } = await registry.checkIn(checkIn)
    expect(key !== lastKey && /^[\da-f]{64}$/.test(key)).toBe(table.cluster !== model.cluster)
    lastKey = key
    model = applyCheckIn(model, checkIn)
    expect(unordered(table)).toEqual(unordered(model))
    if (!oneIn(10)) continue
    await registry.checkOut(id)
    model = { ...model, rows: model.rows.filter(row => row.id !== id) }
  }
}
