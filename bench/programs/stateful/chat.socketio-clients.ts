// The chat's clients on Socket.IO.
import assert from 'node:assert'
import type { EventEmitter } from 'node:events'
import { requirePeer, settings } from './member.ts'
import { crowd } from './chat.crowd.ts'

const { io } = requirePeer('socket.io-client') as { io: (url: string, options: object) => EventEmitter }

crowd(async (name, key, hear) => {
  const url = `http://127.0.0.1:${settings.port}`
  const socket = io(url, { transports: ['websocket'], forceNew: true, auth: { name, key } })
  socket.on('news', hear)
  await new Promise<void>(open => socket.once('connect', open))
  return { say: line => socket.emit('say', line, assert), play: ticks => socket.emit('play', ticks, assert) }
})
