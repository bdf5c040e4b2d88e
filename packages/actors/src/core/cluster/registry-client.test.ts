// What a caller is told when the name registry gives no result in time.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { NodeRefused } from '../errors.ts'
import { RegistryClient } from './registry-client.ts'
import type { ClusterThread } from './thread.ts'

const UNREPORTED = 'node c has not reported the names of its actors yet'
const sleep = (ms: number): Promise<void> => new Promise(done => setTimeout(done, ms))
const silence = (): Promise<never> => new Promise(() => {})

beforeEach(() => void vi.useFakeTimers({ now: 0 }))
afterEach(() => void vi.useRealTimers())

function clientOf(ask: () => Promise<unknown>): RegistryClient {
  const later = (ms: number, run: () => void): (() => void) => {
    const timer = setTimeout(run, ms)
    return () => clearTimeout(timer)
  }
  const client = new RegistryClient({
    platform: { thread: 0, now: () => Date.now() },
    limits: { askDeadline: 5_000 },
    threadIds: { describe: (thread: number) => `thread ${thread}` },
    calls: { ask },
    sleep,
    later,
  } as unknown as ClusterThread)
  client.movedTo(100)
  return client
}
async function failureOf(client: RegistryClient): Promise<string> {
  const call = client.call({ operation: 'find', args: [], here: () => {}, label: 'lookup' })
  const failed = call.catch((error: unknown) => error)
  await vi.advanceTimersByTimeAsync(5_100)
  return String(await failed)
}
async function refuse(): Promise<never> {
  await sleep(300)
  throw new NodeRefused(UNREPORTED)
}

test('a registry that refuses until the deadline is not called blocked: its reason is given', async () => {
  expect(await failureOf(clientOf(refuse))).toBe(`NodeRefused: ${UNREPORTED}`)
})

test('a registry that refuses once and then is silent is called blocked', async () => {
  const client = clientOf(() => (Date.now() === 0 ? refuse() : silence()))
  expect(await failureOf(client)).toMatch(
    /^Expired: lookup: thread 100 keeps .* within 4680 ms; a handler may be blocking/,
  )
})

test('a node that has only just taken the names over is not called blocked', async () => {
  const client = clientOf(silence)
  setTimeout(() => client.movedTo(200), 4_990)
  expect(await failureOf(client)).toMatch(/^NodeRefused: another node has taken over/)
})
