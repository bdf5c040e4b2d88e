// What the browser runs in browser.processes.slow.test.ts: all feeds of the room, through the React hooks.
import { type CallError, client } from '@troupe/actors/client'
import type { Gateway } from '@troupe/actors/http'
import { type FeedResult, useEvents, useLive } from '@troupe/actors/react'
import { createElement as h, type ReactNode, StrictMode } from 'react'
import { createRoot } from 'react-dom/client'
import type { doorsTo } from './room.ts'

declare const document: { body: Parameters<typeof createRoot>[0] }
declare const location: { search: string }

const options = location.search === '?stream' ? { fetch: (url: string, init: RequestInit) => fetch(url, init) } : {}
const { members, open } = client<Gateway<ReturnType<typeof doorsTo>>>('/api', options)

const line = (id: string, value: unknown, { state, error }: FeedResult): ReactNode =>
  h('p', { id }, error === undefined ? `${String(value)} ${state}` : (error as CallError).status)

function Room(): ReactNode {
  const [said, secret, greeting] = [useEvents(members, 'said'), useLive(members, 'secret'), useLive(open, 'greeting')]
  return h(
    'main',
    null,
    h('p', { id: 'heard' }, said.events.map(({ n }) => n).join()),
    line('said', said.missed ? 'missed' : 'whole', said),
    line('secret', secret.data?.n, secret),
    line('greeting', greeting.data, greeting),
  )
}
createRoot(document.body).render(h(StrictMode, null, h(Room)))
