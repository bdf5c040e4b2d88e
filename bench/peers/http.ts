// Asks a server by HTTP/1.1 over connections that stay open, one request at a time on each, and checks each reply.
//
// The server is a process of its own.
import { fork } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { type Figures, keepInFlight, measureRate, type Plan, type Trials } from '../harness/measure.ts'
import { HttpConnection } from '../workloads/http-connection.ts'

/** `width`: requests that are always under way; `threads`: that have actors, beside the server's own. */
async function trial(
  plan: Plan,
  kind: 'troupe' | 'hono',
  path: string,
  width: number,
  threads: number,
  isIdentified: boolean = false,
): Promise<Figures> {
  const server = fork(new URL('./http-server.ts', import.meta.url), [kind, String(threads), String(isIdentified)], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  const [port] = (await once(server, 'message')) as [number]
  const lines = await Promise.all(Array.from({ length: width }, () => HttpConnection.open(port)))
  const free = [...lines]
  let samples: number[] = []
  const call = async (n: number): Promise<number> => {
    const line = free.pop()!
    const before = performance.now()
    const reply = await line.post(
      path,
      n,
      isIdentified ? `Authorization: ann\r\nIdempotency-Key: ${randomUUID()}\r\n` : '',
    )
    samples.push((performance.now() - before) * 1_000)
    free.push(line)
    return reply
  }
  const callFor = keepInFlight(width, call)
  await call(0)
  const figures = await measureRate({ ...plan, budget: plan.budget * 5 }, async ms => {
    samples = []
    return { ...(await callFor(ms)), samples }
  })
  server.kill()
  return figures
}

const of = (kind: 'troupe' | 'hono'): Trials => ({
  http: plan => trial(plan, kind, '/counter/add', 64, 0),
  'http-identified': plan => trial(plan, kind, '/counter/add', 64, 0, true),
  'http-computing': plan => trial(plan, kind, '/counter/compute', 8, 2),
})
export const trials = of('troupe')
export const byHand = of('hono')
