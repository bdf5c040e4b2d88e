// Follows docs/operate/machines.md on real processes, under load. It prints the times for bench/README.md.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { ON_SOURCES, ProcessCluster, TestProcess } from '../harness/processes.ts'
import type { Orders } from '../mixed/keys-node.ts'
import { checkOut, missing, programs, PREVIOUS } from '../mixed/releases.ts'

const KEYS = Number(process.env['KEYS'] ?? 1_000)
const LONG = { timeout: 1_200 * Math.max(KEYS, 1_000) }
const FALL_ASLEEP_MS = 10_000

class Machines extends ProcessCluster {
  /** The acknowledged writes of each key. */
  #views: number[] = []

  async create(keys: number, release = programs): Promise<void> {
    onTestFinished(() => this.end())
    for (const node of 'abc') await this.start(node, release)
    this.#views = await this.do('a', 'viewAll', keys)
    await sleep(FALL_ASLEEP_MS)
  }
  async start(name: string, release = programs): Promise<void> {
    const node = { name, listen: this.address(name), join: this.names.map(this.address), within: 60_000 }
    const options = { threads: 1, dataDir: this.dataDir(name), node }
    const env = release === programs ? {} : ON_SOURCES
    await this.set(name, new TestProcess(join(release, 'keys-node.ts'), [options], { env })).next()
  }
  do<K extends keyof Orders>(
    node: string,
    order: K,
    ...args: Parameters<Orders[K]>
  ): Promise<Awaited<ReturnType<Orders[K]>>> {
    return this.get(node).ask([order, ...args])
  }
  async stop(node: string, disk: 'kept' | 'erased'): Promise<void> {
    assert.equal((await this.do(node, 'leave')).keepDisk, undefined)
    await this.kill(node)
    if (disk === 'erased') rmSync(this.dataDir(node), { recursive: true })
  }
  async underLoad(caller: string, what: string, work: () => Promise<void>): Promise<void> {
    await this.do(caller, 'startLoad', this.#views.length)
    const start = performance.now()
    await work()
    const seconds = ((performance.now() - start) / 1_000).toFixed(1)
    const { keys, slowestMs } = await this.do(caller, 'stopLoad')
    for (const key of keys) this.#views[key]!++
    process.stdout.write(`${what}: ${seconds} s, ${keys.length} writes, the slowest in ${Math.round(slowestMs)} ms\n`)
  }
  /** Restarts a node under load from `caller`, and waits until `judge` says that the caller's node may stop. */
  async restart(
    node: string,
    caller: string,
    disk: 'kept' | 'erased',
    release = programs,
    judge = node,
  ): Promise<void> {
    await this.underLoad(caller, `restart ${node}, disk ${disk}`, async () => {
      await this.stop(node, disk)
      await this.start(node, release)
      assert.deepEqual(await this.do(judge, 'canStop', caller), { ok: true, reasons: [] })
    })
  }
  /** Writes to all keys once more, and returns those whose count differs from the acknowledged writes. */
  async wrongKeys(node: string): Promise<number[]> {
    const views = await this.do(node, 'viewAll', this.#views.length)
    return [...this.#views.keys()].filter(key => views[key] !== this.#views[key]! + 1)
  }
}

test('decommission replaces all three nodes, and no write is lost', LONG, async () => {
  const machines = new Machines()
  await machines.create(KEYS)
  for (const [old, added] of [
    ['a', 'd'],
    ['b', 'e'],
    ['c', 'f'],
  ] as const) {
    await machines.start(added)
    await machines.underLoad(added, `replace ${old} with ${added}`, async () => {
      await machines.do(added, 'decommission', old)
      await machines.stop(old, 'erased')
    })
  }
  expect(await machines.wrongKeys('d')).toEqual([])
  expect((await machines.do('f', 'health')).replicas).toMatchObject({
    groups: KEYS,
    underReplicated: 0,
    missingNodes: [],
  })
})

test('canStop lets all three nodes get empty disks in turn, and no write is lost', LONG, async () => {
  const machines = new Machines()
  await machines.create(KEYS)
  for (const [node, next] of [
    ['a', 'b'],
    ['b', 'c'],
    ['c', 'a'],
  ] as const)
    await machines.restart(node, next, 'erased')
  expect(await machines.wrongKeys('a')).toEqual([])
})

test(
  'canStop guards an update from the previous release and a rollback, with old and empty disks',
  LONG,
  async ({ skip }) => {
    const why = await missing()
    if (why !== undefined) skip(why)
    const machines = new Machines()
    const old = await checkOut(join(machines.folder, 'old'), PREVIOUS)
    await machines.create(40, old)
    await machines.restart('a', 'b', 'erased')
    await machines.restart('b', 'c', 'kept')
    await machines.restart('c', 'a', 'erased')
    await machines.restart('a', 'b', 'erased', old, 'c')
    await machines.restart('b', 'c', 'kept', old, 'c')
    await machines.stop('c', 'kept')
    await machines.start('c', old)
    expect(await machines.wrongKeys('c')).toEqual([])
  },
)
