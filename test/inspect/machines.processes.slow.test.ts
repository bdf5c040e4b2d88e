// The commands of docs/operate/machines.md on real nodes, through a dashboard whose own process has imported no host.
// The tests follow one cluster, in order.
import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Keyed, System } from '@troupe/actors'
import { connect } from '@troupe/actors/dashboard'
import { prometheus } from '@troupe/actors/metrics'
import { keysOf } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { stock } from '../fixtures/shop.ts'
import { TestProcess } from '../harness/processes.ts'
import { root } from '../harness/run.ts'
import { createTestSystem } from '../harness/system.ts'

const KEYS = Array.from({ length: 12 }, (_, at) => `k${at + 10}`)
const patient = { timeout: 60_000, interval: 500 }
const folder = mkdtempSync(join(tmpdir(), 'troupe-machines-'))
const cluster = `machines-${randomUUID().slice(0, 4)}`
const systems = new Map<string, System>()
let adminProcess: TestProcess | undefined
let admin: { canStop: unknown; reader: string; operator: string }
let depots: Keyed<typeof stock>

async function start(name: string): Promise<void> {
  const node = { name, cluster, join: ['a', 'b', 'c'], expect: 3, within: 60_000 }
  const system = await createTestSystem({ threads: 0, dataDir: join(folder, name), node })
  for (const event of ['log', 'nodeChanged', 'deadLetter'] as const) system.on(event, () => {})
  systems.set(name, system)
}
/** Returns the exit code and the output, as `CODE: OUTPUT`. Only a line with `--yes` gets a dashboard with actions. */
function troupe(line: string): Promise<string> {
  const url = line.includes('--yes') ? admin.operator : admin.reader
  const args = [join(root, 'packages/actors/dist/troupe.js'), ...line.split(' '), '--url', url]
  return new Promise(resolve =>
    execFile(process.execPath, args, (error, stdout, stderr) => resolve(`${error?.code ?? 0}: ${stdout}${stderr}`)),
  )
}

beforeAll(async () => {
  await Promise.all(['a', 'b', 'c'].map(start))
  depots = await systems.get('a')!.spawn(sharded(replicated(stock), { name: 'depots', shards: 4, idle: 500 }))
  await Promise.all(KEYS.map(key => depots.at(key).ask.take(1)))
  adminProcess = new TestProcess(join(root, 'test/fixtures/admin-node.ts'), [cluster])
  admin = await adminProcess.next()
}, 120_000)
afterAll(async () => {
  await adminProcess?.kill()
  await Promise.all(systems.values().map(system => system.close()))
  rmSync(folder, { recursive: true })
})

test('system.canStop rejects in a program that lacks a host, and names the import', () => {
  expect(admin.canStop).toContain("add import '@troupe/paxos'")
})

test('keysOf and troupe keys list sleeping replicated keys, and wake none', async () => {
  await expect.poll(async () => (await connect({ url: admin.reader }).view('groups')).total, patient).toBe(0)
  expect(await Array.fromAsync(keysOf(depots), ({ key }) => key)).toEqual(KEYS)
  expect(await Array.fromAsync(keysOf(depots, { after: 'k20' }))).toEqual([{ key: 'k21', version: 1 }])
  expect(await troupe('keys')).toMatch(/^0: .*^depots$/ms)
  expect(await troupe('keys depots -n 1 --after k10')).toMatch(/^0: .*depots\/k11 +1 +a, b, c\n.*--after=k11/s)
  expect(await troupe('keys depots --status done')).toMatch(/^2: /)
  expect(await troupe('groups')).toMatch(/^0: No \w+ group matches/)
})

test('in a healthy cluster of three, can-stop passes, decommission refuses, and no command takes a typo', async () => {
  expect(await troupe('can-stop b --wait 30')).toMatch(/^0: Node b may stop/)
  expect(await troupe('decommission c --yes')).toMatch(/^1: /)
  expect(await troupe('can-stop bb')).toMatch(/^1: .*knows no node 'bb'/s)
  expect(await troupe('decommission bb --yes')).toMatch(/^1: .*knows no node 'bb'/)
  expect(await troupe('accept-loss bb --yes')).toMatch(/^1: .*nothing waits/)
})

test('without one node, problems and the metrics count sleeping keys, and can-stop fails', async () => {
  await systems.get('c')!.leave()
  await expect.poll(() => troupe('problems'), patient).toMatch(/12 of 12 replicated groups.*troupe decommission c/s)
  await using figures = await prometheus(systems.get('a')!)
  await expect.poll(() => figures.text(), patient).toContain('troupe_replicas_under_replicated 12')
  expect(await troupe('can-stop b --wait 1')).toMatch(/^1: Node b must not stop now/)
  expect(await troupe('can-stop bb')).toMatch(/^1: .*knows no node 'bb'/s)
})

test('decommission moves the replicas of a node that is gone, and ends its problems', async () => {
  await start('d')
  expect(await troupe('decommission c --yes')).toMatch(/^0: Node c is decommissioned: 12 replicas have moved/)
  await expect.poll(() => troupe('problems'), patient).toMatch(/^0: No problems/)
  expect(await troupe('decommission c --yes')).toMatch(/^0: Node c is decommissioned: 0 replicas/)
})

test('rebalance-replicas gives an added node its share, and the action decommission waits until it has none', async () => {
  await start('e')
  expect(await troupe('rebalance-replicas --yes')).toMatch(/^0: The replicas are balanced: 9 replicas/)
  const { move } = await connect({ url: admin.operator }).act('decommission', { node: 'e' })
  expect(move).toMatchObject({ ended: true, moved: 9 })
  expect(await Promise.all(KEYS.map(key => depots.at(key).ask.left()))).toEqual(KEYS.map(() => 4_999))
})
