import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { TextFrames } from './text-frames.ts'

async function connect() {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 })
  await once(server, 'listening')
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const [socket, request] = (await once(server, 'connection')) as [WebSocket, IncomingMessage]
  await once(client, 'open')
  onTestFinished(() => {
    client.terminate()
    socket.terminate()
    server.close()
  })
  return { client, socket, stream: request.socket }
}

test.each(['a', '€'])("TextFrames.trySend delivers texts of '%s' on both sides of each length limit", async letter => {
  const [frames, { client, socket, stream }] = [new TextFrames(), await connect()]
  for (const length of [0, 41, 42, 125, 126, 127, 21_845, 21_846, 65_536]) {
    const text = letter.repeat(length)
    expect(frames.trySend(socket, stream, text)).toBe(true)
    const [data, isBinary] = await once(client, 'message')
    expect([String(data), isBinary]).toEqual([text, false])
  }
})

test('TextFrames.trySend writes the same buffer to all clients of one text', async () => {
  const frames = new TextFrames()
  const [first, second] = [await connect(), await connect()].map(({ socket, stream }) => {
    const write = vi.spyOn(stream, 'write')
    frames.trySend(socket, stream, 'for everybody')
    expect(write).toHaveBeenCalledOnce()
    return write.mock.lastCall![0]
  })
  expect(second).toBe(first)
})

test('TextFrames.trySend refuses a socket that has a backlog, or is closing', async () => {
  const [frames, slow, closing] = [new TextFrames(), await connect(), await connect()]
  const sent = Array.from({ length: 2_000 }, () => frames.trySend(slow.socket, slow.stream, 'a'.repeat(20_000)))
  expect([sent[0], sent.at(-1)]).toEqual([true, false])
  closing.socket.close()
  expect(frames.trySend(closing.socket, closing.stream, 'late')).toBe(false)
})
