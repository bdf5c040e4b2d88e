import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { KeyData } from '../persistent/key-data.ts'
import { REMEMBERED_MS, report, unlistedRuns } from './reports.ts'

let lines: string[]
let core: object
beforeEach(() => {
  vi.useFakeTimers()
  lines = []
  core = {
    platform: { wall: () => Date.now() },
    failures: { portable: (error: unknown) => error },
    later: (ms: number, run: () => void) => setTimeout(run, ms),
    emit: (event: string, { text }: { text: string }) => event === 'log' && lines.push(text),
  }
})
afterEach(() => void vi.useRealTimers())

function fail(why: string, { isListed = true, isStored = true } = {}): void {
  const afterCommit = (then: (error?: Error) => void): void => then(isStored ? undefined : new Error('not stored'))
  const keyData = { core, cell: { address: { id: 'job#1' } }, group: 'job', key: 'a', afterCommit }
  report(keyData as unknown as KeyData, { kind: 'failed', why, isListed })
}
const linesAfter = (ms: number): string[] => (vi.advanceTimersByTime(ms), lines.splice(0))

test('a flood is summed up soon, and then each minute until it ends', () => {
  for (const n of [1, 2, 3]) fail(`no user ${n}`)
  expect(linesAfter(5_000)).toEqual([
    'job/a has failed: no user 1',
    '2 more runs of job have failed, the last one a: no user 3',
  ])
  for (const why of 'uvwxyz') fail(why)
  expect(linesAfter(59_000)).toHaveLength(5)
  expect(linesAfter(1_000)).toEqual(['1 more run of job has failed, the last one a: z'])
  expect([linesAfter(60_000), vi.getTimerCount()]).toEqual([[], 0])
})

test('a reason cannot start a line, and what is not stored is not reported', () => {
  fail('lost', { isStored: false })
  fail('a\nb')
  expect(lines).toEqual([String.raw`job/a has failed: a\u{a}b`])
})

test('runs that the store does not keep are remembered for a while', () => {
  for (const isListed of [false, false, true]) fail('no', { isListed })
  expect(unlistedRuns(core)).toMatchObject([{ group: 'job', count: 2 }])
  vi.advanceTimersByTime(REMEMBERED_MS)
  expect(unlistedRuns(core)).toEqual([])
})
