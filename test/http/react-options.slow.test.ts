// The options of `remote.with(…)` in the React hooks. The components render nothing, so they need no browser.
import { createSystem } from '@troupe/actors'
import { type CallOptions, client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { useLive } from '@troupe/actors/react'
import { sharded } from '@troupe/ring'
import { createElement as h } from 'react'
import { createRoot } from 'react-dom/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { club } from '../../packages/actors/test/fixtures/club.ts'

test('each component keeps its own callbacks and signal', async () => {
  const system = await createSystem({ threads: 0 })
  const rooms = await system.spawn(sharded(club))
  const api = client(gateway(system, { rooms: door(rooms, { reads: ['count'], allow: anyone }) }))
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
