// The chat's server on Socket.IO.
import { type EventEmitter, once } from 'node:events'
import { createServer } from 'node:http'
import { offer, requirePeer, settings } from './member.ts'
import { Line, newRoom, type Room, say, tick, TICK_MS, Ticks } from './chat.work.ts'

interface Socket extends EventEmitter {
  readonly handshake: { readonly auth: { readonly name: string; readonly key: string } }
  join(room: string): void
}
const { Server } = requirePeer('socket.io') as {
  Server: new (server: object, options: object) => EventEmitter & { to(room: string): EventEmitter }
}

const server = createServer()
// Like Troupe's gateway, it keeps recent events for clients that reconnect, and confirms each call.
const io = new Server(server, { connectionStateRecovery: {} })
const rooms = new Map<string, Room>()

function play(key: string, ticks: number): void {
  io.to(key).emit('news', tick(rooms.get(key)!))
  if (ticks > 1) setTimeout(play, TICK_MS, key, ticks - 1)
}

io.on('connection', (socket: Socket) => {
  const { name, key } = socket.handshake.auth
  if (!rooms.has(key)) rooms.set(key, newRoom())
  socket.join(key)
  socket.on('say', (input, confirm) => {
    const line = Line.safeParse(input)
    if (line.success) io.to(key).emit('news', say(rooms.get(key)!, name, line.data))
    confirm(line.success)
  })
  socket.on('play', (input, confirm) => {
    const ticks = Ticks.safeParse(input)
    if (ticks.success) play(key, ticks.data)
    confirm(ticks.success)
  })
})
await once(server.listen(settings.port, '127.0.0.1'), 'listening')
offer({})
