// The demo's command: replays the flights, prints the result, and reports by its exit code whether the result is
// correct.
//
// Invariants:
// - With --json, standard output holds one JSON object and nothing else. Other messages go to stderr.
// - The process exits by itself once everything is closed. Ctrl-C takes the same path: it stops the reader, and the
//   flights already read land. Only a second Ctrl-C ends the process at once. With cluster, --serve or --journeys, the
//   first one does.
import { basename } from 'node:path'
import { inspect } from 'node:util'
import { createSystem, type Keyed, type Ref, type System, TroupeError } from '@troupe/actors'
import type { LockServer } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { reconcile } from './faults/reconciliation.ts'
import { airport } from './airport.ts'
import { type Options, parseCommandLine, usage, UsageError } from './command-line.ts'
import { BAD_FILE } from './input/flight-file.ts'
import { type Replaced, replacedThread } from './faults/losses.ts'
import { Nodes } from './faults/nodes.ts'
import { dataFile, namesOf } from './input/airport-names.ts'
import { withHeading, type Progress, progressOn, silent } from './output/progress.ts'
import { differences } from './reference.ts'
import { replay, type Replayed } from './replay.ts'
import { openRunways } from './runways.ts'
import {
  counted,
  jsonReport,
  listDifferences,
  type ReplayOutcome,
  report,
  isCorrect,
  type ThreadLoss,
  listUnexplained,
} from './output/report.ts'
import { screenOn } from './output/screen.ts'

const DEFAULT_FLIGHTS = 'flights-20k.json'
const INTERRUPTED = 130

const now = (): number => performance.now()

async function main(args: readonly string[]): Promise<number> {
  if (args[0] === 'cap') return (await import('./cap/cap.ts')).cap(args.slice(1))
  const screen = screenOn(process.stdout)
  if (args[0] === 'cluster') {
    const { walkthrough } = await import('./durable/walkthrough.ts')
    // after Ctrl-C, a node that is still starting would create the temporary folder again
    const ended = walkthrough(args.slice(1), dataFile(DEFAULT_FLIGHTS), screen)
    return await ended.finally(() => setImmediate(() => process.exit()))
  }
  const options = parseCommandLine(args)
  if (options.help) {
    process.stdout.write(usage)
    return 0
  }
  const path = options.input ?? dataFile(DEFAULT_FLIGHTS)
  if (options.journeys) return (await import('./journeys/journeys.ts')).journeys({ ...options, path }, screen)
  if (options.serve) {
    // listen before the import, which takes a moment
    const interrupted = new Promise<void>(done => process.on('SIGINT', done).on('SIGTERM', done).on('SIGHUP', done))
    const { serving } = await import('./serve/serving.ts')
    // the page's loops never end, so exit once the exit code is set and any error is printed
    await serving({ ...options, path }, screen, interrupted).finally(() => setImmediate(() => process.exit()))
    return 0
  }
  const progress = options.json ? silent : withHeading(progressOn(screen, now), screen, heading(options, path))
  const isDurable = options.killNode || options.store !== undefined
  const run = isDurable ? (await import('./durable/replay.ts')).runDurableReplay : runReplay
  const outcome = await run({ ...options, path }, progress).finally(() => progress.end())
  if (outcome.airports.size === 0) return INTERRUPTED // interrupted before there was anything to show
  if (options.json) printJson(outcome)
  else screen.write(report(outcome, await namesOf(outcome.airports.keys()), screen))
  return outcome.differences === undefined ? INTERRUPTED : isCorrect(outcome) ? 0 : 1
}

