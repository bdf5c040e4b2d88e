// Pools in a simulated cluster: one that another node has spawned, and one whose node leaves or crashes.
//
// SEEDS in the environment sets the number of seeds.
import { node, pool } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { clerk } from './fixtures/pools.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 1)
const LIMITS = { timeout: 20_000 + SEEDS * 2_000 }
const KEYS = ['ann', 'bob', 'cat', 'dan']
const byKey = pool(clerk, { size: 3, strategy: 'byKey' })

test('a pool on another node keeps the messages of each key in order while that node leaves', LIMITS, async () => {
  for (let seed = 0; seed < SEEDS; seed++) {
    await simulateNodes(
      seed,
      async cluster => {
        const here = cluster.system('a')
        const office = await here.spawn(byKey, 'post', { on: node('b') })
        const leave = { isOver: false }
        const left = cluster.leave('b').then(() => (leave.isOver = true))
        const numbers: number[] = []
        while (!leave.isOver) {
          for (const key of KEYS) office.tell.file(key, numbers.length)
          numbers.push(numbers.length)
          await here.sleep(10)
        }
        await left
        for (const key of KEYS) expect(await office.ask.filed(key)).toEqual(numbers)
      },
      { nodes: 3 },
    )
  }
})

test('a router that has moved to another node replaces the members of a node that crashes', LIMITS, async () => {
  for (let seed = 0; seed < SEEDS; seed++) {
    await simulateNodes(
      seed,
      async cluster => {
        const here = cluster.system('a')
        const office = await here.spawn(byKey, 'post', { on: node('b') })
        await office.move(node('c'))
        const before = await Promise.all(KEYS.map(key => office.ask.who(key)))
        cluster.kill('b')
        await here.sleep(30_000)
        for (const key of KEYS) expect(before).not.toContain(await office.ask.who(key))
      },
      { nodes: 3 },
    )
  }
})
