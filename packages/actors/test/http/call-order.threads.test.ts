// The order of calls on one WebSocket, if a check waits for only some of them.
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { anyone, door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { createTestSystem } from '../../../../test/harness/system.ts'
import { user } from '../fixtures/doors.ts'
import { notebook } from '../fixtures/notebook.ts'

interface Call {
  readonly path: string
  readonly args: readonly unknown[]
  readonly headers?: Record<string, string>
}

async function connect(identify: NonNullable<GatewayOptions['identify']>) {
  const system = await createTestSystem({ threads: 1 })
  const [first, second] = [await system.spawn(notebook), await system.spawn(notebook)]
  const doors = {
    first: door(first, { calls: ['note', 'noteChecked', 'hold', 'release'], allow: anyone }),
    guarded: door(first, { calls: ['note'], enter: 'enter', allow: anyone }),
    second: door(second, { calls: ['note'], allow: anyone }),
  }
  const server = await serve(gateway(system, doors, { identify }), 0)
  const socket = new WebSocket(`${server.url.replace('http', 'ws')}/all.feeds`, 'troupe')
  onTestFinished(async () => {
    socket.terminate()
    await server.close()
    await system.close()
  })
  const answered: number[] = []
  socket.on('message', data => {
    const { of } = JSON.parse((data as Buffer).toString()) as { of?: number }
    if (of !== undefined) answered.push(of)
  })
  await once(socket, 'open')
  const send = (calls: readonly Call[]): void =>
    calls.forEach((call, of) => socket.send(JSON.stringify({ of, ...call })))
  return { first, socket, answered, send }
}

const NUMBERS = Array.from({ length: 30 }, (_, n) => n)
const nameOf = (request: Request): string => request.headers.get('authorization') ?? ''
const atOnce = (request: Request) => user({ name: nameOf(request) })
const slowForSome = (request: Request) => (nameOf(request) === 'slow' ? sleep(20, atOnce(request)) : atOnce(request))
const hangsForSome = (request: Request) => (nameOf(request) === 'hangs' ? sleep(1500, undefined) : atOnce(request))

test.each([
  ['identify', '/first/note', slowForSome],
  ['enter', '/guarded/note', atOnce],
  ['a schema', '/first/noteChecked', atOnce],
])(
  'asks, tells and idempotent calls on a WebSocket keep their order if %s delays some of them',
  async (_, path, identify) => {
    const { first, answered, send } = await connect(identify)
    send(
      NUMBERS.map(n => ({
        path: n % 4 === 1 ? `${path}?tell` : path,
        args: [n],
        headers: {
          authorization: n % 3 === 0 ? 'slow' : 'quick',
          ...(n % 5 === 2 && { 'idempotency-key': `key ${n}` }),
        },
      })),
    )
    await expect.poll(() => answered).toHaveLength(NUMBERS.length)
    expect(await first.ask.notes()).toEqual(NUMBERS)
  },
)

test('a refused call on a WebSocket does not let the next one overtake an earlier one', async () => {
  const { first, answered, send } = await connect(slowForSome)
  send([
    { path: '/first/note', args: [0], headers: { authorization: 'slow' } },
    { path: '/first/note', args: ['no number'] },
    { path: '/first/note', args: [2] },
  ])
  await expect.poll(() => answered).toHaveLength(3)
  expect(await first.ask.notes()).toEqual([0, 2])
})

test('on a WebSocket, neither a running call nor its duplicate with the same idempotency key delays the next call', async () => {
  const { answered, send } = await connect(request => sleep(nameOf(request) === 'slow' ? 20 : 0, user({ name: 'ann' })))
  send([
    { path: '/first/hold', args: [], headers: { 'idempotency-key': 'one', authorization: 'slow' } },
    { path: '/first/hold', args: [], headers: { 'idempotency-key': 'one' } },
    { path: '/first/release', args: [] },
  ])
  await expect.poll(() => answered).toHaveLength(3)
})

test('a call whose access check hangs delays only calls to its own actor, and only until it is cancelled', async () => {
  const { socket, answered, send } = await connect(hangsForSome)
  send([
    { path: '/first/note', args: [0], headers: { authorization: 'hangs' } },
    { path: '/first/note', args: [1] },
    { path: '/second/note', args: [2] },
  ])
  await expect.poll(() => answered).toEqual([2])
  socket.send(JSON.stringify({ of: 0 }))
  await expect.poll(() => answered, { timeout: 1000 }).toEqual([2, 1])
})
