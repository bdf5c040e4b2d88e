// `node: 'auto'` with real processes and databases. packages/actors/test/nodes/referee.simulation.test.ts has the splits.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { AutoNodeOptions, NodeOptions } from '@troupe/actors'
import { postgresSchema } from '@troupe/actors/persistent'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  freePort,
  hasPgBouncer,
  PostgresServer,
  sql,
  viaPort,
} from '../../packages/actors/test/fixtures/postgres-server.ts'
import { Authority } from '../../packages/actors/test/fixtures/link-certificates.ts'
import { proxyTo } from '../../packages/actors/test/fixtures/internals.ts'
import { ON_SOURCES, ProcessCluster, TestProcess } from '../harness/processes.ts'
import { checkOut, missing, PREVIOUS, V0_3_0, programs } from './releases.ts'

const PATIENTLY = { timeout: 60_000, interval: 200 }
const EXPELLED = 3

class Counting extends ProcessCluster {
  store: { location: string; password?: string } = { location: join(this.folder, 'store.sqlite') }
  #round = 0

  constructor(location?: string) {
    super()
    if (location !== undefined) this.store = { location }
    onTestFinished(() => this.end())
  }
  async start(node: 'auto' | AutoNodeOptions | NodeOptions = 'auto', release = programs): Promise<TestProcess> {
    const options = { quiet: true, env: release === programs ? {} : ON_SOURCES }
    const child = new TestProcess(join(release, 'counting-node.ts'), [{ ...this.store, node }], options)
    await this.set(String(child.pid), child).next()
    return child
  }
  /** Adds one to each counter through each node, and checks that no earlier round is lost or doubled. */
  async count(...nodes: TestProcess[]): Promise<void> {
    for (const node of nodes) {
      const round = ++this.#round
      await expectRound(node, round)
    }
  }
}

const expectRound = (node: TestProcess, round: number): Promise<void> =>
  expect.poll(() => node.ask(['add', round]), PATIENTLY).toEqual(Array(12).fill(round))
const expectHealth = (node: TestProcess, health: object): Promise<void> =>
  expect.poll(() => node.ask(['health']), PATIENTLY).toMatchObject(health)

async function startServer(settings: Record<string, string> = {}): Promise<PostgresServer> {
  const server = await PostgresServer.start({ settings })
  onTestFinished(() => server.close())
  return server
}

test('processes that share a SQLite file go on down to the last, and after it', async () => {
  const cluster = new Counting()
  const [a, b, c] = await Promise.all([cluster.start(), cluster.start(), cluster.start()])
  await cluster.count(a, b, c)
  await Promise.all([a.kill(), b.kill()])
  await cluster.count(c)
  expect(await c.ask(['health'])).toMatchObject({ member: true, up: 1 })
  await c.kill()
  await cluster.count(await cluster.start())
})

