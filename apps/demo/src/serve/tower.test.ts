import { createSystem } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test } from 'vitest'
import { airport } from '../airport.ts'
import { openRunways } from '../runways.ts'
import type { Order } from './orders.ts'
import { NotNow, tower } from './tower.ts'

async function opened() {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const group = await system.spawn(sharded(airport, { init: await openRunways(system) }))
  const orders = system.channel<Order>({ capacity: 1 })
  const here = await system.spawn(tower, { group, orders: orders.sender, nodes: ['node-1'] })
  return { group, orders, here }
}

test('it shows the airports by their codes, with what has happened there', async () => {
  const { group, here } = await opened()
  here.tell.meet([
    ['ORD', 'Chicago'],
    ['ATL', 'Atlanta'],
  ])
  group.at('ORD').tell.open(7, group.at('ATL'))
  group.at('ORD').tell.depart(7, 9, -4)
  await group.at('ORD').ask.cleared()
  const place = { node: '', thread: 0 }
  const seen = [
    { code: 'ATL', city: 'Atlanta', departed: 0, landed: 1, delayTotal: -4, longestDelay: -4, ...place },
    { code: 'ORD', city: 'Chicago', departed: 1, landed: 0, delayTotal: 0, longestDelay: 0, ...place },
  ]
  await expect.poll(() => here.ask.airports()).toMatchObject(seen)
})

test('nodes come and go one at a time, within limits', async () => {
  const { orders, here } = await opened()
  await expect(here.ask.shrink()).rejects.toSatisfy(NotNow.is)
  await here.ask.grow()
  expect(await orders.receive()).toMatchObject({ value: 'grow' })
  expect(await here.ask.cluster()).toEqual({ nodes: ['node-1'], most: 4, changing: true })
  await expect(here.ask.grow()).rejects.toThrow('the cluster is still busy with the last change')
  await here.ask.changed(['node-1', 'node-2', 'node-3', 'node-4'])
  await expect(here.ask.grow()).rejects.toThrow('there are 4 nodes')
  await here.ask.shrink()
  expect(await orders.receive()).toMatchObject({ value: 'shrink' })
})
