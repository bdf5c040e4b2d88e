// Two of three machines lose power and come back, over sockets and over NATS. Nobody helps but a supervisor, and
// afterwards all kinds of actors work, with every acknowledged write.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import type { SystemOptions } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { TestProcess } from '../harness/processes.ts'
import { hasNats, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import type { Report } from './rebooted-node.ts'

const NAMES = ['a', 'b', 'c']
/** Longer than a lease, so that the survivor has lost its majority when it hears of the ends. */
const POWER_CUT_MS = 2_000

/** A process that is started again whenever it ends. */
class Supervised {
  readonly #options: SystemOptions
  #child!: TestProcess
  #isKilled = false
  ready!: Promise<unknown>

  constructor(options: SystemOptions) {
    this.#options = options
    this.start()
    onTestFinished(() => this.kill())
  }
  start(): void {
    const program = join(import.meta.dirname, 'rebooted-node.ts')
    this.#child = new TestProcess(program, [this.#options])
    this.#isKilled = false
    void this.#child.ended.then(() => this.#isKilled || this.start())
    this.ready = this.#child.next()
    this.ready.catch(() => {}) // Nobody may be waiting when it ends.
  }
  freeze(): void {
    this.#child.signal('SIGSTOP')
  }
  async kill(): Promise<void> {
    this.#isKilled = true
    await this.#child.kill()
  }
  async use(): Promise<Report> {
    await this.ready
    return await this.#child.ask('use')
  }
}

test.for([
  { over: 'sockets', votes: 'kept' },
  { over: 'NATS', votes: 'kept' },
  { over: 'NATS', votes: 'lost' },
])('over $over, with their votes $votes', { timeout: 120_000 }, async ({ over, votes }, { skip }) => {
  if (over === 'NATS' && !hasNats) skip('nats-server is not installed')
  const folder = mkdtempSync(join(tmpdir(), 'troupe-reboots-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const server = over === 'NATS' ? await NatsServer.start() : undefined
  onTestFinished(() => server?.close())
  const at = (name: string): string => `unix:${join(folder, name)}.sock`
  const [b, c, a] = ['b', 'c', 'a'].map(name => {
    const route = server ? { over: nats({ servers: server.url }) } : { listen: at(name), join: NAMES.map(at) }
    const node = { name, ...route, expect: 3, within: 60_000 }
    return new Supervised({ threads: 0, dataDir: join(folder, name), node })
  }) as [Supervised, Supervised, Supervised]
  await Promise.all([a.ready, b.ready, c.ready])
  await b.use()
  const before = await a.use()

  for (const node of [b, c]) node.freeze()
  await sleep(POWER_CUT_MS)
  await Promise.all([b.kill(), c.kill()])
  if (votes === 'lost') for (const name of ['b', 'c']) rmSync(join(folder, name, `votes-${name}.json`))
  for (const node of [b, c]) node.start()
  await Promise.all([b.ready, c.ready])

  const [first, second] = [await c.use(), await a.use()]
  expect(second.id === before.id, 'the survivor goes on').toBe(votes === 'kept')
  expect([before, first, second].map(({ replicated }) => replicated)).toEqual([2, 3, 4])
  expect(BigInt(second.token)).toBeGreaterThan(BigInt(before.token))
  expect(second).toMatchObject({ sharded: first.sharded + 1, named: first.named + 1 })
  expect(second.available).toBeGreaterThan(before.available)
})
