// Subject "savina": work that others have chosen. Programs of the Savina suite (Imam and Sarkar, 2014) and Skynet, beside
// Erlang and Go; orders of 500 bytes, beside the same by hand; and the demo.
//
// With TROUPE_BASELINE set to the folder of another checkout, the demo of that one runs beside ours.
import { type Figure, type Goal, OURS, type Subject, type Work } from '../harness/runner.ts'
import { findProgram } from '../peers/servers.ts'
import { PROGRAMS } from '../workloads/savina-runs.ts'

const TWO_THREADS = 'troupe, 2 threads'
const BALANCED = 'troupe, balance'
const erlang = findProgram('erlc') === undefined ? [] : ['erlang']
const go = findProgram('go') === undefined ? [] : ['go']
const baseline = process.env['TROUPE_BASELINE'] === undefined ? [] : ['baseline']

/** The goal to take at most `times` the time of a peer; none if that peer does not run here. */
function within(times: number, peers: readonly string[]): Goal[] {
  return peers.map(against => ({ kind: 'ratio', against, atLeast: 1 / times }))
}
/** The goal that a contender with two host threads takes at most `times` the time of one. */
function againstOneThread(of: string, times: number): Goal {
  return { kind: 'ratio', against: OURS, of, atLeast: 1 / times }
}

function figure(key: string, work: string, unit: string, goals: readonly Goal[] = []): Figure {
  return { key, work, unit, better: 'less', goals }
}
function work(id: string, others: readonly string[], ...figures: Figure[]): Work {
  return { id: `savina-${id}`, contenders: [OURS, ...others], figures }
}
const once = (long: Work): Work => ({ ...long, rounds: 1 })
function program(name: string, ours: readonly string[], goals: readonly Goal[] = [], ...more: Figure[]): Work {
  return work(name, [BALANCED, ...ours, ...erlang, ...go], figure('ms', name, 'ms', goals), ...more)
}

const skynetMemory = figure('megabytes', '… its peak memory', 'MB', [{ kind: 'atMost', value: 300 }])

const atNoPrice = againstOneThread(BALANCED, 1.5)

const programs: readonly Work[] = [
  program('ping-pong', [], [againstOneThread(BALANCED, 1.3)]),
  program('thread-ring', [], [againstOneThread(BALANCED, 1.3)]),
  program('counting', [], [againstOneThread(BALANCED, 1.3)]),
  program('big', [], [atNoPrice]),
  program('chameneos', [], [atNoPrice]),
  program('bank', [], [atNoPrice]),
  program('dictionary', [], [atNoPrice]),
  program('n-queens', [], [againstOneThread(BALANCED, 0.65)]),
  program('fork-join', ['troupe, awaited'], [atNoPrice, ...within(2, erlang)]),
  program('fib', [], [atNoPrice, ...within(0.8, erlang)]),
  program('skynet', [], [atNoPrice, ...within(0.8, erlang)], ...(process.platform === 'linux' ? [skynetMemory] : [])),
  once(work('skynet-ask', [BALANCED], figure('ms', 'skynet with asks', 'ms', [atNoPrice]))),
]

const orders: readonly Work[] = [
  work(
    'orders-threads',
    ['postMessage'],
    figure('call', 'an order across threads, 64 at a time', 'µs', within(0.5, ['postMessage'])),
  ),
  work(
    'orders-processes',
    ['JSON lines'],
    figure('call', 'an order between processes, 64 at a time', 'µs', within(1, ['JSON lines'])),
  ),
  {
    ...work(
      'orders-keys',
      ['troupe, plain actors'],
      figure('call', 'an order to one of 100,000 keys, 64 at a time', 'µs', within(1.3, ['troupe, plain actors'])),
      figure('bytes', '… the memory of an idle key', 'B', [{ kind: 'atMost', value: 800 }]),
    ),
    rounds: 1,
    nodeFlags: ['--expose-gc'],
  },
]

const demo: readonly Work[] = [
  work(
    'demo-once',
    baseline,
    figure('command', 'pnpm demo, the whole command', 's', within(0.35, baseline)),
    figure('replay', '… the replay in it', 's', within(0.35, baseline)),
  ),
  once(
    work(
      'demo-repeat',
      [TWO_THREADS, ...baseline],
      figure('replay', 'the demo, --repeat 20 --threads 1', 's', [
        againstOneThread(TWO_THREADS, 0.75),
        ...within(0.5, baseline),
      ]),
    ),
  ),
  once(work('demo-nodes', [], figure('replay', 'the demo, --repeat 20 --nodes 3', 's'))),
]

export const savina: Subject = {
  name: 'savina',
  works: [...programs, ...orders, ...demo],
  means: [
    figure('ms', 'the eleven programs, geometric mean', 'ms', within(0.8, erlang)),
    figure('first', 'their first runs, cold, geometric mean', 'ms'),
  ].map(mean => ({ figure: mean, of: PROGRAMS.map(name => `savina-${name}`) })),
  notes: [
    ...(erlang.length === 0 ? ['Erlang is left out: erlc is not on the PATH'] : []),
    ...(go.length === 0 ? ['Go is left out: go is not on the PATH'] : []),
  ],
}
