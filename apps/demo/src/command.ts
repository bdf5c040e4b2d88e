// The demo's command: replays the flights, prints what came of it, and says by its exit code whether it was right.
//
// Invariants:
// - With --json standard output holds one JSON object and nothing else; what has to be said besides goes to stderr.
// - The process ends by itself once everything is closed, and Ctrl-C takes the same way out: it stops the reading, and
//   what has been read lands. Only a second Ctrl-C, for whoever cannot wait, cuts it short.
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
import { headed, type Progress, progressOn, silent } from './output/progress.ts'
import { differences } from './reference.ts'
import { replay, type Replayed } from './replay.ts'
import { openRunways } from './runways.ts'
import {
  counted,
  jsonReport,
  listed,
  type Outcome,
  report,
  right,
  type ThreadLoss,
  unexplainedListed,
} from './output/report.ts'
import { screenOn } from './output/screen.ts'

const DEFAULT_FLIGHTS = 'flights-20k.json'
const INTERRUPTED = 130

const now = (): number => performance.now()

async function main(given: readonly string[]): Promise<number> {
  const args = given[0] === '--' ? given.slice(1) : given
  if (args[0] === 'cap') return (await import('./cap/cap.ts')).cap(args.slice(1))
  const options = parseCommandLine(args)
  if (options.help) {
    process.stdout.write(usage)
    return 0
  }
  const path = options.input ?? dataFile(DEFAULT_FLIGHTS)
  const screen = screenOn(process.stdout)
  if (options.serve) {
    const { serving } = await import('./serve/serving.ts')
    await serving({ ...options, path }, url => screen.write(`The airports are at ${url}\nCtrl-C ends it.\n`))
    return 0
  }
  const progress = options.json ? silent : headed(progressOn(screen, now), screen, heading(options, path))
  const outcome = await flown({ ...options, path }, progress).finally(() => progress.end())
  if (outcome.airports.size === 0) return INTERRUPTED // before there was anything to show
  if (options.json) tellPrograms(outcome)
  else screen.write(report(outcome, await namesOf(outcome.airports.keys()), screen))
  return outcome.differences === undefined ? INTERRUPTED : right(outcome) ? 0 : 1
}

/** What the replay has come to, or what it had come to when it was interrupted. */
async function flown(options: Options & { path: string }, progress: Progress): Promise<Outcome> {
  await using nodes = new Nodes(options.nodes, options.threads, false, options.over)
  await using system = await createSystem({ threads: options.threads, ...nodes.self })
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
    airports: nodes.unlessLost(byKey(system, options, locks)),
    halfWay: turnOf(system, nodes, options, changes),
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

/** Airports are those of a sharded group, but where it matters on which thread each is. */
async function byKey(
  system: System,
  { moves, killThread }: Options,
  locks: Ref<LockServer>,
): Promise<Keyed<typeof airport> | undefined> {
  return moves === 0 && !killThread ? await system.spawn(sharded(airport, { init: locks })) : undefined
}

/** What becomes of the cluster half-way: who has joined, and who has left by now, or will have. */
interface Changes {
  joined: string | undefined
  left: Promise<string> | undefined
}
function turnOf(
  system: System,
  nodes: Nodes,
  { join, leave }: Options,
  changes: Changes,
): (() => Promise<void>) | undefined {
  if (!join && !leave) return undefined
  return async () => {
    if (join) changes.joined = await nodes.join(system)
    if (!leave) return
    changes.left = nodes.leave() // flights go on meanwhile
    changes.left.catch(() => {}) // if the flights fail first, that is what is reported
  }
}
async function settled({ joined, left }: Changes): Promise<{ joined: string | undefined; left: string | undefined }> {
  return { joined, left: await left }
}

function lossOf(heard: Replaced | undefined, { airports, reference, crashed }: Replayed): ThreadLoss | undefined {
  if (heard === undefined) return undefined
  const reconciled = reference && reconcile(airports, reference, new Set(crashed))
  return { ...heard, revived: crashed.length, reconciled }
}

function tellPrograms(outcome: Outcome): void {
  process.stdout.write(jsonReport(outcome))
  if (right(outcome)) return
  const { differences, loss } = outcome
  if (loss?.reconciled !== undefined) process.stderr.write(`demo: ${unexplainedListed(loss.reconciled.unexplained)}\n`)
  else if (differences !== undefined) process.stderr.write(`demo: ${listed(differences)}\n`)
}

function heading({ repeat, threads, nodes }: Options, path: string): string {
  const times = repeat === 1 ? '' : ` ${counted(repeat, 'time')}`
  const each = nodes === 1 ? '' : `${counted(nodes, 'node')}, each with `
  const over = threads === 0 ? `${nodes === 1 ? 'the' : 'its'} main thread` : counted(threads, 'thread')
  return `Replaying ${basename(path)}${times} over ${each}${over}\n`
}

/** Runs the command with these arguments, and sets the exit code. */
export async function runCommand(args: readonly string[]): Promise<void> {
  // Whoever reads our output may stop before its end (`| head`): then nobody is left to tell.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1))
  try {
    process.exitCode = await main(args)
  } catch (error) {
    const isUsers = error instanceof UsageError || (error instanceof TroupeError && error.code === BAD_FILE)
    process.exitCode = isUsers ? 2 : 1
    process.stderr.write(`demo: ${told(error)}\n`)
  }
}

/** One line for what users and machines do wrong; where we did, all that helps to find it. */
function told(error: unknown): string {
  if (!(error instanceof UsageError || error instanceof TroupeError)) return inspect(error)
  const { message, cause } = error
  return cause === undefined ? message : `${message}\n${inspect(cause)}`
}
