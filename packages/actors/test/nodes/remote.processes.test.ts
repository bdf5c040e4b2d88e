// Calls from one cluster to another one on the same NATS server.
import { behavior, createSystem } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { expose, nats } from '@troupe/actors/nats'
import { expect, onTestFinished, test } from 'vitest'
import { shop, SoldOut } from '../fixtures/doors.ts'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => void ctx.state.count++, count: ctx => ctx.state.count },
})

test.skipIf(!hasNats)('an actor that another cluster exposes is called like any other', async () => {
  const server = await NatsServer.start()
  const over = nats({ servers: server.url })
  const [eu, us] = await Promise.all(
    ['eu', 'us'].map(cluster => createSystem({ threads: 0, node: { name: 'a', cluster, over, expect: 1 } })),
  )
  try {
    const stock = await eu!.spawn(shop)
    await expose(gateway(eu!, { desk: door(stock, { calls: ['take'], allow: anyone }) }))
    const desk = await us!.remote('eu').lookup(shop, 'desk')
    expect(await desk.ask.take('lamp', 2)).toEqual({ name: 'lamp', left: 3 })
    const refused: unknown = await desk.ask.take('lamp', 9).catch((error: unknown) => error)
    expect(SoldOut.is(refused) && refused.data).toEqual({ left: 3 })
    await expect(desk.ask.take(desk as never, 1)).rejects.toMatchObject({
      message: expect.stringContaining('send plain data, without refs'),
      ran: 'no',
    })
    // the door does not name it
    await expect(desk.ask.left()).rejects.toMatchObject({ code: 'not-found', ran: 'no' })
    expect(us!.nodes()).toHaveLength(1)
  } finally {
    await Promise.all([eu!.close(), us!.close()])
    await server.close()
  }
})

test.skipIf(!hasNats)('a tell waits for the rate limit of the other cluster, or is a dead letter', async () => {
  const server = await NatsServer.start()
  onTestFinished(() => server.close())
  const over = nats({ servers: server.url })
  await using eu = await createSystem({ threads: 0, node: { name: 'a', cluster: 'eu', over, expect: 1 } })
  await using us = await createSystem({ threads: 0, node: { name: 'a', cluster: 'us', over, expect: 1 } })
  const letters: { count: number }[] = []
  us.on('deadLetter', letter => letters.push(letter))
  const counted = await eu.spawn(tally)
  await expose(gateway(eu, { tally: door(counted, { calls: ['add'], allow: anyone }) }, { limits: { rate: 50 } }))
  const remote = await us.remote('eu').lookup(tally, 'tally')
  for (let n = 0; n < 200; n++) remote.tell.add()
  await remote.ready()
  expect([await counted.ask.count(), letters]).toEqual([200, []])

  const asks = await Promise.allSettled(Array.from({ length: 200 }, () => remote.ask.add()))
  expect(asks.find(({ status }) => status === 'rejected')).toMatchObject({ reason: { cause: 'overload' } })
  const answered = asks.filter(({ status }) => status === 'fulfilled').length

  remote.tell.count() // the door does not name it
  await expect.poll(() => letters).toMatchObject([{ ran: 'no', detail: expect.stringContaining("no handler 'count'") }])

  for (let n = 0; n < 1_000; n++) remote.tell.add()
  await expect.poll(() => counted.ask.count(), { timeout: 20_000 }).toBeGreaterThan(200 + answered)
  await us.close()
  const reported = letters.slice(1).reduce((sum, { count }) => sum + count, 0)
  expect((await counted.ask.count()) + reported).toBeGreaterThanOrEqual(1_200 + answered)
})

test.skipIf(!hasNats)('tells wait while nobody exposes their door, and while the NATS server is away', async () => {
  const server = await NatsServer.start()
  onTestFinished(() => server.close())
  const over = nats({ servers: server.url })
  await using eu = await createSystem({ threads: 0, node: { name: 'a', cluster: 'eu', over, expect: 1 } })
  await using us = await createSystem({ threads: 0, node: { name: 'a', cluster: 'us', over, expect: 1 } })
  const counted = await eu.spawn(tally)
  const open = () => expose(gateway(eu, { tally: door(counted, { calls: ['add'], allow: anyone }) }))
  const exposed = await open()
  const remote = await us.remote('eu').lookup(tally, 'tally')
  await exposed.close()
  async function tellWhen(failure: string): Promise<void> {
    await expect.poll(() => remote.ask.count().catch(String)).toContain(failure)
    for (let n = 0; n < 20; n++) remote.tell.add()
    await expect(remote.ask.count()).rejects.toThrow(failure)
  }
  await tellWhen('nobody answers')
  await open()
  await remote.ready()
  await server.kill()
  await tellWhen('no NATS server')
  await server.begin()
  await remote.ready()
  expect(await counted.ask.count()).toBe(40)
})
