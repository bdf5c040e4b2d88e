// A readonly ask outlasts one loss, however late its thread learns where the shard was, and does not outlast two.
import { behavior, type Channel, goroutine, type Sender } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { anyone, door, gateway } from '@troupe/actors/http'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

/** Simulated nodes share this module. */
let onRead: ((node: string) => void) | undefined

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: {
    add: ctx => ++ctx.state.count,
    get(ctx) {
      onRead?.(environmentOf(ctx).node!)
      return ctx.state.count
    },
  },
  options: { get: { readonly: true } },
})
const KEYS = Array.from({ length: 16 }, (_, at) => `k${at}`)
const patient = { deadline: 60_000 }

test.for([1, 2, 3, 4])('reads outlast the loss of a node to which their shards had moved, seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      a.on('deadLetter', () => {})
      const group = await a.spawn(sharded(tally, { shards: 6 }))
      const add = () => Promise.all(KEYS.map(key => group.at(key).ask.add()))
      await add()
      await cluster.join('b')
      await cluster.join('c')
      await a.sleep(8_000)
      await add()
      await cluster.leave('b')
      await a.sleep(2_000)
      await add()
      await a.sleep(20_000) // the main thread forgets its idle routes
      cluster.kill('c')
      const counts = await Promise.all(KEYS.map(key => group.at(key).with(patient).ask.get()))
      expect(new Set(counts)).toEqual(new Set([0, 3]))
    },
    { nodes: 1, latency: 30 },
  ),
)

test('a read that brings down each node that runs it is given up after the second', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      a.on('deadLetter', () => {})
      const group = await a.spawn(sharded(tally, { shards: 20 }))
      await a.sleep(8_000)
      const outcomes: [killed: number, error: string][] = []
      let killed = 0
      onRead = node => {
        if (node === 'a') return
        killed++
        cluster.kill(node)
      }
      for (const key of KEYS) {
        killed = 0
        const error = await group
          .at(key)
          .with(patient)
          .ask.get()
          .then(
            () => '',
            (failure: Error) => failure.name,
          )
        outcomes.push([killed, error])
      }
      onRead = undefined
      expect(outcomes).toContainEqual([2, 'NodeLost'])
      expect(outcomes.filter(([count, error]) => count > 2 || (count === 2) !== (error !== ''))).toEqual([])
    },
    { nodes: 6 },
  ))

const count = goroutine(import.meta, 'count', async (_, out: Sender<number>) => {
  for (let value = 0; value < 5; value++) await out.send(value)
  out.close()
})
const job = behavior(import.meta, {
  name: 'job',
  state: () => ({ progress: undefined as Channel<number> | undefined }),
  handlers: {
    touch: () => 1,
    follow(ctx) {
      if (ctx.state.progress === undefined) ctx.go(count((ctx.state.progress = ctx.channel<number>()).sender))
      return ctx.state.progress.receiver
    },
  },
  options: { follow: { idempotent: true } },
})

test.for([1, 2, 3, 4])("a gateway's retry reads the whole stream that its first attempt has started, seed %i", seed =>
  simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      a.on('deadLetter', () => {})
      const group = await a.spawn(sharded(job, { shards: 6 }))
      const api = gateway(a, { job: door(group, { calls: ['follow'], allow: anyone }) })
      const touch = () => Promise.all(KEYS.map(key => group.at(key).ask.touch()))
      await touch()
      await cluster.join('b')
      await cluster.join('c')
      await a.sleep(8_000)
      await touch()
      cluster.kill('c')
      const bodies: string[] = []
      for (const key of KEYS) {
        const response = api.fetch(new Request(`http://localhost/job/${key}/follow`, { method: 'POST' }))
        void response.then(async ({ body }) => bodies.push(await new Response(body).text()))
      }
      for (let step = 0; step < 80 && bodies.length < KEYS.length; step++) await a.sleep(500)
      expect(bodies).toEqual(KEYS.map(() => expect.stringMatching(/4[^]*end/)))
    },
    { nodes: 1, latency: 30 },
  ),
)
