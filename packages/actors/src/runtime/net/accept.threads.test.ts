// Node.js reports a failed accept, as with ENOMEM, by an `error` event of the server. Without a listener it throws.
import { mkdtempSync, rmSync } from 'node:fs'
import { Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { TcpTransport } from './tcp.ts'
import { UnixTransport } from './unix.ts'

const LIMITS = { connections: 16, unknown: 4, handshake: 300 }

test.for(['tcp', 'unix'])('a listener on %s survives a failed accept', async kind => {
  const folder = mkdtempSync(join(tmpdir(), 'accept-'))
  const listen = vi.spyOn(Server.prototype, 'listen')
  onTestFinished(() => {
    listen.mockRestore()
    rmSync(folder, { recursive: true })
  })
  const transport = kind === 'tcp' ? new TcpTransport({ insecure: true }) : new UnixTransport()
  const address = kind === 'tcp' ? 'tcp://127.0.0.1:0' : `unix:${join(folder, 's')}`
  const listener = await transport.listen(address, () => {}, LIMITS)
  onTestFinished(() => listener.close())

  const server = listen.mock.contexts.at(-1) as Server
  expect(() => server.emit('error', new Error('accept ENOMEM'))).not.toThrow()
  expect(server.listening).toBe(true)
})
