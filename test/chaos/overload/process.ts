// One node of `pnpm chaos overload`. The first node of a cell also makes its calls: by ref, or over HTTP. It
// answers each message of run.ts with one of its own.
import { once } from 'node:events'
import { Agent, createServer, type IncomingMessage, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type SystemOptions } from '@troupe/actors'
import { type Caller, capacityOf, checkResponse, flood, requestWithin } from '../../overload/load.ts'
import { serve, SUBJECTS } from '../../overload/subjects.ts'

export interface NodePlan {
  readonly name: string
  readonly way: string
  readonly options: SystemOptions
}
/** Measure the capacity, flood with a multiple of it, or count the nodes. */
export type Order = 'capacity' | number | 'nodes'

const { name, way, options } = JSON.parse(process.argv[2]!) as NodePlan
const system = await createSystem(options)
// Their callers are told, and count them.
for (const event of ['deadLetter', 'fault', 'storeChanged'] as const) system.on(event, () => {})
const service = await serve(system, SUBJECTS[name]!)
const server = createServer(service.api.node).listen(0, '127.0.0.1')
server.keepAliveTimeout = 0
await once(server, 'listening')
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

const agent = new Agent({ keepAlive: true })
/** `fetch` would take several times the processor time of the door. */
async function post(path: string, deadline: number): Promise<void> {
  const sent = request(origin + path, { ...requestWithin(deadline), agent }).end()
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  checkResponse(response.statusCode!, 'retry-after' in response.headers, await text(response))
}

const clock = { now: () => performance.now(), sleep: (ms: number) => sleep(ms) }
const caller: Caller = () => {
  const key = service.nextKey()
  if (way === 'ref') return deadline => service.byRef(key, deadline)
  return deadline => post(service.pathOf(key), deadline)
}
let capacity = 0
async function carryOut(order: Order): Promise<unknown> {
  if (order === 'nodes') return Math.max(1, system.nodes().length)
  return order === 'capacity'
    ? (capacity = await capacityOf(clock, caller))
    : await flood(clock, caller, capacity, order)
}
process.on('message', (order: Order) => void carryOut(order).then(result => process.send!(result)))
process.on('disconnect', () => process.exit())
process.send!('ready')
