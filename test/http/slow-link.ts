// A TCP proxy on loopback that delays, throttles and cuts connections.
//
// Invariants:
// - Bytes keep their order. A cut loses what is in transit, and resets both ends.
// - Like a real network, the link buffers much more than it can carry in a second.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

export interface Conditions {
  /** The time from one end to the other. */
  delayMs: number
  /** The rate of each connection, in each direction. */
  bytesPerSecond: number
  /** Returns after how many bytes a new connection is cut. */
  nextCut(): number
}
export interface Link {
  readonly url: string
  /** The number of connections that were cut. */
  cuts: number
  close(): void
}

const BUFFER_BYTES = 2 ** 20
const PACKET_BYTES = 8_192

/** Opens a link to a port of this machine. A change of `conditions` applies at once. */
export async function slowLink(port: number, conditions: Conditions): Promise<Link> {
  const sockets = new Set<Socket>()
  const server = createServer({ noDelay: true, allowHalfOpen: true }, near => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true })
    const { nextCut } = conditions
    let bytesLeft = nextCut()
    const mayPass = (bytes: number): boolean => {
      // a new rule for cuts spares the connections that are open
      if (conditions.nextCut !== nextCut || (bytesLeft -= bytes) > 0) return true
      link.cuts++
      for (const socket of [near, far]) socket.destroy()
      return false
    }
    for (const socket of [near, far])
      sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket)))
    carry(near, far, conditions, mayPass)
    carry(far, near, conditions, mayPass)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const link: Link = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    cuts: 0,
    close() {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
  return link
}

function carry(from: Socket, to: Socket, conditions: Conditions, mayPass: (bytes: number) => boolean): void {
  let [buffered, freeAt] = [0, 0]
  let last = Promise.resolve()
  const transmit = (bytes: number, arrive: () => void): void => {
    freeAt = Math.max(freeAt, performance.now()) + (bytes / conditions.bytesPerSecond) * 1_000
    const dueAt = freeAt + conditions.delayMs
    last = last.then(async () => {
      if (!to.destroyed && dueAt > performance.now()) await sleep(dueAt - performance.now())
      if (!to.destroyed) arrive()
    })
  }
  from.on('data', (data: Buffer) => {
    if ((buffered += data.length) > BUFFER_BYTES) from.pause()
    for (let at = 0; at < data.length; at += PACKET_BYTES) {
      const packet = data.subarray(at, at + PACKET_BYTES)
      transmit(packet.length, () => {
        if ((buffered -= packet.length) < BUFFER_BYTES) from.resume()
        if (mayPass(packet.length)) to.write(packet)
      })
    }
  })
  from.on('end', () => transmit(0, () => to.end()))
  from.on('close', () => transmit(0, () => to.destroySoon()))
}