describe.skipIf(!hasPgBouncer)('on PostgreSQL', () => {
  test('a cluster behind PgBouncer reports an outage, and outlasts a failover', async () => {
    const primary = await startServer()
    const standby = await primary.startStandby()
    onTestFinished(() => standby.close())
    const proxy = await proxyTo(await primary.startPgBouncer())
    const cluster = new Counting(viaPort(primary.url, proxy.port))
    const [a, b] = [await cluster.start(), await cluster.start()]
    await cluster.count(a, b)

    await primary.crash()
    await expectHealth(b, { majority: true, unconfirmedSince: expect.any(Number) })
    await expect.poll(() => b.stderr, PATIENTLY).toContain('it starts a second cluster')
    await standby.promote()
    proxy.target = await standby.startPgBouncer()
    proxy.silence()
    await cluster.count(a, b)
    await expect.poll(() => b.ask(['health']), PATIENTLY).not.toHaveProperty('unconfirmedSince')

    a.signal('SIGSTOP')
    await cluster.count(b)
    a.signal('SIGCONT')
    expect(await a.ended).toBe(EXPELLED)
  })

  test('a role with the grants and a password function checks in less than twice a second, and leaves no row', async () => {
    const server = await startServer({ shared_preload_libraries: 'pg_stat_statements' })
    await sql(server.url, `create role app login password 'fetched'; ${postgresSchema({ role: 'app' })}`)
    server.authenticate('host all app 127.0.0.1/32 scram-sha-256')
    await server.restart()
    const cluster = new Counting()
    cluster.store = { location: Object.assign(new URL(server.url), { username: 'app' }).href, password: 'fetched' }
    const nodes = [await cluster.start(), await cluster.start({ auto: true, hosts: false })]
    await cluster.count(...nodes)

    const startedAt = performance.now()
    await sql(server.url, 'create extension pg_stat_statements; select pg_stat_statements_reset()')
    await sleep(10_000)
    const [found] = await sql(
      server.url,
      `select sum(calls) from pg_stat_statements where query like 'call %check_in%'`,
    )
    const perSecond = (1_000 * Number(found!['sum'])) / nodes.length / (performance.now() - startedAt)
    expect(perSecond).toBeGreaterThan(0)
    expect(perSecond).toBeLessThan(2)

    await nodes[1]!.ask(['leave'])
    await expect.poll(() => sql(server.url, 'select role from troupe.node'), PATIENTLY).toEqual([{ role: 'member' }])
  })

  test('an expelled node hands over what its available actors have taken meanwhile', async () => {
    const server = await startServer()
    const cluster = new Counting(server.url)
    const behindProxy = async () => {
      const port = await freePort()
      const proxy = await proxyTo(port)
      const [listen, advertise] = [`tcp://127.0.0.1:${port}`, `tcp://127.0.0.1:${proxy.port}`]
      return { proxy, node: await cluster.start({ auto: true, listen, advertise, paths: false }) }
    }
    const a = await behindProxy()
    const database = await proxyTo(server.port)
    cluster.store = { location: viaPort(server.url, database.port) }
    const b = await behindProxy()
    await cluster.count(a.node, b.node)
    expect(await b.node.ask(['view'])).toBe(1)

    const proxies = [a.proxy, b.proxy, database]
    for (const proxy of proxies) Object.assign(proxy, { isBlackHole: true }).silence()
    await expectHealth(b.node, { majority: false })
    await cluster.count(a.node)
    expect(await b.node.ask(['view'])).toBeTypeOf('number')
    for (const proxy of proxies) Object.assign(proxy, { isBlackHole: false }).cut()
    expect(await b.node.ended).toBe(EXPELLED)
    await expect.poll(() => a.node.ask(['views']), PATIENTLY).toBe(2)
  })

  test('a node of 0.3.0 goes on when a new one is refused, and that one starts when the old one has left', async ({
    skip,
  }) => {
    skip((await missing()) !== undefined)
    const cluster = new Counting((await startServer()).url)
    const old = await cluster.start('auto', await checkOut(join(cluster.folder, 'old'), V0_3_0))
    await cluster.count(old)
    await expect(cluster.start({ auto: true, within: 10_000 })).rejects.toThrow('First update each node to 0.7.0')
    await cluster.count(old)
    expect(await old.ask(['leave'])).toBe('left')
    await cluster.count(await cluster.start())
  })

  test('a cluster of the previous release with join and tls moves over in two deployments, and back', async ({
    skip,
  }) => {
    skip((await missing()) !== undefined)
    const cluster = new Counting((await startServer()).url)
    const previous = await checkOut(join(cluster.folder, 'previous'), PREVIOUS)
    const authority = new Authority()
    onTestFinished(() => authority.close())
    const seeds = [`tcp://127.0.0.1:${await freePort()}`, `tcp://127.0.0.1:${await freePort()}`]
    const shared = { join: seeds, tls: authority.for('node'), secret: 'sixteen characters', within: 60_000 }
    const listed = (at: number): NodeOptions => ({ ...shared, name: `n${at}`, listen: seeds[at]! })
    const old = (at: number) => cluster.start(listed(at), previous)
    const both = (at: number) => cluster.start({ ...listed(at), auto: true })
    const nodes = [await old(0), await old(1)]
    for (const start of [both, () => cluster.start(), both, old]) {
      for (const at of [0, 1]) {
        expect(await nodes[at]!.ask(['leave'])).toBe('left')
        await nodes[at]!.kill()
        nodes[at] = await start(at)
        await expectHealth(nodes[at], { up: 2, majority: true })
        await cluster.count(...nodes)
      }
    }
  })
})
