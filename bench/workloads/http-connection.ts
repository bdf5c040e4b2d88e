// The HTTP client of all contenders: one HTTP/1.1 connection that stays open, with one request at a time.
//
// It reads no more of a response than it has to, so that the server has most of the machine.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'

export class HttpConnection {
  readonly #socket: Socket
  #text = ''
  #reply = Promise.withResolvers<number>()

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.setEncoding('latin1').on('data', (piece: string) => this.#take(piece))
  }

  static async open(port: number): Promise<HttpConnection> {
    const socket = connect(port, '127.0.0.1').setNoDelay()
    await once(socket, 'connect')
    return new HttpConnection(socket)
  }

  /**
   * Posts a number as JSON, and resolves with the number in the response. Rejects unless the status is 200. `headers` are
   * further lines, each with its CRLF.
   */
  post(path: string, value: number, headers: string = ''): Promise<number> {
    const body = String(value)
    const head = `POST ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n${headers}Content-Length: `
    this.#socket.write(`${head}${body.length}\r\n\r\n${body}`)
    this.#reply = Promise.withResolvers()
    return this.#reply.promise
  }

  #take(piece: string): void {
    const text = (this.#text += piece)
    const head = text.indexOf('\r\n\r\n')
    if (head < 0) return
    const length = Number(/content-length: (\d+)/i.exec(text)?.[1])
    const body = text.slice(head + 4)
    if (body.length < length) return
    this.#text = ''
    if (text.startsWith('HTTP/1.1 200')) this.#reply.resolve(Number(body))
    else this.#reply.reject(new Error(`${text.slice(0, text.indexOf('\r'))}: ${body}`))
  }
}
