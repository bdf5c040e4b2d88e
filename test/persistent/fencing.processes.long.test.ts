// Real nodes that the cluster has gone on without, on PostgreSQL.
import { behavior, createSystem, type System } from '@troupe/actors'
import { persistent, postgres } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer, sql, viaPort } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { TcpProxy } from '../../packages/actors/test/fixtures/tcp-proxy.ts'
import { forkForTest } from '../harness/processes.ts'

const PATIENTLY = { timeout: 30_000 }

const user = behavior(import.meta, {
  name: 'user',
  state: () => ({ role: 'new' }),
  handlers: { setRole: (ctx, role: string) => (ctx.state.role = role) },
})

function usersOf(system: System) {
  for (const event of ['log', 'fault', 'storeChanged', 'nodeChanged', 'minority', 'expelled'] as const)
    system.on(event, () => {})
  return system.spawn(sharded(persistent(user)))
}

describe.skipIf(!hasPostgres)('the store refuses', () => {
  let server: PostgresServer
  beforeAll(async () => void (server = await PostgresServer.start()))
  afterAll(() => server.close())

  test('a cluster that was replaced during a partition', async () => {
    const [toStore, toNode] = [await TcpProxy.start(server.port), await TcpProxy.start(server.port)]
    for (const proxy of [toStore, toNode]) onTestFinished(() => proxy.close())
    await using old = await createSystem({
      threads: 0,
      store: postgres(viaPort(server.url, toStore.port)),
      node: { auto: true, listen: 'tcp://127.0.0.1:0', advertise: `tcp://127.0.0.1:${toNode.port}` },
    })
    const oldUsers = await usersOf(old)
    await oldUsers.at('bob').ask.setRole('guest')
    // The partition ends for check-ins last, so the old node does not learn that it is replaced.
    toNode.isBlackHole = true
    const healing = new AbortController()
    onTestFinished(() => healing.abort())
    const holdCheckIns = async (): Promise<void> => {
      while (!healing.signal.aborted) await toStore.holdRequest(/check_in/, healing.signal)
    }
    void holdCheckIns()

    await using next = await createSystem({
      threads: 0,
      store: postgres(server.url),
      node: { auto: true, within: 60_000 },
    })
    const ann = (await usersOf(next)).at('ann')
    await ann.ask.setRole('guest')
    for (const key of ['ann', 'bob', 'new'])
      await expect(oldUsers.at(key).ask.setRole('admin')).rejects.toMatchObject({ code: 'not-stored', ran: 'no' })
    await ann.ask.setRole('owner')
    const roles = await sql(server.url, `select state->>'role' as role from troupe.actor order by key`)
    expect(roles).toEqual([{ role: 'owner' }, { role: 'guest' }])
  })

  test('a node of a join list that is down', async () => {
    const free = await TcpProxy.start(server.port)
    await free.close()
    const address = `tcp://127.0.0.1:${free.port}`
    const access = { insecure: true, secret: crypto.randomUUID() } as const
    const store = postgres(server.url, { schema: 'listed' })
    await using system = await createSystem({ threads: 0, store, node: { name: 'a', listen: address, ...access } })
    const users = await usersOf(system)
    const node = { name: 'b', listen: 'tcp://127.0.0.1:0', join: [address], ...access }
    const other = forkForTest(new URL('idle-node.ts', import.meta.url), [JSON.stringify(node)])
    const id = String(await other.next())
    await expect.poll(() => system.nodes()[1]?.state, PATIENTLY).toBe('up')
    await other.kill()
    const standing = `select listed.standing_of('${id}', false)`
    await expect.poll(() => sql(server.url, standing), PATIENTLY).toEqual([{ standing_of: 'expelled' }])
    expect(await users.at('ann').ask.setRole('guest')).toBe('guest')
  })
})
