// Durable events between replicated actors when all of it fails: the process that emits and reads is killed at any
// moment, and so are the NATS server, and the node that leads a reader. Each event must be read once and in order.
import { type ChildProcess, fork, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { replicas, replicated } from '@troupe/paxos'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type EventNode, type HasRead, hearing, teller } from './fixtures/event-node.ts'

const KILLS = 8
const NODES = ['a', 'b', 'c']
/** ms for a node to be there again on a busy machine. */
const PATIENCE = 120_000
// Debian has it where only administrators look
const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/usr/local/sbin` }
const hasNats = process.env['CI'] !== undefined || spawnSync('nats-server', ['--version'], { env }).status === 0

describe.skipIf(!hasNats)('each event is read once and in order', () => {
  let folder: string
  let port: number
  let server: ChildProcess
  const running = new Set<ChildProcess>()
  function started(child: ChildProcess): ChildProcess {
    running.add(child)
    child.once('exit', () => running.delete(child))
    return child
  }
  async function kill(child: ChildProcess): Promise<void> {
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await ended
  }
  /** Also again, at the same address. */
  async function startServer(): Promise<void> {
    const args = ['-c', 'server.conf', '-a', '127.0.0.1', '-p', String(port)]
    server = started(spawn('nats-server', args, { env, cwd: folder, stdio: ['ignore', 'ignore', 'pipe'] }))
    let said = ''
    await new Promise<void>(done => {
      server.stderr!.on('data', text => {
        said += String(text)
        if (said.includes('Server is ready')) done()
      })
    })
    port = Number(/client connections on 127\.0\.0\.1:(\d+)/.exec(said)![1])
  }
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'troupe-events-'))
    writeFileSync(join(folder, 'server.conf'), 'jetstream { store_dir: "jetstream" }')
    port = -1
    await startServer()
  })
  afterEach(async () => {
    await Promise.all([...running].map(kill))
    rmSync(folder, { recursive: true, force: true })
  })

  test('whatever is killed', async () => {
    let read: HasRead & { told?: number } = { heard: 0, wrong: [] }
    const start = (): ChildProcess => {
      const told: EventNode = { servers: `nats://127.0.0.1:${port}`, dataDir: join(folder, 'data') }
      const program = join(import.meta.dirname, 'fixtures/event-node.ts')
      const own = Object.fromEntries(Object.entries(process.env).filter(([key]) => !/^(VITEST|NODE_)/.test(key)))
      const child = started(fork(program, [JSON.stringify(told)], { env: own, execArgv: [] }))
      return child.on('message', message => (read = message as HasRead))
    }
    let node = start()
    for (let kills = 0; kills < KILLS; kills++) {
      const { heard } = read
      await expect.poll(() => read.heard, { timeout: PATIENCE }).toBeGreaterThan(heard)
      await sleep(Math.random() * 500)
      if (kills % 2 === 0) {
        await kill(node)
        node = start()
      } else {
        await kill(server)
        await sleep(Math.random() * 500)
        await startServer()
      }
    }
    node.send('enough')
    await expect.poll(() => read.told, { timeout: PATIENCE }).toBeGreaterThan(KILLS)
    expect(read).toEqual({ heard: read.told, wrong: [], told: read.told })
  })

  test('whichever node leads the reader, and is gone', async () => {
    const over = nats({ servers: `nats://127.0.0.1:${port}` })
    const nodes = await Promise.all(
      NODES.map(name => createSystem({ threads: 1, node: { name, cluster: 'three', over, within: PATIENCE } })),
    )
    const spread = { durable: false }
    const all = await Promise.all(
      nodes.map(async system => {
        const [out, ear] = [
          await system.spawn(replicated(teller, spread)),
          await system.spawn(replicated(hearing, spread)),
        ]
        return { system, out: out.with({ deadline: PATIENCE }), ear: ear.with({ deadline: PATIENCE }) }
      }),
    )
    const tell = async (turns: number): Promise<number> => {
      for (let i = 0; i < turns; i++) await all[i % all.length]!.out.ask.tell()
      return await all[0]!.out.ask.told()
    }
    const told = await tell(60)
    await expect.poll(() => all[0]!.ear.ask.read(), { timeout: PATIENCE }).toEqual({ heard: told, wrong: [] })
    const leads = async (): Promise<number> => {
      const { leader = '' } = await replicas(all[0]!.ear).inspect()
      return NODES.findIndex(name => leader.startsWith(name))
    }
    await expect.poll(leads, { timeout: PATIENCE }).toBeGreaterThanOrEqual(0)
    const [gone] = all.splice(await leads(), 1)
    await Promise.all([gone!.system.close(), tell(60)])
    const more = await tell(60)
    await expect.poll(() => all[0]!.ear.ask.read(), { timeout: PATIENCE }).toEqual({ heard: more, wrong: [] })
    await Promise.all(all.map(({ system }) => system.close()))
  })
})
