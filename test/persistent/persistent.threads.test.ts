// Persistent actors with the parts that a simulation lacks: doors, and durable events on a NATS server.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, event, type System, type SystemOptions, takes } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { jetstream, nats, reader } from '@troupe/actors/nats'
import { persistent } from '@troupe/actors/persistent'
import { sharded, singleton } from '@troupe/ring'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { hasNats, JETSTREAM, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'

const liked = event<number>('liked', { durable: jetstream })
const likes = behavior(import.meta, {
  name: 'likes',
  state: () => ({ count: 0 }),
  handlers: {
    add: takes(z.int(), (ctx, by) => (ctx.state.count += by)),
    announce(ctx, fails: boolean) {
      liked.emit(ctx, ++ctx.state.count)
      if (fails) throw new Error('broken')
    },
  },
})
let hasFailed = false
const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ seen: [] as number[] }),
  handlers: {
    note(ctx, count: number) {
      ctx.state.seen.push(count)
      if (count === 5 && !hasFailed) throw new Error(`failed: ${(hasFailed = true)}`)
    },
    seen: ctx => ctx.state.seen,
  },
})

let dataDir: string
let running: System | undefined
beforeEach(() => void (dataDir = mkdtempSync(join(tmpdir(), 'troupe-persistent-'))))
afterEach(async () => {
  await running?.close()
  rmSync(dataDir, { recursive: true })
})
async function restart(options: SystemOptions = {}): Promise<System> {
  await running?.close()
  running = await createSystem({ threads: 0, dataDir, ...options })
  return running.on('fault', () => {}).on('log', () => {})
}

test("a door's Idempotency-Key holds across a restart, and leaves no doubt", async () => {
  const open = async () => {
    const system = await restart()
    const posts = await system.spawn(sharded(persistent(likes), { shards: 1 }))
    expect(() => gateway(system, { post: door(posts, { calls: ['announce' as never], allow: anyone }) })).toThrow(
      'takes',
    )
    const api = gateway(system, { post: door(posts, { calls: ['add'], allow: anyone }) })
    return async (body: string, more: Record<string, string>, query = ''): Promise<unknown> => {
      const headers = { 'content-type': 'application/json', ...more }
      const response = await api.fetch(
        new Request(`http://localhost/post/42/add${query}`, { method: 'POST', headers, body }),
      )
      return response.status === 200 ? await response.json() : response.status
    }
  }
  const [one, two, three] = [1, 2, 3].map(() => ({ 'idempotency-key': crypto.randomUUID() }))
  const before = await open()
  expect([await before('1', one!), await before('10', {}, '?tell')]).toEqual([1, 202])
  const post = await open()
  expect(await post('2', one!)).toBe(422)
  expect(await post('1', { ...one!, 'troupe-again': '60000' })).toBe(1)
  // The first attempt of this one has never arrived. That of the next is so old that its receipt would have expired.
  expect(await post('100', { ...two!, 'troupe-again': '600000' })).toBe(111)
  expect(await post('100', { ...three!, 'troupe-again': String(8 * 86_400_000) })).toBe(503)
})

test.skipIf(!hasNats)('durable events commit with their turn, and a persistent reader gets each once', async () => {
  const server = await NatsServer.start(JETSTREAM)
  onTestFinished(() => server.close())
  const open = async () => {
    const system = await restart({
      node: { name: 'a', cluster: 'likes', over: nats({ servers: server.url }), expect: 1 },
    })
    const post = (await system.spawn(sharded(persistent(likes), { shards: 1 }))).at('42')
    return { post, reading: await system.spawn(singleton(persistent(reader(tally, { note: liked })))) }
  }
  const first = await open()
  await first.post.ask.announce(false)
  await expect(first.post.ask.announce(true)).rejects.toThrow('broken')
  await expect.poll(() => first.reading.ask.seen(), { timeout: 20_000 }).toEqual([1])
  // The system closes while these are being published, so the next one finds some in the store.
  await Promise.all(Array.from({ length: 150 }, () => first.post.ask.announce(false)))
  const { post, reading } = await open()
  await post.ask.announce(false)
  const all = Array.from({ length: 152 }, (_, n) => n + 1)
  await expect.poll(() => reading.ask.seen(), { timeout: 20_000 }).toEqual(all)
  expect(hasFailed).toBe(true)
})
