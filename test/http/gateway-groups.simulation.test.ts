// Gateways on two nodes in front of one group: tells, Idempotency-Keys, and the limit on actors.
import type { System } from '@troupe/actors'
import { anyone, type AnyDoor, door, gateway, type Limits } from '@troupe/actors/http'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { journal, worker } from '../fixtures/doors.ts'

type Post = (path: string, body?: unknown, headers?: Record<string, string>) => Promise<[number, any]>
type DoorOf = (system: System) => Promise<AnyDoor>

/** Posts to the door; gives the status, and the reply or the code of the problem. */
async function open(cluster: SimulatedNodes, name: string, doorOf: DoorOf, limits: Limits = {}): Promise<Post> {
  const system = cluster.system(name) as unknown as System
  const api = gateway(system, { it: await doorOf(system) }, { limits: { rate: Infinity, ...limits } })
  return async (path, body = [], more = {}) => {
    const headers = { 'content-type': 'application/json', prefer: 'wait=20', ...more }
    const request = new Request(`http://localhost/it/${path}`, { method: 'POST', body: JSON.stringify(body), headers })
    const response = await api.fetch(request, { remoteAddr: { hostname: '192.0.2.1' } })
    const reply = response.body === null ? undefined : ((await response.json()) as { code?: string })
    return [response.status, reply?.code ?? reply]
  }
}
const both = async (cluster: SimulatedNodes, doorOf: DoorOf, limits?: Limits): Promise<[Post, Post]> => [
  await open(cluster, 'a', doorOf, limits),
  await open(cluster, 'b', doorOf, limits),
]

const options = { calls: ['add', 'addLater', 'print'], reads: ['lines'], allow: anyone } as const
const replicas = replicated(journal, { durable: false })
const hosts: Record<string, readonly [key: string, DoorOf]> = {
  plain: [
    '',
    async system =>
      door((await system.lookup(journal, 'one')) ?? (await system.spawn(journal, undefined, { name: 'one' })), options),
  ],
  sharded: ['red/', async system => door(await system.spawn(sharded(journal, { shards: 2 })), options)],
  replicated: ['', async system => door(await system.spawn(replicas), options)],
  'sharded and replicated': [
    'red/',
    async system => door(await system.spawn(sharded(replicas, { name: 'journals', shards: 2 })), options),
  ],
}
const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 25) / 12) }, (_, at) => at + 1)

test.each(Object.keys(hosts))('tells stay in order over two gateways: %s', async host => {
  const [key, doorOf] = hosts[host]!
  for (const seed of SEEDS) {
    await simulateNodes(seed, async cluster => {
      const posts = await both(cluster, doorOf)
      const lines = Array.from({ length: 12 }, (_, line) => line)
      for (const line of lines) {
        const handler = line % 3 === 0 ? 'addLater' : 'add'
        expect(await posts[line % 2]!(`${key}${handler}?tell`, line), `seed ${seed}`).toEqual([202, undefined])
      }
      expect(await posts[0](`${key}lines`), `seed ${seed}`).toEqual([200, lines])
    })
  }
})

test.each(['plain', 'sharded'])('a tell gets a 202 only if the mailbox has taken it: %s', async host => {
  const calls = { calls: ['hold', 'isHeld', 'release', 'work', 'done'], allow: anyone } as const
  const key = host === 'plain' ? '' : 'red/'
  const doorOf: DoorOf = async system =>
    host === 'plain'
      ? door((await system.lookup(worker, 'one')) ?? (await system.spawn(worker, undefined, { name: 'one' })), calls)
      : door(await system.spawn(sharded(worker, { shards: 2 })), calls)
  await simulateNodes(1, async cluster => {
    const posts = await both(cluster, doorOf)
    // the 202 does not wait for the handler
    expect(await posts[1](`${key}hold?tell`)).toEqual([202, undefined])
    await cluster.system('a').sleep(100)
    const answers: [number, unknown][] = []
    for (const job of [0, 1, 2, 3, 4, 5])
      answers.push(await posts[job % 2]!(`${key}work?tell`, job, { prefer: 'wait=1' }))
    expect(answers.slice(2)).toEqual(Array.from({ length: 4 }, () => [503, 'mailbox-full']))
    await posts[0](`${key}release`)
    await cluster.system('a').sleep(100)
    expect(await posts[0](`${key}done`)).toEqual([200, [0, 1]])
  })
})

test.each(['replicated', 'sharded and replicated'])('every gateway guards an Idempotency-Key: %s', async host => {
  const [key, doorOf] = hosts[host]!
  await simulateNodes(1, async cluster => {
    const [a, b] = await both(cluster, doorOf)
    const under = (name: string) => ({ 'idempotency-key': name })
    expect(await a(`${key}print`, 1, under('k'))).toEqual([200, '1'])
    expect(await b(`${key}print`, 2, under('k'))).toEqual([422, 'idempotency-key-reused'])
    // one large answer pushes the first into the archive of chosen keys, and the next pushes it out of that
    for (const name of ['large', 'larger']) expect((await a(`${key}print`, 9 * 2 ** 20, under(name)))[0]).toBe(200)
    expect(await b(`${key}print`, 1, under('k'))).toEqual([503, 'in-doubt'])
    expect(await b(`${key}print`, 1, under('new'))).toEqual([200, '4'])
  })
})

test('a full group refuses new keys at every gateway, serves those it has, and takes new ones when actors end', async () => {
  const doorOf: DoorOf = async system =>
    door(await system.spawn(sharded(journal, { shards: 4, idle: 60_000 })), options)
  await simulateNodes(1, async cluster => {
    const [a, b] = await both(cluster, doorOf, { actors: 10 })
    const statuses = await Promise.all(Array.from({ length: 30 }, async (_, n) => (await a(`${n}/add`, n))[0]))
    expect(statuses.filter(status => status === 204)).toHaveLength(10)
    await cluster.system('a').sleep(2_000)
    expect(await b('0/lines')).toEqual([200, [0]])
    expect(await b('new/add', 1)).toEqual([503, 'too-many-actors'])
    expect(await b('1/lines')).toEqual([200, [1]])
    await cluster.system('a').sleep(120_000)
    for (const post of [a, b]) expect(await post('new/add', 1)).toEqual([204, undefined])
  })
})
