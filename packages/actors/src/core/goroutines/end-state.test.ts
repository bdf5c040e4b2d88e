import { describe, expect, test } from 'vitest'
import {
  type EndEvent,
  type EndState,
  type Exit,
  type GoroutineRole,
  hasEndedByItself,
  INITIAL_END_STATE,
  stepEnd,
} from './end-state.ts'

const FLAGS = [false, true]
const ROLES: GoroutineRole[] = ['unnamed', 'producer', 'job', 'service']
const REQUESTS = ['none', 'own', 'all'] as const
const HOWS = ['return', 'refusal', 'error'] as const
const EXITS: Exit[] = HOWS.flatMap(how => FLAGS.map(isCausedByEndRequest => ({ how, isCausedByEndRequest })))
const EVENTS: EndEvent[] = [
  ...(['begin', 'cut', 'dismiss'] as const).map(type => ({ type })),
  ...EXITS.flatMap((exit): EndEvent[] => [
    { type: 'exit', exit },
    { type: 'end', exit },
  ]),
  ...FLAGS.flatMap((flag): EndEvent[] => [
    { type: 'request', reachesAll: flag },
    { type: 'stop', hasChildren: flag },
  ]),
]
const STATES: EndState[] = ROLES.flatMap(role =>
  REQUESTS.flatMap(request =>
    (['open', 'unfinished', 'complete'] as const).flatMap(work =>
      FLAGS.flatMap(hasBegun =>
        FLAGS.flatMap(isStopped =>
          FLAGS.map(isCut => Object.freeze({ role, request, work, hasBegun, isStopped, isCut })),
        ),
      ),
    ),
  ),
)

const after = (role: GoroutineRole, ...events: EndEvent[]): EndState =>
  [{ type: 'assign', role } as const, { type: 'begin' } as const, ...events].reduce(
    (state, event) => stepEnd(state, event)[0],
    INITIAL_END_STATE,
  )
const end = (how: Exit['how'], isCausedByEndRequest = false): EndEvent => ({
  type: 'end',
  exit: { how, isCausedByEndRequest },
})
const REQUEST: EndEvent = { type: 'request', reachesAll: false }
const STOP: EndEvent = { type: 'stop', hasChildren: false }
const CUT: EndEvent = { type: 'cut' }

describe('for each pair of a state and an event', () => {
  const steps = STATES.flatMap(from =>
    EVENTS.map(event => {
      const [to, ...effects] = stepEnd(from, event)
      return { from, event, to, effects }
    }),
  )
  const RULES: Record<string, (step: (typeof steps)[number]) => boolean> = {
    'a request only widens': ({ from, to }) => REQUESTS.indexOf(to.request) >= REQUESTS.indexOf(from.request),
    'the role stays': ({ from, to }) => to.role === from.role,
    'only its own event sets a flag, and none clears it': ({ from, to, event: { type } }) =>
      to.hasBegun === (from.hasBegun || type === 'begin') &&
      to.isStopped === (from.isStopped || type === 'stop') &&
      to.isCut === (from.isCut || type === 'cut'),
    'complete work stays complete': ({ from, to }) => from.work !== 'complete' || to.work === 'complete',
    'only a return completes work': ({ from, to, event }) =>
      to.work !== 'complete' || from.work === 'complete' || (event.type === 'end' && event.exit.how === 'return'),
    "only a job's return completes unfinished work": ({ from, to }) =>
      from.work !== 'unfinished' || to.work === 'unfinished' || (to.work === 'complete' && to.role === 'job'),
    'descendants are asked exactly when the request comes to reach them': ({ from, to, effects }) =>
      effects.includes('ask descendants') === (from.request !== 'all' && to.request === 'all'),
    'each request aborts the signal, unless a stop has': ({ from, event, effects }) =>
      effects.includes('abort signal') === (event.type === 'request' && !from.isStopped),
    'only a goroutine that was asked to end gets a time limit': ({ from, effects }) =>
      !effects.includes('limit request') || (from.request !== 'none' && effects.includes('await descendants')),
    'a return always waits for the descendants': ({ event, effects }) =>
      event.type !== 'exit' || event.exit.how !== 'return' || effects.includes('await descendants'),
  }
  test.for(Object.entries(RULES))('%s', ([, holds]) => expect(steps.find(step => !holds(step))).toBeUndefined())
})

// Each letter is for a role, in the order of ROLES. `e`: it has ended by itself. `a`: another run must start again.
test.for<[string, EndEvent[], string]>([
  ['a return', [end('return')], 'eeee'],
  ['an error', [end('error')], 'eeee'],
  ['a request and a return', [REQUEST, end('return')], 'eeea'],
  ['a request and an error of its own', [REQUEST, end('error')], 'eeaa'],
  ['a request and the error of its aborted signal', [REQUEST, end('error', true)], 'aaaa'],
  ['a request and a refusal of its own', [REQUEST, end('refusal')], 'eeea'],
  ['a request and a refusal that its aborted signal has caused', [REQUEST, end('refusal', true)], 'aaea'],
  ['a stop and a return', [STOP, end('return')], 'aaea'],
  ['a stop and an error', [STOP, end('error')], 'aaaa'],
  ['a cut and a return', [CUT, STOP, end('return')], 'aaea'],
  ['a cut of its children and a return', [CUT, { type: 'stop', hasChildren: true }, end('return')], 'aaea'],
  ['a dismissal and a return', [{ type: 'dismiss' }, end('return')], 'aaea'],
])('whether a goroutine of each role has ended by itself after %s', ([, events, expected]) =>
  expect(ROLES.map(role => (hasEndedByItself(after(role, ...events)) ? 'e' : 'a')).join('')).toBe(expected),
)

test.for([
  [false, ['own', 'own', 'own', 'all']],
  [true, ['all', 'all', 'own', 'all']],
] as const)('a request to end with reachesAll %s aborts these signals, by role: %j', ([reachesAll, expected]) =>
  expect(ROLES.map(role => after(role, { type: 'request', reachesAll }).request)).toEqual(expected),
)
test('a job that throws on request asks its descendants, and waits for them for a limited time', () => {
  const exit: Exit = { how: 'error', isCausedByEndRequest: true }
  const [, ...effects] = stepEnd(after('job', REQUEST), { type: 'exit', exit })
  expect(effects).toEqual(['ask descendants', 'limit request', 'await descendants'])
})
test('a producer forgets a request that has come before its start', () =>
  expect(stepEnd(after('unnamed', REQUEST), { type: 'assign', role: 'producer' })[0].request).toBe('none'))
test('a goroutine that has never begun has not ended by itself', () =>
  expect(hasEndedByItself(INITIAL_END_STATE)).toBe(false))
