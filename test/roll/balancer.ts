// A TCP load balancer on loopback, which gives each new connection to the next node that is ready.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'

export class Balancer {
  /** The ports of the nodes that are ready. A connection stays with its node when that is removed here. */
  readonly ports: Map<string, number> = new Map()
  #connections = 0
  readonly #server: Server = createServer({ noDelay: true, allowHalfOpen: true }, near => {
    const port = [...this.ports.values()][this.#connections++ % this.ports.size]!
    const far = connect({ port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true })
    near.on('error', () => far.destroy()).pipe(far)
    far.on('error', () => near.destroy()).pipe(near)
  }).unref()

  /** Resolves with the balancer's URL. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }
}
