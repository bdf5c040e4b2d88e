// The live screen of `top`, on a terminal of a given size and for a cluster with more threads than it has lines.
import { PassThrough } from 'node:stream'
import { stripVTControlCharacters } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { ActorsQuery } from '../inspect/api.ts'
import type { ExitCode, Invocation } from './command.ts'
import { Output } from './output.ts'
import { top } from './top.ts'

const threads = Array.from({ length: 30 }, (_, thread) => ({
  thread,
  busy: thread / 100,
  heap: 0.1,
  actors: 1_000,
  turnsPerSecond: 4_321,
  blocked: thread === 3 ? { ms: 9_000, actor: null, handler: 'crunch' } : null,
}))
const actorsBy = (by: string): object[] =>
  Array.from({ length: 100 }, (_, at) => ({
    label: `first-by-${by}/${at}`,
    behavior: 'product',
    node: 'a',
    thread: 1,
    callsPerSecond: 390,
    busy: 0.25,
    queued: 77,
    capacity: 100,
    turn: null,
  }))
const view = async (_name: string, { by = 'busy' }: ActorsQuery = {}): Promise<object> => ({
  unanswered: [],
  problems: [],
  nodes: [{ node: 'a', state: 'up', threads }],
  actors: actorsBy(by),
})

/** Time stands still, so only a key makes `top` ask again. */
async function start(
  columns: number,
  env = {},
): Promise<{ screens: string[]; press: (key: string) => Promise<unknown>; code: Promise<ExitCode> }> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const [stdin, screens] = [new PassThrough(), [] as string[]]
  const write = (text: string): boolean => screens.push(stripVTControlCharacters(text).replaceAll('\r', '')) > 0
  const stdout = Object.assign(new PassThrough(), { isTTY: true, columns, rows: 24, write })
  const output = new Output({ env, cwd: '.', stdin, stdout, stderr: stdout }, false)
  const call = { output, inspector: () => ({ view }), text: () => undefined, flag: () => false }
  const code = top.run(call as unknown as Invocation)
  const press = (key: string): Promise<unknown> => (stdin.emit('data', key), vi.advanceTimersByTimeAsync(0))
  onTestFinished(async () => void (await press('q'), vi.useRealTimers()))
  await vi.advanceTimersByTimeAsync(0)
  return { screens, press, code }
}

test.each([80, 40])(
  '%i columns show the blocked thread, the busiest threads and actors, and how to quit',
  async columns => {
    const screen = (await start(columns)).screens.at(-1)!
    expect(screen).toMatch(
      /^Quit: q.*turn[^]*thread 3 [^]*9 s in crunch\na +thread 29 [^]*of 30 threads[^]*busy\/5 .*25 %/,
    )
    expect(screen.split('\n').filter(line => line.length <= columns)).toHaveLength(24)
  },
)

test('a key ranks at once, and the title never names another ranking than that of the rows', async () => {
  const { screens, press } = await start(40)
  await press('m')
  expect(screens.filter(screen => screen.includes('[mailbox]'))).toEqual([expect.stringMatching(/mailbox\/0 .*77/)])
})

test('a terminal that cannot move its cursor gets one print', async () => {
  const { screens, code } = await start(80, { TERM: 'dumb' })
  expect([screens.length, await code]).toEqual([1, 0])
})

test('a store that is down is not hidden by a silence of the thread that reads it', async () => {
  const place = { node: 'a', thread: 1 }
  const silent = async (name: string): Promise<object> => ({
    ...(await view(name)),
    unanswered: [{ ...place, why: name === 'problems' ? 'store' : 'timeout', detail: 'no answer' }],
  })
  let remarks = ''
  const terminal = { env: {}, stdout: { write: () => true }, stderr: { write: (text: string) => (remarks += text) } }
  const output = new Output(terminal as never, false)
  await top.run({ output, inspector: () => ({ view: silent }), text: () => undefined } as unknown as Invocation)
  expect(remarks).toMatch(/could not read the store[^]*thread 1 of node a did not answer/)
})
