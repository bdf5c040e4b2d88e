// `produce` on real threads: through a plain ref, and through a real server on the loopback address.
import { goroutine, type Sender, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { createTestSystem } from '../harness/system.ts'
import { agent, read } from './producers.ts'

async function start() {
  const system = await createTestSystem({ threads: 1 })
  const reports: string[] = []
  system.on('log', ({ text }) => reports.push(text)).on('fault', () => reports.push('fault'))
  const ref = await system.spawn(agent, undefined, { on: thread(1) })
  const api = gateway(system, { agent: door(ref, { calls: ['answer'], allow: anyone, unchecked: true }) })
  const server = await serve(api, 0)
  onTestFinished(() => server.close().then(() => system.close()))
  return { system, ref, reports, url: server.url, remote: client<typeof api>(server.url).agent }
}

test.for(['ref', 'remote'] as const)(
  'ctx.produce passes on its end, a refusal, a break and a restart: %s',
  async via => {
    const { [via]: caller, ref, reports } = await start()
    expect(await read(await caller.ask.answer('returns'))).toEqual([1, 2, 'end'])
    expect(await read(await caller.ask.answer('refuses'))).toEqual([1, 2, 'TooLong'])
    for await (const n of await caller.ask.answer('waits')) if (n === 2) break
    await expect.poll(() => reports, { timeout: 4_000 }).toEqual(['stopped'])
    const readAcrossRestart = async (): Promise<void> => {
      for await (const n of await caller.ask.answer('waits')) if (n === 2) ref.tell.crash()
    }
    await expect(readAcrossRestart()).rejects.toHaveProperty('code')
  },
)

test('a WebSocket that disconnects stops the producer', async () => {
  const { url, reports } = await start()
  const socket = new WebSocket(`${url.replace('http', 'ws')}/all.feeds`, 'troupe')
  socket.on('open', () => socket.send(JSON.stringify({ of: 1, path: '/agent/answer', args: ['waits'] })))
  socket.on('message', (data: Buffer) => data.includes('2') && socket.terminate())
  await expect.poll(() => reports, { timeout: 4_000 }).toEqual(['stopped'])
})

test('system.close() makes a loop over a produced channel throw', async () => {
  const { system, ref } = await start()
  const all = read(await ref.ask.answer('waits'))
  await system.close()
  expect((await all).at(-1)).toMatch(/ActorStopped|SystemClosed/)
})

const slowToEnd = goroutine(import.meta, 'slowToEnd', async (ctx, out: Sender<number>) => {
  try {
    for (;;) await out.send(1)
  } finally {
    await ctx.shield(() => ctx.sleep(200))
  }
})
test('cancel() of a producer resolves if the system closes meanwhile', async () => {
  const system = await createTestSystem({ threads: 0 })
  const values = system.produce(slowToEnd)
  await values.receive()
  await expect(Promise.all([values.cancel(), system.close()])).resolves.toEqual([undefined, undefined])
})
