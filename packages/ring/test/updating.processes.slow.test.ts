// Nodes with a sharded group are replaced by newer ones, one after the other: no key is lost.
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { forkForTest } from '../../../test/harness/processes.ts'

async function start(
  name: string,
  version: 1 | 2 | 'clearable',
  cluster = 'carts',
): Promise<(order: string) => Promise<unknown>> {
  const node = { name, cluster: `${cluster}-${process.pid}`, join: name === 'a' ? [] : ['a', 'b'], within: 60_000 }
  const options = JSON.stringify({ threads: 1, askDeadline: 60_000, node })
  const child = forkForTest(join(import.meta.dirname, 'fixtures/cart-process.ts'), [version, options])
  await child.next()
  return order => child.ask(order)
}

test('live keys go to the newer version, also while an older node is still there', { timeout: 120_000 }, async () => {
  const a = await start('a', 1)
  expect(await a('put')).toBe(20)
  const b = await start('b', 2)
  expect(await a('put')).toBe(40)
  // one that comes late with older code gets no shard of a newer node, and reaches all keys
  const c = await start('c', 1)
  expect(await c('put')).toBe(60)
  expect(await a('leave')).toMatchObject({ left: [] })
  expect(await b('put')).toBe(80)
  expect(await c('leave')).toMatchObject({ left: [] })
  expect(await b('count')).toBe(80)
})

test('live keys survive the rollback of a release that added a handler', { timeout: 120_000 }, async () => {
  const a = await start('a', 'clearable', 'rollback')
  expect(await a('put')).toBe(20)
  const b = await start('b', 1, 'rollback')
  expect(await b('put')).toBe(40)
  expect(await a('leave')).toMatchObject({ left: [] })
  expect(await b('put')).toBe(60)
})
