// Orders as JSON lines on a socket, for both ends of the comparison by hand (bench/peers/orders-by-hand.ts).
//
// Invariant: what is sent in one tick leaves in one write, as a careful author would have it.
import type { Socket } from 'node:net'
import type { Order } from './orders.ts'

export type Envelope = readonly [call: number, order: Order]

/** Returns the function that sends. */
export function overLines(socket: Socket, receive: (envelope: Envelope) => void): (envelope: Envelope) => void {
  let unfinished = ''
  let unsent = ''
  socket.setEncoding('utf8').on('data', (text: string) => {
    const lines = (unfinished + text).split('\n')
    unfinished = lines.pop()!
    for (const line of lines) receive(JSON.parse(line) as Envelope)
  })
  const flush = (): void => {
    socket.write(unsent)
    unsent = ''
  }
  return envelope => {
    if (unsent === '') process.nextTick(flush)
    unsent += `${JSON.stringify(envelope)}\n`
  }
}
