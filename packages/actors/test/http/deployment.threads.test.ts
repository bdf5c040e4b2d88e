// Two servers behind a balancer are restarted in turn while clients call: each call is answered, and has run once.
//
// The balancer does what usual ones do: it keeps its connections for a moment, asks the other server where one takes no
// new one, and sends nothing again that a kept one may have taken.
import { once } from 'node:events'
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'

const till = behavior(import.meta, {
  name: 'till',
  state: () => ({ paid: [] as number[] }),
  handlers: {
    pay: takes(z.int(), (ctx, number) => void ctx.state.paid.push(number)),
    paid: ctx => ctx.state.paid,
  },
})

/** Gives its URL. */
async function balancer(ports: readonly number[]): Promise<string> {
  const agent = new Agent({ keepAlive: true, timeout: 100 })
  let count = 0
  const pass = async (from: IncomingMessage, to: ServerResponse): Promise<void> => {
    const body = await buffer(from)
    const first = count++
    const ask = (tries: number): void => {
      const port = ports[(first + tries) % ports.length]!
      const { url: path, method, headers } = from
      const asked = request({ host: '127.0.0.1', port, path, method, headers, agent }, answer => {
        to.writeHead(answer.statusCode!, answer.headers)
        answer.pipe(to)
      })
      asked.on('error', ({ code }: NodeJS.ErrnoException) => {
        const isTaken = asked.reusedSocket || (code !== 'ECONNREFUSED' && code !== 'ECONNRESET')
        if (!isTaken && tries < 4) ask(tries + 1)
        else to.writeHead(502).end()
      })
      asked.end(body)
    }
    ask(0)
  }
  const server = createServer((from, to) => void pass(from, to)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => {
    agent.destroy()
    server.close()
    server.closeAllConnections()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('no call is lost, and none runs twice', async () => {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const ref = await system.spawn(till)
  const made = () =>
    gateway(system, { till: door(ref, { calls: ['pay'], allow: anyone }) }, { limits: { rate: 100_000 } })
  const servers = [await serve(made(), 0), await serve(made(), 0)]
  onTestFinished(async () => void (await Promise.all(servers.map(server => server.close()))))
  const ports = servers.map(({ url }) => Number(new URL(url).port))
  const url = await balancer(ports)

  let isOver = false
  let calls = 0
  const callers = Array.from({ length: 8 }, async () => {
    const remote = client<ReturnType<typeof made>>(url)
    while (!isOver) {
      await remote.till.with({ deadline: 60_000 }).ask.pay(calls++)
      await sleep(5)
    }
  })
  for (let restarts = 0; restarts < 10; restarts++) {
    const at = restarts % 2
    await servers[at]!.close()
    servers[at] = await serve(made(), ports[at])
    await sleep(100)
  }
  isOver = true
  await Promise.all(callers)
  const paid = await ref.ask.paid()
  expect(paid.toSorted((a, b) => a - b)).toEqual(Array.from({ length: calls }, (_, number) => number))
})
