import { expect, test } from 'vitest'
import type { Address } from '../actors/address.ts'
import type { SpareThreadControl } from '../platform.ts'
import { GoroutinePlacer } from './spread.ts'
import { DeferredStart } from './spare-thread.ts'
import type { GoroutineThread } from './thread.ts'

type Activity = ReturnType<SpareThreadControl['activityOf']>
const [WORKER, OTHER] = [1, 2]

/** A main thread with one worker thread that runs a goroutine of WORKER, and a clock that the test advances. */
function setUp(activityAt: (ms: number) => Activity, slicesPerMs = 0.5) {
  let now = 0
  let timers: (() => void)[] = []
  const control = {
    isDormant: true,
    start: () => void (control.isDormant = false),
    activityOf: () => activityAt(now),
    slicesOf: () => slicesPerMs * now,
  }
  const platform = { threads: 3, spareThread: control, now: () => now, current: (thread: number) => thread }
  const later = (_: number, run: () => void): number => timers.push(run)
  const spread = new GoroutinePlacer({ platform, later, phase: {} } as unknown as GoroutineThread)
  const never = new Promise(() => {})
  spread.add(1, WORKER, never)
  /** Returns how long the start has waited. */
  const start = (protocol: number): number => {
    if (!spread.spare.shouldDefer(protocol)) return 0
    const deferred = spread.spare.defer(new DeferredStart(protocol, () => ({ address: {} as Address, outcome: never })))
    const since = now
    while (!deferred.isPlaced) {
      now++
      const due = timers
      timers = []
      for (const run of due) run()
    }
    return now - since
  }
  return { control, start, pass: (ms: number) => (now += ms) }
}

test.each<[string, (ms: number) => Activity, number, number, boolean]>([
  ['is busy', () => 'busy', 0.5, 28, true],
  [
    'starts, loads a module, and is then busy',
    ms => (ms <= 100 ? 'starting' : ms <= 150 ? 'loading' : 'busy'),
    0.5,
    178,
    true,
  ],
  ['waits for its input, and is then busy', ms => (ms <= 20 ? 'idle' : 'busy'), 0.5, 48, true],
  ['is idle', () => 'idle', 0, 25, false],
  ['is busy half of the time', ms => (ms % 2 === 0 ? 'idle' : 'busy'), 0.5, 50, false],
  ['is busy, but exchanges a frame with the main thread for each small job', () => 'busy', 5, 28, false],
  ['keeps loading modules', () => 'loading', 0.5, 1_000, false],
])(
  'a second goroutine is placed once it is clear that the thread of the first %s',
  (_, activityAt, slicesPerMs, ms, starts) => {
    const { control, start } = setUp(activityAt, slicesPerMs)
    expect({ ms: start(WORKER), starts: !control.isDormant }).toEqual({ ms, starts })
  },
)

test('a goroutine of another definition waits 3 ms for an idle thread', () => {
  expect(setUp(() => 'idle').start(OTHER)).toBe(3)
})

test('a program that keeps starting idle goroutines waits for about a hundredth of its time', () => {
  const { start, pass } = setUp(() => 'idle')
  let waitedMs = 0
  for (let n = 0; n < 6_000; n++, pass(10)) waitedMs += start(WORKER)
  expect(waitedMs).toSatisfy((ms: number) => ms > 500 && ms < 700)
})
