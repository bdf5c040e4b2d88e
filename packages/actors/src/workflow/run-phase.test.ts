import { expect, test } from 'vitest'
import { type RunPhase, transition } from './run-phase.ts'

const LIVES: RunPhase[][] = [
  ['reading', 'replaying', 'driving', 'paused', 'driving', 'ending', 'left'],
  ['reading', 'driving', 'ending', 'driving', 'ending', 'left'],
  ['reading', 'replaying', 'driving', 'ending', 'awaitingAttempts', 'driving', 'ending', 'left'],
]
const PHASES = [...new Set(LIVES.flat())]

test.for(PHASES)('from %s, a run goes on as in one of its lives, or leaves; anything else throws', from => {
  for (const to of PHASES) {
    const isLived = LIVES.some(life => life.some((phase, at) => phase === from && life[at + 1] === to))
    if (isLived || (to === 'left' && from !== 'left')) expect(transition(from, to)).toBe(to)
    else expect(() => transition(from, to)).toThrow(`a run cannot go from ${from} to ${to}`)
  }
})
