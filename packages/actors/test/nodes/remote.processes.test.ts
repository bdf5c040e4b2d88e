// Calls from one cluster to another one on the same NATS server.
import { createSystem } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { expose, nats } from '@troupe/actors/nats'
import { expect, test } from 'vitest'
import { shop, SoldOut } from '../fixtures/doors.ts'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'

test.skipIf(!hasNats)('an actor that another cluster exposes is called like any other', async () => {
  const server = await NatsServer.start()
  const over = nats({ servers: server.url })
  const [eu, us] = await Promise.all(
    ['eu', 'us'].map(cluster => createSystem({ threads: 0, node: { name: 'a', cluster, over } })),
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
