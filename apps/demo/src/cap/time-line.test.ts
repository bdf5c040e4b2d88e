// The verdict of `pnpm demo cap`: each promise that is broken is found.
import { expect, test } from 'vitest'
import { type RecordedCall, renderText, renderSvg, type Recording, findViolations } from './time-line.ts'

const call = (node: string, hosting: RecordedCall['hosting'], at: number, refused?: string): RecordedCall => ({
  node,
  hosting,
  at,
  until: at + 100,
  id: `${node} ${at}`,
  refused,
})
const calls = [
  call('a', 'consistent', 100),
  call('c', 'consistent', 3_000, 'no-quorum'),
  call('a', 'available', 100),
  call('c', 'available', 3_000),
]
const ids = { consistent: ['a 100'], available: ['a 100', 'c 3000'] }
const seen: Recording = {
  nodes: ['a', 'c'],
  calls,
  cut: { node: 'c', from: 1_000, to: 4_000 },
  shown: {
    consistent: { a: ids.consistent, c: ids.consistent },
    available: { a: ids.available, c: ids.available },
  },
}

test('what was promised is seen, and each broken promise found', () => {
  expect(findViolations(seen)).toEqual([])
  expect(findViolations({ ...seen, shown: { ...seen.shown, available: { a: ['a 100'], c: ids.available } } })).toEqual([
    'available: 1 calls were answered, and are lost',
    'available: nodes show different things',
  ])
  expect(findViolations({ ...seen, calls: [...calls, call('a', 'available', 2_000, 'expired')] })).toEqual([
    'available: some calls were refused',
  ])
  expect(findViolations({ ...seen, calls: calls.filter(({ refused }) => refused === undefined) })).toEqual([
    'consistent: the smaller side did not refuse by name',
  ])
})

test('calls that fail one after the other are one stretch, until somebody answers', () => {
  const failed = [3_000, 4_100, 5_200].map(at => ({ ...call('c', 'consistent', at, 'no-quorum'), until: at + 1_000 }))
  const all = [call('c', 'consistent', 2_900), ...failed, call('c', 'consistent', 6_300)]
  const line = renderText({ ...seen, calls: all }).split('\n')[3]!
  expect(line).toMatch(/^ {12}c +·?x{32,34}·$/)
})

test('it is shown in lines, and as a picture', () => {
  expect(renderText(seen)).toMatch(/^consistent {2}a +···$/m)
  expect(renderText(seen)).toContain('1 answered, 1 refused (no-quorum)')
  // and one for what the colours mean
  expect(renderSvg(seen).match(/<rect class="refused"/g)).toHaveLength(2)
})
