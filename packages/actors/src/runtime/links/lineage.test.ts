import { expect, test } from 'vitest'
import { BLANK, Lineage, NEVER_RECOVERED } from './lineage.ts'

function node(value: number, isAlone = false): { lineage: Lineage; calls: unknown[] } {
  const calls: unknown[] = []
  const host = { store: (stored: number) => void calls.push(stored), reconnect: () => void calls.push('reconnect') }
  return { lineage: new Lineage(value, isAlone, host), calls }
}

test('a recovered node refuses earlier lineages and peers without one, and is alone until it admits a peer', () => {
  const { lineage, calls } = node(500, true)
  for (const peer of [{ name: 'b' }, { name: 'b', lineage: 499 }])
    expect(lineage.admit(peer)?.reason).toBe('declared-down')
  expect(calls).toEqual([])
  expect(lineage.admit({ name: 'b', lineage: BLANK })).toBeUndefined()
  expect(lineage.admit({ name: 'c', lineage: 500 })).toBeUndefined()
  expect(calls).toEqual([500])
})

test('a blank node that has met an old one first still takes the recovered lineage, and drops the old one', () => {
  const { lineage, calls } = node(BLANK)
  expect(lineage.admit({ name: 'old' })).toBeUndefined()
  expect(lineage.admit({ name: 'a', lineage: 500 })).toBeUndefined()
  expect(calls).toEqual([500, 'reconnect'])
  expect(lineage.admit({ name: 'old' })?.reason).toBe('declared-down')
})

test('a member of a cluster that was never recovered is not blank', () => {
  const { lineage, calls } = node(BLANK)
  lineage.settle()
  lineage.admit({ name: 'a', lineage: 500 })
  expect([lineage.value, calls]).toEqual([NEVER_RECOVERED, []])
})

test('a node that cannot store the lineage does not take it', () => {
  const store = (): never => {
    throw new Error('no space left')
  }
  const lineage = new Lineage(BLANK, false, { store, reconnect() {} })
  expect(lineage.admit({ name: 'a', lineage: 500 })?.message).toContain('no space left')
  expect(lineage.value).toBe(BLANK)
})
