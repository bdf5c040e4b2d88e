// What is left in a socket when the other side has ended.
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NO_EVENTS, SocketConnection } from './socket.ts'

const SENT = 150_000

test('what has arrived is read to its end, though nobody takes an answer any more', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-socket-'))
  const path = join(folder, 'a')
  const server = createServer({ pauseOnConnect: true }).listen({ path })
  try {
    await once(server, 'listening')
    const other = connect({ path })
    const [[socket]] = (await Promise.all([once(server, 'connection'), once(other, 'connect')])) as [[Socket], unknown]
    other.write(new Uint8Array(SENT))
    other.destroy()
    await once(other, 'close')
    const connection = new SocketConnection(socket, NO_EVENTS, { by: 'user', names: [] })
    let read = 0
    const end = await new Promise(done => {
      const answer = (): boolean => connection.write(new Uint8Array(4))
      connection.events = { ...NO_EVENTS, ended: done, data: bytes => void ((read += bytes.length), answer()) }
      answer()
      socket.resume()
    })
    expect([read, end]).toEqual([SENT, expect.objectContaining({ reason: 'closed' })])
  } finally {
    server.close()
    rmSync(folder, { recursive: true })
  }
})
