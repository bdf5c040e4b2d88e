// The other end of orders-by-hand.ts: a worker thread, or a process that connects to the socket in its argument.
//
// Invariant: as a process it ends when its socket closes.
import { connect } from 'node:net'
import { parentPort } from 'node:worker_threads'
import { type Envelope, overLines } from '../workloads/order-lines.ts'
import { accept } from '../workloads/orders.ts'

const reply = ([call, order]: Envelope): Envelope => [call, accept(order)]

if (parentPort === null) {
  const socket = connect(process.argv[2]!).on('close', () => process.exit())
  const send: (envelope: Envelope) => void = overLines(socket, envelope => send(reply(envelope)))
} else {
  const port = parentPort
  port.on('message', (envelope: Envelope) => port.postMessage(reply(envelope)))
}
