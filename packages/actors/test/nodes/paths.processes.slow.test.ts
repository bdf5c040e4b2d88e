// Processes whose threads have sockets of their own: what goes by them keeps its order with what the hubs bring,
// whatever ends.
import { existsSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { node } from '@troupe/actors'
import { TestCluster } from '../fixtures/node-cluster.ts'
import { drummer, leaver, nuisance, tally } from '../fixtures/node-roles.ts'

const BURST = 200
const LARGE = 'x'.repeat(300_000)

let cluster: TestCluster | undefined
afterEach(() => cluster?.end())
const start = async (): Promise<TestCluster> =>
  (cluster = await TestCluster.start('paths', ['b'], { askDeadline: 100_000 }))
/** Whether a thread of another node may have connected to thread 1 of that one. */
const isOpen = (here: TestCluster, to = 'b'): boolean => existsSync(`${here.address(to).slice('unix:'.length)}~1`)
/** A file in the cluster's folder. `nuisance.block` keeps its thread until the test creates it. */
const gateFile = (here: TestCluster): string => `${here.address('a').slice('unix:'.length)}.gate`

test('messages keep their order, small and large, and none is lost or doubled', { timeout: 180_000 }, async () => {
  const here = await start()
  const to = await here.a.spawn(tally, undefined, { on: node('b', 1) })
  let sent = 0
  await expect
    .poll(
      async () => {
        for (let n = 0; n < BURST; n++) to.tell.note('a', sent++, sent % 50 === 0 ? LARGE : 'small')
        await to.ask.report()
        return isOpen(here)
      },
      { timeout: 60_000 },
    )
    .toBe(true)
  for (let n = 0; n < 10 * BURST; n++) to.tell.note('a', sent++, n % 50 === 0 ? LARGE : 'small')
  expect((await to.ask.report())['a']).toEqual({ count: sent, last: sent - 1, disorder: 0 })
})

test('an actor moves while others send to it', { timeout: 180_000 }, async () => {
  const { a } = await start()
  const to = await a.spawn(tally)
  const drummers = await Promise.all(['a', 'b', 'b'].map(on => a.spawn(drummer, to, { on: node(on) })))
  for (let move = 0; move < 50; move++) await to.move(node(move % 2 === 0 ? 'b' : 'a'))
  for (const one of drummers) await one.ask.stop()
  const sent = await Promise.all(drummers.map(one => one.ask.report()))
  const heard = await to.ask.report()
  for (const [i, { id }] of drummers.entries())
    expect(heard[id]).toEqual({ count: sent[i]!.sent, last: sent[i]!.sent - 1, disorder: 0 })
})

test('what a process had sent before it was killed arrives, though nobody could read it then', async () => {
  const here = await start()
  const to = await here.a.spawn(tally, undefined, { on: node('a', 1) })
  const busy = await here.a.spawn(nuisance, undefined, { on: node('a', 1) })
  const from = await here.a.spawn(leaver, undefined, { on: node('b', 1) })
  const talks = async (): Promise<boolean> => (await from.ask.talk(to, BURST)) > 0 && isOpen(here, 'a')
  await expect.poll(talks, { timeout: 60_000 }).toBe(true)
  const sent = await from.ask.talk(to, BURST)
  const gate = gateFile(here)
  busy.tell.block(gate)
  await sleep(500)
  from.tell.die(to, BURST)
  await here.get('b').ended
  await expect.poll(() => here.a.nodes(), { timeout: 60_000 }).toHaveLength(1)
  writeFileSync(gate, '')
  const heard = async (): Promise<unknown> => (await to.ask.report())[from.id]
  const all = { count: sent + BURST, last: sent + BURST - 1, disorder: 0 }
  await expect.poll(heard).toEqual(all)
})

test('what an asker does not wait for any more is not begun, though its thread could not read it before', async () => {
  const here = await start()
  const to = await here.a.spawn(tally, undefined, { on: node('b', 1) })
  const busy = await here.a.spawn(nuisance, undefined, { on: node('b', 1) })
  const talks = async (): Promise<boolean> => {
    for (let n = 0; n < BURST; n++) await to.ask.report()
    return isOpen(here)
  }
  await expect.poll(talks, { timeout: 60_000 }).toBe(true)
  const gate = gateFile(here)
  busy.tell.block(gate)
  await sleep(100)
  const late = to.with({ deadline: 200 }).ask.note('late', 0)
  await expect(late).rejects.toMatchObject({ code: 'expired' })
  await sleep(400) // The other process only estimates how long the ask has waited.
  writeFileSync(gate, '')
  expect(await to.ask.report()).not.toHaveProperty('late')
})
