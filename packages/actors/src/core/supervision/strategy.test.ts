import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { OnFault } from '../behaviors/definition.ts'
import { type Restarts, supervise } from './strategy.ts'

const oops = new Error('oops')

test('after a fault an actor resumes by default, and restarts if its supervision sets only restart limits', () => {
  const limits = [{ max: 9 }, { within: 9 }, { backoff: { first: 1, longest: 1 } }]
  const kinds = [{}, ...limits].map(rules => supervise(rules, [], oops, 0).decision.kind)
  expect(kinds).toEqual(['resume', 'restart', 'restart', 'restart'])
})

test('by default an actor restarts five times in ten seconds with growing delays, and then escalates to its parent', () => {
  let restarts: Restarts = []
  const decisions = [0, 100, 200, 300, 400, 500].map(now => {
    const result = supervise({ onFault: 'restart' }, restarts, oops, now)
    restarts = result.restarts
    return result.decision
  })
  expect(decisions).toEqual([
    ...[10, 20, 40, 80, 160].map((delay, i) => ({ kind: 'restart', delay, times: i + 1 })),
    { kind: 'escalate' },
  ])
  expect(supervise({ onFault: 'restart' }, restarts, oops, 10_000).decision).toMatchObject({
    kind: 'restart',
    times: 5,
  }) // the first is forgotten
})

test('the rule hears the error, and its other answers leave the count alone', () => {
  const restarts = [1, 2]
  for (const way of ['resume', 'stop', 'escalate'] as const) {
    const onFault = (error: unknown) => (error === oops ? way : 'restart')
    expect(supervise({ onFault }, restarts, oops, 3)).toEqual({ decision: { kind: way }, restarts })
    expect(supervise({ onFault: way }, restarts, oops, 3)).toEqual({ decision: { kind: way }, restarts })
  }
})

test('where there is no life to go on with, resume is a restart', () => {
  expect(supervise({ onFault: 'resume' }, [], oops, 0, false).decision.kind).toBe('restart')
  expect(supervise({ onFault: 'resume', max: 0 }, [], oops, 0, false).decision.kind).toBe('escalate')
  expect(supervise({ onFault: 'stop' }, [], oops, 0, false).decision.kind).toBe('stop')
})

test('a rule that fails, or says nonsense, leaves the fault to the parent', () => {
  const fails = () => {
    throw new Error('rule')
  }
  expect(supervise({ onFault: fails }, [], oops, 0).decision).toEqual({ kind: 'escalate' })
  expect(supervise({ onFault: () => undefined as never }, [], oops, 0).decision).toEqual({ kind: 'escalate' })
  expect(supervise({ onFault: 'explode' as OnFault }, [], oops, 0).decision).toEqual({ kind: 'escalate' })
})

test('at most `max` restarts within any `within` ms; each waits for the longer, up to the longest', () => {
  const waits = fc.array(fc.nat(500), { maxLength: 100 })
  const rules = fc.record({
    max: fc.nat(5),
    within: fc.integer({ min: 1, max: 1_000 }),
    backoff: fc.record({ first: fc.nat(50), longest: fc.nat(200) }),
  })
  fc.assert(
    fc.property(rules, waits, ({ max, within, backoff }, gaps) => {
      let [now, restarts]: [number, Restarts] = [0, []]
      const at: number[] = []
      let last = { doublings: 0, delay: 0 }
      for (const gap of gaps) {
        now += gap
        const recent = at.filter(time => now - time < within)
        const result = supervise({ max, within, backoff }, restarts, oops, now)
        restarts = result.restarts
        const isLoop = now - at.at(-1)! < 2 * last.delay
        const doublings = isLoop ? last.doublings + 1 : recent.length
        const delay = Math.min(backoff.longest, backoff.first * 2 ** doublings)
        const expected =
          recent.length < max ? { kind: 'restart', delay, times: recent.length + 1 } : { kind: 'escalate' }
        expect(result.decision).toEqual(expected)
        expect(restarts.length).toBeLessThanOrEqual(isLoop ? 33 : max) // what is forgotten is not kept
        if (result.decision.kind !== 'restart') break // the actor has stopped
        at.push(now)
        last = { doublings, delay }
      }
    }),
  )
})
