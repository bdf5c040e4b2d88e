// The HTTP server of the program ssr.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { finish } from './program.ts'

export interface Product {
  id: number
  name: string
  cents: number
  tags: string[]
}

/** Serves pages until the client, which checks them, closes the standard input. */
export async function serve(render: (products: Product[]) => string | Promise<string>): Promise<void> {
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const page = Number(request.url!.slice(1))
    const products = Array.from({ length: 100 }, (_, i) => ({
      id: 100 * page + i,
      name: `Desk lamp, model ${page}-${i}`,
      cents: 999 + 37 * i,
      tags: ['home', 'light', `series ${i % 7}`],
    }))
    response.end(await render(products))
  }
  const server = createServer((request, response) => void respond(request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  console.log(JSON.stringify({ port: (server.address() as AddressInfo).port }))
  await once(process.stdin.resume(), 'end')
  server.close()
  finish('')
}
