// The chat's server on Troupe.
import { createSystem } from '@troupe/actors'
import { door, gateway, serve } from '@troupe/actors/http'
import { sharded } from '@troupe/ring'
import { offer, settings } from './member.ts'
import { news, room, user } from './chat.actors.ts'

const system = await createSystem(settings.system)
const rooms = await system.spawn(sharded(room))
export const api = gateway(
  system,
  { room: door(rooms, { calls: ['say', 'play'], events: { news }, allow: user, allKeys: true }) },
  { identify: request => user(request.headers.get('authorization') ?? '') },
)
await serve(api, settings.port)
offer({})
