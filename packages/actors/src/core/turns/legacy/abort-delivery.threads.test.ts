// An abort counts as received only if it can have changed what the code does. These tests also guard what that check
// assumes about the internals of Node.js.
import { getEventListeners, once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { afterAll, describe, expect, test } from 'vitest'
import { ActorStopped } from '../../errors.ts'
import { TrackedAbort } from './abort-delivery.ts'

const server = createServer(({ url }, response) => {
  if (url === '/whole') response.end('text')
  if (url === '/part') response.write('text')
}).listen(0, '127.0.0.1')
await once(server, 'listening')
afterAll(() => server.close().closeAllConnections())
const get = (path: string, signal: AbortSignal): Promise<Response> =>
  fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`, { signal })

type Use = (signal: AbortSignal, abort: () => unknown) => unknown
const MISSES: Record<string, Use> = {
  'an earlier test': (signal, abort) => signal.aborted || abort(),
  'a finished timer': (signal, abort) => setTimeout(0, 0, { signal }).then(abort),
  'a finished fetch': (signal, abort) =>
    get('whole', signal)
      .then(response => response.text())
      .then(abort),
  'a finished fetch with an unread body': (signal, abort) => get('whole', signal).then(abort),
}
const RECEIVES: Record<string, Use> = {
  'a later test': (signal, abort) => [abort(), signal.aborted],
  'a later read of the reason': (signal, abort) => [abort(), String(signal.reason)],
  'a later AbortSignal.any': (signal, abort) => [abort(), AbortSignal.any([signal]).aborted],
  'a later fetch': (signal, abort) => Promise.allSettled([abort(), get('whole', signal)]),
  'a listener': (signal, abort) => [signal.addEventListener('abort', () => {}), abort()],
  'a running timer': (signal, abort) => Promise.allSettled([setTimeout(1e6, 0, { signal }), abort()]),
  'a fetch that has just begun': (signal, abort) => Promise.allSettled([get('none', signal), abort()]),
  'a fetch without a response': (signal, abort) =>
    Promise.allSettled([get('none', signal), once(server, 'request').then(abort)]),
  'a fetch that reads its body': (signal, abort) =>
    get('part', signal).then(response => Promise.allSettled([response.text(), abort()])),
  'a fetch that reads its body later': (signal, abort) =>
    get('part', signal).then(response => Promise.allSettled([abort(), response.text()])),
}

describe.for(['plain', 'combined'])('the abort of a %s signal', kind => {
  async function isReceivedBy(use: Use): Promise<boolean> {
    const tracked = new TrackedAbort({ getEventListeners })
    const signal = kind === 'plain' ? tracked.signal : AbortSignal.any([tracked.signal, AbortSignal.timeout(1e6)])
    await use(signal, () => tracked.abort(new ActorStopped('should end')))
    return tracked.isReceived
  }
  test.for(Object.keys(MISSES))('does not reach %s', async name => {
    expect(await isReceivedBy(MISSES[name]!)).toBe(false)
  })
  test.for(Object.keys(RECEIVES))('reaches %s', async name => {
    expect(await isReceivedBy(RECEIVES[name]!)).toBe(true)
  })
})
