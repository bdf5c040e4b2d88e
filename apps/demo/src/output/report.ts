// The demo's final report: a table and a verdict for people, or one JSON object for programs.
//
// Invariants:
// - A result is called verified only if all its figures were compared with the plain reduce.
// - A result is called accounted for only if the lost thread explains every difference.
import type { Reconciliation } from '../faults/reconciliation.ts'
import type { MoveCounts } from '../faults/moves.ts'
import type { AirportName } from '../input/airport-names.ts'
import { type AllFigures, type Difference, figuresEach } from '../reference.ts'
import { grouped, type Screen } from './screen.ts'
import { busiest, table } from './table.ts'

export interface ReplayOutcome {
  /** The number of flights that have landed. */
  flights: number
  seconds: number
  airports: AllFigures
  /**
   * The figures in which the actors differ from a reference computed without actors; undefined if the replay did not
   * finish.
   */
  differences: readonly Difference[] | undefined
  /** The results of `--moves`; undefined if no moves were requested. */
  moves: MovesMade | undefined
  /** The result of `--kill-thread`; undefined if no thread was lost. */
  loss: ThreadLoss | undefined
  /** The result of `--join` and `--leave`; undefined without these options. */
  changes?: ClusterChanges | undefined
  /** The result of `--kill-node`; undefined if no node was killed. */
  killed?: KilledNode | undefined
}

/** The node that was killed half-way, and what that cost. Part of the JSON output. */
export interface KilledNode {
  readonly node: string
  /** The number of its airports, all of which went on elsewhere. */
  readonly moved: number
  /** The longest time that an airport took to answer after the kill. */
  readonly pauseMs: number
}

/** The nodes that joined and left half-way, and how many airports and shards moved. Part of the JSON output. */
export interface ClusterChanges {
  readonly joined: string | undefined
  readonly left: string | undefined
  readonly moved: number
}

/** A thread that was lost half-way, and the consequences. */
export interface ThreadLoss {
  readonly thread: number
  /** The replacement thread. `ms` is how long after the loss it took over. */
  readonly by: number
  readonly ms: number
  /** The number of airports that were revived from the lost thread. */
  readonly revived: number
  /** The account of the lost flights; undefined if the replay did not finish. */
  readonly reconciled: Reconciliation | undefined
}

export interface MovesMade extends MoveCounts {
  /** For each move: how long its airport handled no messages, in ms. */
  readonly pauses: readonly number[]
  /** The number of processes in the replay. */
  readonly nodes: number
}

const SHOWN_AIRPORTS = 12
const SHOWN_DIFFERENCES = 20
const WIDEST = 100

export function verified({ differences }: ReplayOutcome): boolean {
  return differences?.length === 0
}

/** True if every figure is verified, or if a lost thread explains every missing flight. */
export function isCorrect(outcome: ReplayOutcome): boolean {
  const { reconciled } = outcome.loss ?? {}
  return verified(outcome) || (reconciled !== undefined && reconciled.unexplained.length === 0)
}

export function jsonReport(outcome: ReplayOutcome): string {
  const { flights, seconds, airports, moves, loss, changes, killed } = outcome
  const json = {
    flights,
    seconds,
    verified: verified(outcome),
    airports: Object.fromEntries(airports),
    moves: moves && plain(moves),
    loss: loss && plainLoss(loss), // omitted from the JSON if undefined
    changes,
    killed,
  }
  return `${JSON.stringify(json)}\n`
}

export function report(outcome: ReplayOutcome, names: ReadonlyMap<string, AirportName>, screen: Screen): string {
  const { flights, seconds, airports } = outcome
  const rows = busiest(airports, SHOWN_AIRPORTS).map(([code, figures]) => ({
    code,
    airport: names.get(code),
    ...figures,
  }))
  const rate = seconds > 0 ? `, ${grouped(Math.round(flights / seconds))} a second` : ''
  return [
    '',
    table(rows, screen, Math.min(screen.columns, WIDEST)),
    screen.paint('dim', 'Delays in minutes, the mean and the longest; peak: the hour of most departures.'),
    screen.paint('dim', 'Times and rates of the replay include loading its code and its file.'),
    '',
    `${counted(flights, 'flight')} landed at ${counted(airports.size, 'airport')} in ${seconds.toFixed(2)} s${rate}.`,
    ...(outcome.moves === undefined ? [] : describeMoves(outcome.moves)),
    ...(outcome.loss === undefined ? [] : describeLoss(outcome.loss)),
    ...(outcome.changes === undefined ? [] : describeChanges(outcome.changes)),
    ...(outcome.killed === undefined ? [] : describeKill(outcome.killed)),
    verdict(outcome, screen),
    '',
  ].join('\n')
}

function plain({ wanted, done, failed, pauses }: MovesMade): object {
  return { wanted, done, failed, pause: { p50: quantile(pauses, 0.5), p99: quantile(pauses, 0.99) } }
}

