// The options of `remote.with(…)` in the React hooks, and logins. The components render nothing, so they need no browser.
import { createSystem, type System } from '@troupe/actors'
import { type CallOptions, client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { useEvents, useLive } from '@troupe/actors/react'
import { sharded } from '@troupe/ring'
import { createElement as h } from 'react'
import { createRoot, type Root } from 'react-dom/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { club, member, said } from '../../packages/actors/test/fixtures/club.ts'

function rootFor(system: System): Root {
  vi.stubGlobal('window', { HTMLIFrameElement: EventTarget })
  const root = createRoot(
    Object.assign(new EventTarget(), { nodeType: 1, tagName: 'div', ownerDocument: null }) as never,
  )
  onTestFinished(async () => {
    root.unmount()
    await system.close()
    await new Promise(resolve => setImmediate(resolve)) // React's last task reads `window`
    vi.unstubAllGlobals()
  })
  return root
}

test('each component keeps its own callbacks and signal', async () => {
  const system = await createSystem({ threads: 0 })
  const rooms = await system.spawn(sharded(club))
  const api = client(gateway(system, { rooms: door(rooms, { reads: ['count'], allow: anyone }) }))
  const root = rootFor(system)
  const shown: unknown[] = []
  function Count({ at, read = 'count', ...options }: CallOptions & { at: number; read?: string }): null {
    shown[at] = useLive(api.rooms.at('a').with(options), read as 'count').data
    return null
  }
  const [state, problem, controller] = [vi.fn<() => void>(), vi.fn<() => void>(), new AbortController()]
  const components = [{ signal: controller.signal }, { state }, { state }, { read: 'name', problem }]
  root.render(components.map((props, at) => h(Count, { ...props, at, key: at })))
  await expect.poll(() => shown, { timeout: 5_000 }).toEqual([0, 0, 0, undefined])
  await expect.poll(() => problem.mock.calls, { timeout: 5_000 }).toEqual([[expect.any(Error)]])
  expect(state.mock.calls.flat().filter(Boolean)).toEqual(['open'])
  controller.abort()
  await rooms.at('a').ask.add()
  await expect.poll(() => shown, { timeout: 5_000 }).toEqual([0, 1, 1, undefined])
})

test("a login drops the events of the previous user's actor, and keeps those of a shared one", async () => {
  const system = await createSystem({ threads: 0 })
  system.on('log', () => {}) // one event has no form in JSON
  const rooms = await system.spawn(sharded(club))
  const doors = {
    mine: door(rooms, { reads: ['count'], events: { said }, allow: member, key: member.key(name => name) }),
    rooms: door(rooms, { events: { said }, allow: anyone }),
  }
  const identify = ({ headers }: Request) => member(headers.get('authorization')!)
  let login = 'ann'
  const api = client(gateway(system, doors, { identify }), { headers: () => ({ authorization: login }) })
  let shown: string[] = []
  function Lists(): null {
    const lists = [useEvents(api.mine, 'said', { past: 5 }), useEvents(api.rooms.at('lobby'), 'said')]
    shown = lists.map(({ events, missed, state }) => `${events.join()} ${missed ? 'missed' : state}`)
    return null
  }
  const shows = (...lists: string[]) => expect.poll(() => shown, { timeout: 5_000 }).toEqual(lists)
  for (const name of ['ann', 'bob']) await rooms.at(name).ask.say(`for ${name}`)
  rootFor(system).render(h(Lists))
  await shows('for ann open', ' open')
  await rooms.at('lobby').ask.say('one')
  await shows('for ann open', 'one open')

  login = 'bob'
  await api.mine.ask.count() // shows the client who is logged in
  await rooms.at('lobby').ask.say('two')
  await shows('for bob open', 'one,two open')

  await rooms.at('lobby').ask.say(new Error('a gap that has nothing to do with the login'), 'three')
  await expect.poll(() => shown, { timeout: 5_000 }).toEqual(['for bob open', 'one,two,three missed'])
})