/** Runs the replay and returns its result, which is partial if the replay was interrupted. */
async function runReplay(options: Options & { path: string }, progress: Progress): Promise<ReplayOutcome> {
  await using nodes = new Nodes(options.nodes, options.threads, options.over)
  const system = await createSystem({ threads: options.threads, ...nodes.self })
  // Flights are left in the air only after a failure, and are then of no use.
  await using _closing = { [Symbol.asyncDispose]: () => system.close({ drain: false }) }
  await nodes.together(system)
  const start = now()
  const pauses: number[] = []
  system.on('moved', ({ ms }) => void pauses.push(ms))
  nodes.listen(what => what.kind === 'moved' && pauses.push(what.ms))
  const changes: Changes = { joined: undefined, left: undefined }
  const locks = await nodes.unlessLost(openRunways(system, nodes.names))
  const plan = {
    ...options,
    spelling: { dates: options.dates, decimal: options.decimal },
    nodes,
    locks,
    airports: nodes.unlessLost(openShardedAirports(system, options, locks)),
    halfWay: halfWayAction(system, nodes, options, changes),
  }
  const { done, stop } = replay(system, plan, standing => progress.update(standing))
  process.once('SIGINT', stop)
  const replaced = replacedThread(system, now)
  const { airports, reference, moved } = await done
  return {
    flights: [...airports.values()].reduce((sum, { landed }) => sum + landed, 0),
    seconds: Math.round(now() - start) / 1_000,
    airports,
    differences: reference && differences(airports, reference),
    moves: plan.moves === 0 ? undefined : { ...moved, pauses, nodes: options.nodes },
    loss: lossOf(replaced(), await done),
    changes: plan.halfWay && { ...(await settled(changes)), moved: pauses.length },
  }
}

/** Opens the airports as a sharded group, unless the options need control over each airport's thread. */
async function openShardedAirports(
  system: System,
  { moves, killThread }: Options,
  locks: Ref<LockServer>,
): Promise<Keyed<typeof airport> | undefined> {
  return moves === 0 && !killThread ? await system.spawn(sharded(airport, { init: locks })) : undefined
}

/** The cluster changes made half-way: the node that joined, and the node that has left or is leaving. */
interface Changes {
  joined: string | undefined
  left: Promise<string> | undefined
}
function halfWayAction(
  system: System,
  nodes: Nodes,
  { join, leave }: Options,
  changes: Changes,
): (() => Promise<void>) | undefined {
  if (!join && !leave) return undefined
  return async () => {
    if (join) changes.joined = await nodes.join(system)
    if (!leave) return
    changes.left = nodes.leave() // the flights continue meanwhile
    changes.left.catch(() => {}) // if the flights fail first, their error is reported
  }
}
async function settled({ joined, left }: Changes): Promise<{ joined: string | undefined; left: string | undefined }> {
  return { joined, left: await left }
}

function lossOf(replaced: Replaced | undefined, { airports, reference, crashed }: Replayed): ThreadLoss | undefined {
  if (replaced === undefined) return undefined
  const reconciled = reference && reconcile(airports, reference, new Set(crashed))
  return { ...replaced, revived: crashed.length, reconciled }
}

function printJson(outcome: ReplayOutcome): void {
  process.stdout.write(jsonReport(outcome))
  if (isCorrect(outcome)) return
  const { differences, loss } = outcome
  if (loss?.reconciled !== undefined) process.stderr.write(`demo: ${listUnexplained(loss.reconciled.unexplained)}\n`)
  else if (differences !== undefined) process.stderr.write(`demo: ${listDifferences(differences)}\n`)
}

function heading({ repeat, threads, nodes }: Options, path: string): string {
  const times = repeat === 1 ? '' : ` ${counted(repeat, 'time')}`
  const each = nodes === 1 ? '' : `${counted(nodes, 'node')}, each with `
  const over = threads === 0 ? `${nodes === 1 ? 'the' : 'its'} main thread` : counted(threads, 'thread')
  return `Replaying ${basename(path)}${times} over ${each}${over}\n`
}

/** Runs the command with these arguments, and sets the exit code. */
export async function runCommand(args: readonly string[]): Promise<void> {
  // The reader of the output may close it early (`| head`). There is then nowhere to report to.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1))
  try {
    process.exitCode = await main(args)
  } catch (error) {
    const isUsers = error instanceof UsageError || (error instanceof TroupeError && error.code === BAD_FILE)
    process.exitCode = isUsers ? 2 : 1
    process.stderr.write(`demo: ${formatError(error)}\n`)
  }
}

/** Formats an error: one line for a mistake of the user or a failure of the machine, and all details for a bug. */
function formatError(error: unknown): string {
  if (!(error instanceof UsageError || error instanceof TroupeError)) return inspect(error)
  const { message, cause } = error
  return cause === undefined ? message : `${message}\n${inspect(cause)}`
}
