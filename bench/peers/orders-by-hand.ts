// The orders of bench/workloads/orders.ts without Troupe: by `postMessage` to a worker, and as JSON lines on a Unix
// socket to another process.
//
// A Map of open calls matches replies to their promises. There are no deadlines, no limits and no errors.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { Figures, Plan, Trials } from '../harness/measure.ts'
import { type Envelope, overLines } from '../workloads/order-lines.ts'
import { type Order, timeOrders } from '../workloads/orders.ts'

const CHILD = new URL('./orders-by-hand.child.ts', import.meta.url)

type Send = (envelope: Envelope) => void

/** `connect` gets the function that takes replies, and returns the one that sends. */
function timeCalls(plan: Plan, connect: (receive: Send) => Send): Promise<Figures> {
  const open = new Map<number, (order: Order) => void>()
  const send = connect(([call, order]) => {
    open.get(call)!(order)
    open.delete(call)
  })
  return timeOrders(plan, (order, call) => {
    send([call, order])
    return new Promise(resolve => open.set(call, resolve))
  })
}

export const postMessage: Trials = {
  'savina-orders-threads': plan =>
    timeCalls(plan, receive => {
      const worker = new Worker(CHILD).on('message', receive)
      return envelope => worker.postMessage(envelope)
    }),
}

export const jsonLines: Trials = {
  async 'savina-orders-processes'(plan) {
    const path = join(tmpdir(), `orders-${process.pid}.sock`)
    const server = createServer().listen(path)
    fork(CHILD, [path])
    const [socket] = (await once(server, 'connection')) as [Socket]
    server.close() // removes the socket's file
    return await timeCalls(plan, receive => overLines(socket, receive))
  },
}
