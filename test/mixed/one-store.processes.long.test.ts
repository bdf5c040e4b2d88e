// Nodes of the last release and of this working tree share one store. All are updated, and then rolled back, under load.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'
import type { Findings } from './clients.ts'
import { type Member, MixedCluster } from './cluster.ts'
import { checkOut, missing, PREVIOUS, programs } from './releases.ts'
import { type Sale, TELLS_PER_SALE } from './shop.ts'

const PATIENTLY = { timeout: 120_000, interval: 200 }
const STEPS = [
  { name: 'a', how: 'leave', to: 'this' },
  { name: 'b', how: 'kill', to: 'this' },
  { name: 'c', how: 'leave', to: 'this' },
  { name: 'c', how: 'kill', to: 'previous' },
  { name: 'b', how: 'leave', to: 'previous' },
  { name: 'a', how: 'kill', to: 'previous' },
] as const

async function startPostgres(): Promise<string> {
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  return server.url
}

async function startLoad(member: Member): Promise<void> {
  await Promise.all([member.shop('totals'), member.do('begin', ['account'])])
}

/** Waits until stored tells and both kinds of reminders have run again, and all replicas run. */
async function expectProgress(member: Member): Promise<void> {
  const { lines, reminded } = await member.shop('totals')
  const floors = [
    ['lines', lines],
    ['reminded', reminded],
    ['tickedUntil', Date.now()],
  ] as const
  for (const [total, floor] of floors)
    await expect.poll(async () => (await member.shop('totals'))[total], PATIENTLY).toBeGreaterThan(floor)
  await expect.poll(() => member.do('isWhole'), PATIENTLY).toBe(true)
}

async function expectTimerFires(member: Member): Promise<void> {
  const ticks = await member.shop('meterTicks')
  await expect.poll(() => member.shop('meterTicks'), { ...PATIENTLY, interval: 2_000 }).toBeGreaterThan(ticks)
}

/** Ends the load, drains the backlog, and compares all totals with the answers that the clients have got. */
async function expectAllOnce(cluster: MixedCluster, sales: Sale[], found: Findings[]): Promise<void> {
  for (const member of cluster.members) {
    sales.push(...(await member.shop('stopSelling')))
    found.push(await member.do('end'))
  }
  const a = cluster.member('a')
  const lines = sales.length * TELLS_PER_SALE
  expect((await a.shop('totals')).lines, 'there is a backlog').toBeLessThan(lines)
  await a.shop('hurry')
  await expect
    .poll(() => a.shop('totals'), PATIENTLY)
    .toMatchObject({ sales: sales.length, reminded: sales.length, lines, wrong: [] })
  for (const { client, done, wrong } of found)
    expect([await a.do('read', 'account', client), wrong]).toEqual([done.account, []])
}

test.for(['PostgreSQL', 'SQLite'])('nothing is lost or doubled on %s', { timeout: 600_000 }, async (kind, { skip }) => {
  const why = kind === 'PostgreSQL' && !hasPostgres ? 'PostgreSQL is not installed' : await missing()
  if (why !== undefined) skip(why)
  const url = kind === 'PostgreSQL' ? await startPostgres() : undefined
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  cluster.store = url ?? join(cluster.folder, 'store.sqlite')
  const releases = { previous: await checkOut(join(cluster.folder, 'previous'), PREVIOUS), this: programs }
  for (const name of ['a', 'b', 'c']) await cluster.start(name, releases.previous, undefined, 0)
  await Promise.all(cluster.members.map(startLoad))
  await cluster.member('a').shop('startMeter')
  await expectProgress(cluster.member('a'))

  const sales: Sale[] = []
  const found: Findings[] = []
  for (const [step, { name, how, to }] of STEPS.entries()) {
    const old = cluster.member(name)
    await old.shop('placeOrder', `order ${step}`)
    expect(await old.do('post', `post ${step}`)).toEqual([200, step + 1])
    sales.push(...(await old.shop('stopSelling')))
    found.push(await cluster.stop(name, how))
    const next = await cluster.start(name, releases[to], undefined, 0)
    await startLoad(next)
    await expectProgress(next)
    if (step === 2) await expectTimerFires(next)

    expect(await next.shop('repeat', sales)).toEqual(sales)
    expect(await next.do('post', `post ${step}`)).toEqual([200, step + 1])
    // Node a runs this working tree until the last step, and only its refs give a replicated actor a key.
    if (step < STEPS.length - 1)
      for (const n of [Math.max(0, step - 1), step])
        expect(await cluster.member('a').shop('addToMeter', `add ${n}`)).toBe(n + 1)
    for (let n = 0; n <= step; n++) {
      expect(await next.shop('readTill', `order ${n}`)).not.toHaveProperty('coupon')
      // Orders end when all nodes have changed their release.
      if (step % 3 === 2) expect(await next.shop('payOrder', `order ${n}`)).toEqual([1, 2])
    }
  }
  await expectAllOnce(cluster, sales, found)
  await expectTimerFires(cluster.member('a'))
})