function plainLoss({ thread, by, ms, revived, reconciled }: ThreadLoss): object {
  if (reconciled === undefined) return { thread, by, ms: Math.round(ms), revived }
  const { unexplained, ...counts } = reconciled
  return { thread, by, ms: Math.round(ms), revived, ...counts, accountedFor: unexplained.length === 0 }
}

function describeMoves({ wanted, done, failed, pauses, nodes }: MovesMade): string[] {
  const reasons = Object.entries(failed)
  const failures = reasons.reduce((sum, [, count]) => sum + count, 0)
  const of = done + failures < wanted ? ` of ${grouped(wanted)}` : ''
  const [half, most] = [0.5, 0.99].map(part => quantile(pauses, part)?.toFixed(2))
  const paused = half === undefined ? '' : `: a pause of ${half} ms (p50), ${most} ms (p99)`
  const between = nodes === 1 ? 'threads' : `${grouped(nodes)} nodes`
  const lines = [`${counted(done, 'move')}${of} between ${between}${paused}.`]
  if (failures === 0) return lines
  const why = reasons.map(([reason, count]) => `${grouped(count)} ${reason}`).join(', ')
  return [...lines, `${counted(failures, 'move')} did not take place: ${why}.`]
}

function describeChanges({ joined, left, moved }: ClusterChanges): string[] {
  const both = [joined && `${joined} joined`, left && `${left} left`].filter(Boolean).join(', and ')
  // the replay may have been interrupted before half-way
  return both === '' ? [] : [`Half-way ${both}: ${counted(moved, 'actor')} moved to another node, live.`]
}

function describeKill({ node, moved, pauseMs }: KilledNode): string[] {
  return [
    `Half-way ${node} was killed by SIGKILL. Its ${counted(moved, 'airport')} went on from the store,`,
    `on the other nodes, after a pause of ${grouped(pauseMs)} ms at most.`,
  ]
}

/** Returns a quantile of the sample, rounded to two decimals; null for an empty sample. */
function quantile(sample: readonly number[], part: number): number | null {
  const at = sample.toSorted((a, b) => a - b)[Math.ceil(sample.length * part) - 1]
  return at === undefined ? null : Math.round(at * 100) / 100
}

function describeLoss({ thread, by, ms, revived, reconciled }: ThreadLoss): string[] {
  const lines = [
    `Thread ${thread} was lost half-way; thread ${by} took its place after ${Math.round(ms)} ms,`,
    `and ${counted(revived, 'airport')} came back as they were.`,
  ]
  if (reconciled === undefined) return lines
  const { notDeparted, notLanded } = reconciled
  const all = `${counted(notDeparted + notLanded, 'flight')} lost with it`
  return [...lines, `${all}: ${grouped(notDeparted)} not departed, ${grouped(notLanded)} not landed.`]
}

function accounted({ unexplained, complete }: Reconciliation, airports: number, screen: Screen): string {
  if (unexplained.length > 0) return screen.paint('red', `NOT accounted for. ${listUnexplained(unexplained)}`)
  const of = `${grouped(complete)} of ${counted(airports, 'airport')}`
  return screen.paint(
    'green',
    `Accounted for: nothing else is missing, and nothing is there twice.\n${of} have all their flights, and the figures of a plain reduce.`,
  )
}

/** Lists the differences that a lost thread does not explain, one line each. */
export function listUnexplained(unexplained: readonly string[]): string {
  const lines = unexplained.slice(0, SHOWN_DIFFERENCES).map(line => `  ${line}`)
  if (unexplained.length > lines.length) lines.push(`  and ${grouped(unexplained.length - lines.length)} more`)
  return ['The lost thread does not explain:', ...lines].join('\n')
}

function verdict({ differences, airports, loss }: ReplayOutcome, screen: Screen): string {
  const all = grouped(airports.size * figuresEach)
  if (loss?.reconciled !== undefined && differences?.length !== 0)
    return accounted(loss.reconciled, airports.size, screen)
  if (differences === undefined)
    return screen.paint('yellow', 'Interrupted: these figures are partial, and not verified.')
  if (differences.length > 0) return screen.paint('red', `NOT verified. ${listDifferences(differences)}`)
  return screen.paint('green', `Verified: all ${all} figures equal a plain single-threaded reduce of the file.`)
}

/** Lists the figures that differ, one line each. */
export function listDifferences(differences: readonly Difference[]): string {
  const lines = differences
    .slice(0, SHOWN_DIFFERENCES)
    .map(
      ({ airport, figure, actors, reference }) =>
        `  ${airport} ${figure}: ${formatFigure(actors)} by the actors, ${formatFigure(reference)} by the reduce`,
    )
  if (differences.length > lines.length) lines.push(`  and ${grouped(differences.length - lines.length)} more`)
  const differ = differences.length === 1 ? 'differs' : 'differ'
  return [`${counted(differences.length, 'figure')} ${differ} from the plain reduce:`, ...lines].join('\n')
}

function formatFigure(figure: number | null | undefined): string {
  return figure === undefined ? 'no such airport' : figure === null ? 'none' : grouped(figure)
}

export function counted(n: number, what: string): string {
  return `${grouped(n)} ${what}${n === 1 ? '' : 's'}`
}
