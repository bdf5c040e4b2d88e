import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Identity } from '../../core/actors/caller.ts'
import { Pages } from './pages.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const user = (who: string): Identity => ({ '~identity': 'user', who })
const ignore = (): void => {}
function open(): { pages: Pages; log: string[] } {
  const log: string[] = []
  const actor = {
    pageJoined: (number: number, who: Identity | undefined) => void log.push(`+${number} ${who!.who as string}`),
    pageLeft: (number: number) => void log.push(`-${number}`),
  }
  return { pages: new Pages(actor, ignore), log }
}

test.for(['the same connection', 'another connection'])(
  'a page that follows again by %s stays, and can be dismissed',
  way => {
    const { pages, log } = open()
    const socket = {}
    pages.add(socket, user('ann'), ignore)()
    const end = vi.fn<() => void>()
    pages.add(way === 'the same connection' ? socket : {}, user('ann'), end)
    vi.runAllTimers()
    expect(log).toEqual(['+1 ann'])
    pages.dismiss(number => number === 1)
    expect(end).toHaveBeenCalledOnce()
    expect(pages.isEmpty).toBe(true)
  },
)

test('two callers on one connection are two pages, and each leaves after its last feed', () => {
  const { pages, log } = open()
  const socket = {}
  const stops = ['ann', 'ann', 'bob'].map(name => pages.add(socket, user(name), () => {}))
  stops[0]!()
  stops[2]!()
  vi.runAllTimers()
  expect(log).toEqual(['+1 ann', '+2 bob', '-2'])
})
