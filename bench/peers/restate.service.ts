// The process with the handlers that Restate's server calls: a counter as a virtual object, and a workflow.
//
// It listens with HTTP/2, over which an invocation streams its journal in both directions. It sends its port to the
// process that has started it, and ends with that process.

import { once } from 'node:events'
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { requireOf } from './on-demand.ts'

/** The part of Restate's API that is used here. Its own types are not in the workspace. */
interface Context {
  get(name: string): Promise<number | null>
  set(name: string, value: number): void
  run<T>(name: string, work: () => Promise<T>): Promise<T>
}
interface Definition {
  readonly name: string
  readonly handlers: Record<string, (ctx: Context, input: number) => Promise<number>>
}
interface Restate {
  object(definition: Definition): unknown
  workflow(definition: Definition): unknown
  createEndpointHandler(options: object): (request: Http2ServerRequest, response: Http2ServerResponse) => void
}
process.env['RESTATE_LOGGING'] = 'ERROR' // by default it logs two lines for each call
const restate = requireOf('Restate')('@restatedev/restate-sdk') as Restate

const counter = restate.object({
  name: 'counter',
  handlers: {
    async add(ctx, by) {
      const count = ((await ctx.get('count')) ?? 0) + by
      ctx.set('count', count)
      return count
    },
  },
})
const steps = restate.workflow({
  name: 'steps',
  handlers: {
    async run(ctx, count) {
      let sum = 0
      for (let n = 0; n < count; n++) sum += await ctx.run(`step ${n}`, async () => n)
      return sum
    },
  },
})

const server = createServer(restate.createEndpointHandler({ services: [counter, steps] })).listen(0, '127.0.0.1')
await once(server, 'listening')
process.on('disconnect', () => process.exit())
process.send!((server.address() as AddressInfo).port)
