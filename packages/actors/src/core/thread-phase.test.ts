// The phases of a thread's end: what each one answers, and which events it forbids.
import { expect, test } from 'vitest'
import { type StageEvent, ThreadPhase } from './thread-phase.ts'

function after(events: readonly StageEvent[]): ThreadPhase {
  const phase = new ThreadPhase()
  for (const event of events) phase.advance(event)
  return phase
}
const holding = (phase: ThreadPhase): string[] => Object.entries(phase).flatMap(([name, holds]) => (holds ? name : []))

test.each<[StageEvent[], string[], StageEvent[]]>([
  [[], ['isStaying', 'startsSteps', 'startsBackgroundWork'], ['close']],
  [['finishSteps'], ['startsBackgroundWork'], ['close']],
  [['finishSteps', 'runHooks', 'finishSteps'], ['isStopping'], ['close']],
  [['stopAll'], ['isStopping', 'isStoppingAll'], ['finishSteps', 'runHooks', 'stopAll']],
  [
    ['stopAll', 'close'],
    ['isStopping', 'isStoppingAll', 'isClosed'],
    ['finishSteps', 'runHooks', 'stopAll'],
  ],
])('after %j, %j hold, and %j throw', (events, answers, forbidden) => {
  expect(holding(after(events))).toEqual(answers)
  for (const event of forbidden) expect(() => after([...events, event])).toThrow(`cannot ${event}`)
  expect(after([...events, 'crash']).isClosed).toBe(true)
})

test('a thread retires only after a drain, and for good', () => {
  const phase = new ThreadPhase()
  expect(() => phase.depart('retire')).toThrow("a thread in the phase 'member' cannot retire")
  phase.depart('drain')
  expect(holding(phase)).toEqual(['startsSteps', 'isLeaving'])
  phase.depart('retire')
  phase.depart('drain')
  expect(holding(phase)).toEqual(['startsSteps', 'isLeaving', 'isRetired'])
})
