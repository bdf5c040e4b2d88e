// Each check of the search fails on a history in which one fact is falsified, or on a program that is wrong.
import { expect, test } from 'vitest'
import {
  checkCancellation,
  checkChannels,
  checkCompletion,
  checkCuts,
  checkLocks,
  checkRefusals,
  checkRestart,
  checkStandingWork,
} from './checks.ts'
import { execute } from './execute.ts'
import { checkJobs, checkShields } from './job-checks.ts'
import type { History, Span } from './history.ts'
import type { Program, Step } from './program.ts'
import { explain, rulesBrokenIn } from './search.ts'

const programOf = (...steps: Step[]): Program => ({
  seed: 1,
  nodes: 0,
  capacity: 1,
  body: [
    { do: 'spawn', actor: 0, on: ['', 1], hasStopping: false, body: [{ do: 'once', body: [] }] },
    ...steps.map((step): Step => ({ do: 'at', ms: 0, body: [step] })),
  ],
})
const locked = (...body: Step[]): Step => ({ do: 'lock', kind: 'mutex', form: 'using', body })
const group = (...body: Step[]): Step => ({ do: 'goAll', body: [{ do: 'member', body }] })
const queued = (...body: Step[]): Step => ({ do: 'job', isQueued: true, body })
const SOUND = programOf(group(locked({ do: 'sleep', ms: 900 }), locked({ do: 'send' })), {
  do: 'ask',
  actor: 0,
  handler: 'plain',
  body: [queued({ do: 'shield', body: [{ do: 'fetch', ms: 20 }] }), queued()],
})
const CUT = new DOMException('cut', 'WorkCut')

type Falsify = (first: (kind: Span['kind']) => Span, history: History) => unknown
const CASES: [rule: string, check: (history: History) => void, falsify: Falsify][] = [
  ['work fails without a reason', checkCompletion, first => (first('sleep').error = new Error('lost'))],
  ['work runs twice', checkCompletion, first => first('goAll').children.push(first('goAll').children[0]!)],
  ['work is cut early', checkCuts, first => (first('sleep').error = CUT)],
  ['a cancelled wait goes on', checkCancellation, first => (first('goAll').cancelledAt = 0)],
  ['a wait after a cancellation works', checkRefusals, first => (first('goAll').cancelledAt = 0)],
  [
    'a wait is refused in silence',
    checkRefusals,
    first => Object.assign(first('send'), { isAfterStop: true, error: CUT }),
  ],
  ['a warning has no refused wait', checkRefusals, (_first, history) => history.refusalWarnings++],
  ['a goroutine outlives its owner', checkCancellation, first => (first('goAll').endedAt = 500)],
  ['a finished job runs again', checkStandingWork, first => first('state').children.push(first('state').children[0]!)],
  ['a job is lost', checkJobs, first => (first('start').children[0]!.error = CUT)],
  ['a complete job runs again', checkJobs, first => first('start').children.push({ ...first('start').children[0]! })],
  ['a job completes without a part of its work', checkJobs, first => (first('fetch').error = CUT)],
  ['queued jobs run side by side', checkJobs, first => (first('start').children[0]!.endedAt = 2_000)],
  ['a queued job is dropped without a dead letter', checkJobs, first => first('start').children.pop()],
  ['shielded work is interrupted', checkShields, first => (first('fetch').error = CUT)],
  ['a lock has too many holders', checkLocks, first => (first('held').endedAt = 2_000)],
  ['a value is lost', checkChannels, (_first, history) => history.received.clear()],
  ['a cancellation restarts an actor', history => checkRestart(history, AbortSignal.abort().reason), () => {}],
]

test.for(CASES)('the search notices that %s', async ([rule, check, falsify]) => {
  const history = await execute(SOUND)
  expect(history.violations).toEqual([])
  history.losses.push({ text: 'a loss on another node excuses nothing', node: 'z', from: 0, to: Infinity })
  for (const span of history.spans) if (span.kind === 'state') delete span.cancelledAt // as before the final stop
  falsify(kind => history.spans.find(span => span.kind === kind)!, history)
  check(history)
  expect(rulesBrokenIn(history)).toContain(rule)
})

test.for([true, false])(
  'the random program search can tell whether cleanup after a stop runs in ctx.shield: %s',
  async isShielded => {
    const guarded: Step = { do: 'finally', cleanup: 'send', isShielded, body: [{ do: 'sleep', ms: 900 }] }
    const history = await execute(programOf({ do: 'go', isAwaited: false, stopAfter: 100, body: [guarded] }))
    const { isAfterStop } = history.spans.find(({ kind }) => kind === 'cleanup')!
    expect([isAfterStop, history.refusalWarnings, history.violations]).toEqual([!isShielded, Number(!isShielded), []])
  },
)

test('the search prints the smallest part of a program that hangs', async () => {
  const program = programOf(group({ do: 'send' }), group({ do: 'sleep', ms: 20 }, locked(group(locked()))))
  expect((await explain(program, 'a wait hangs')).split('\n').slice(1, 9)).toEqual([
    '  1  at ms=0',
    '  2    goAll',
    '  3      member',
    '  4        lock kind=mutex form=using',
    '  5          goAll',
    '  6            member',
    '  7              lock kind=mutex form=using',
    expect.stringContaining('✗ a wait hangs: acquire of line 7'),
  ])
})
