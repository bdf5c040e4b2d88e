// An operator finds failed runs and indexed keys, and retries or deletes runs, through the inspector and the command.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, refusal, type System } from '@troupe/actors'
import { connect, dashboard, type Inspector, type ViewQuery } from '@troupe/actors/dashboard'
import { persistent, queueOf, workflow } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { root, run } from '../harness/run.ts'

const patient = { timeout: 30_000, interval: 100 }
/** The system has no other threads, so its steps share this with the test. */
let isBankUp = false
function callBank(): void {
  if (!isBankUp) throw new Error('the bank is down')
}

const order = workflow(import.meta, {
  name: 'order',
  index: (customer: string) => ({ customer }),
  async run(ctx, customer) {
    if (customer === 'eve') throw refusal('banned')()
    await ctx.step('charge', callBank, { attempts: 1 })
  },
})
const ping = workflow(import.meta, { name: 'ping', keep: 0, run: ctx => ctx.step('call', callBank, { attempts: 1 }) })
const broken = workflow(import.meta, { name: 'broken', limit: { concurrency: 9 }, run: async () => callBank() })
const cart = behavior(import.meta, {
  name: 'cart',
  state: () => ({ total: 0 }),
  index: ({ total }) => ({ total }),
  handlers: { add: (ctx, amount: number) => (ctx.state.total += amount) },
})

const dataDir = mkdtempSync(join(tmpdir(), 'troupe-failed-'))
let system: System
let url: string
let inspector: Inspector
beforeAll(async () => {
  system = await createSystem({ dataDir, threads: 0, askDeadline: 60_000 })
  system.on('log', () => {})
  const few = { shards: 2 }
  const [orders, pings] = [await system.spawn(sharded(order, few)), await system.spawn(sharded(ping, few))]
  const [stuck, carts] = [await system.spawn(sharded(broken, few)), await system.spawn(sharded(persistent(cart), few))]
  for (const [n, customer] of ['ann', 'bob', 'ann', 'ann', 'bob', 'eve'].entries()) {
    await Promise.allSettled([orders.at(`${n}`).ask.run(customer), pings.at(`${n}`).ask.run()])
    await stuck.at(`${n}`).ask.start()
    await carts.at(`${n}`).ask.add(5 * n)
  }
  await queueOf(stuck, 'night').pause()
  ;({ url } = await dashboard(system, { port: 0, actions: true, state: true }))
  inspector = connect({ url })
})
afterAll(async () => {
  await system.close()
  rmSync(dataDir, { recursive: true })
})

const troupe = async (...args: string[]): Promise<string> =>
  (await run(process.execPath, [join(root, 'packages/actors/dist/troupe.js'), '--url', url, ...args], { cwd: root }))
    .stdout
async function problems(): Promise<string[]> {
  const all = (await inspector.view('problems')).problems.filter(({ subject }) => subject.kind === 'run')
  return all.map(({ severity, text }) => `${severity}: ${text.split(', such as')[0]}`).toSorted()
}
async function pages(query: ViewQuery<'runs'>): Promise<string[]> {
  const { runs, next } = await inspector.view('runs', { group: 'order', limit: 2, ...query })
  return [runs.map(({ key }) => key).join(' '), ...(next === null ? [] : await pages({ ...query, after: next }))]
}

test('many runs with one trouble are one problem, also if they are deleted at once', async () => {
  await expect
    .poll(problems, patient)
    .toEqual([
      'error: 5 runs of order have failed',
      'error: 6 runs of broken are stuck',
      'warning: 6 runs of ping have failed lately',
      'warning: The run order/5 has failed: refused: banned',
      'warning: The workflow broken has paused its queue night',
    ])
})

test('runs are listed with time and reason, the latest failure first, and searched like keys', async () => {
  expect(await pages({})).toEqual(['5 4', '3 2', '1 0'])
  expect(await pages({ status: 'failed', where: 'customer=ann endedAt>-1h' })).toEqual(['3 2', '0'])
  expect(await troupe('runs', 'order', '--where', 'customer=eve')).toMatch(
    /REASON\norder\/5 +failed .*(ago|now) +eve +refused: banned\s*$/,
  )
  expect(await troupe('keys', 'cart', '--where', 'total>5', '--where', 'total<15')).toMatch(/TOTAL\ncart\/2 +1 +10\s*$/)
  expect((await inspector.view('run', { group: 'order', key: '0' })).run?.stack).toContain('callBank')
  await expect(inspector.view('runs', { group: 'ping', where: 'version=1' })).rejects.toMatchObject({
    code: 'bad-request',
  })
})

test('a dashboard that hides state hides indexed fields, too', async () => {
  await using board = await dashboard(system, { port: 0, state: false })
  const blind = connect(board)
  const view = await blind.view('runs', { group: 'order', where: 'step=charge' })
  expect([view.runs.length, JSON.stringify(view).includes('customer')]).toEqual([5, false])
  await expect(blind.view('runs', { group: 'order', where: 'customer=ann' })).rejects.toThrow("no field 'customer'")
  await expect(blind.view('keys', { group: 'cart', where: 'total=5' })).rejects.toThrow('does not show state')
})

test('one run, or all that match, are retried or deleted', async () => {
  isBankUp = true
  expect(await troupe('retry', 'order', '--where', 'customer=ann', '--yes')).toContain('3 runs of order are retried.')
  await inspector.act('retryRuns', { group: 'order', key: '1' })
  expect(await troupe('delete', 'order/5', '--yes')).toContain('The run order/5 is deleted.')
  await expect(inspector.act('deleteRuns', { group: 'order' })).rejects.toMatchObject({ code: 'bad-request' })
  await expect(inspector.act('deleteRuns', { group: 'cart', status: 'done' })).rejects.toThrow('is no workflow')
  expect(await inspector.act('deleteRuns', { group: 'order', status: 'failed' })).toMatchObject({ count: 1 })
  await expect.poll(() => pages({ status: 'done' }), patient).toEqual(['3 2', '1 0'])
  expect((await problems()).join()).not.toContain('order')
})
