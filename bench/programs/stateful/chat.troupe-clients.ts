// The chat's clients on Troupe.
import { client } from '@troupe/actors/client'
import { settings } from './member.ts'
import { crowd } from './chat.crowd.ts'
import type { api } from './chat.troupe.ts'

crowd(async (name, key, hear) => {
  const page = client<typeof api>(`http://127.0.0.1:${settings.port}`, {
    calls: settings.calls ?? 'websocket',
    headers: () => ({ authorization: name }),
  })
  const room = page.room.at(key)
  await new Promise<void>(open => room.with({ state: state => state === 'open' && open() }).on('news', hear))
  return { say: line => room.tell.say(line), play: ticks => room.tell.play(ticks) }
})
