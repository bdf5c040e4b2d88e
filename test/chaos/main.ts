// `pnpm chaos SUBJECT --seconds N --seed S [--only FAULTS] [--clients N] [--history FILE] [--json]`: a system on real
// threads, or several in real processes, under load, to which everything happens that may; afterwards it is checked
// that what must hold has held. Exit code 1: it has not. 2: the command line makes no sense.
import { parseArgs } from 'node:util'
import { buildOnce } from '../harness/build-once.ts'
import { all } from './all.ts'
import { outagesOfCopies } from './available.ts'
import { CLUSTER_FAULTS } from './cluster/faults.ts'
import { enterNetwork } from './cluster/network.ts'
import { cluster } from './cluster/run.ts'
import { leaders } from './leaders.ts'
import { lock } from './lock.ts'
import { type HostingName, hostings } from './lock-hosting.ts'
import { moving } from './moving.ts'
import { leaving, nodes } from './nodes.ts'
import { overload, OVERLOAD_PARTS } from './overload/run.ts'
import { paxos, volatile } from './paxos.ts'
import { faultsOn, FAULTS } from './persistent/faults.ts'
import { persistent } from './persistent/run.ts'
import { type Protection, PROTECTIONS, STORES, type StoreName } from './persistent/store.ts'
import { KINDS } from './plan.ts'
import { rolling } from './rolling.ts'
import { time } from './time/run.ts'

/** `signal`: it is to end early. */
export interface Options {
  readonly seconds: number
  readonly seed: number
  readonly signal: AbortSignal
  /** Of `all`, `persistent` and `cluster`: which faults. Of `overload`: which cells. */
  readonly only: readonly string[]
  /**
   * Of `all`, `lock`, `paxos` and `available`: how many, and where to write what they have seen. Of `rolling`: how many
   * nodes.
   */
  readonly clients: number | undefined
  readonly history: string | undefined
  /** Of `lock`: how its server is hosted. */
  readonly host: HostingName
  /** Of `persistent`: the store, and the protection that the run takes out of it. */
  readonly store: StoreName
  readonly without: Protection | undefined
}
const subjects: Readonly<Record<string, (options: Options) => Promise<Outcome>>> = {
  moving,
  nodes,
  leaving,
  paxos,
  volatile,
  leaders,
  overload,
  lock,
  all,
  available: outagesOfCopies,
  rolling,
  persistent,
  time,
  cluster,
}

/** What was counted, what else there is to say, and each thing that must not be. */
export interface Outcome {
  readonly counts: Readonly<Record<string, number | Readonly<Record<string, number>>>>
  readonly notes?: readonly string[]
  readonly violations: readonly string[]
}

const listed = (faults: Readonly<Record<string, { readonly does: string }>>): string =>
  Object.entries(faults)
    .map(([name, { does }]) => `  ${name.padEnd(14)} ${does}`)
    .join('\n')

const USAGE = `pnpm chaos SUBJECT [--seconds N] [--seed S] [--json]

subjects: ${Object.keys(subjects).join(', ')}

  --seconds N    how long it runs (60)
  --seed S       decides what happens when (a random one, which is printed)
  --only FAULTS  for all, persistent and cluster: only these faults, separated by commas;
                 for overload: only these parts
  --clients N    for lock, paxos, leaders, all and persistent: how many clients at a time (100, 10, 4, 12, 12);
                 for rolling: how many nodes (8 a core, at most 30); each restarts once, however long that takes
  --history FILE for lock, paxos, all and available: write all operations to this file, one a line, for other checkers
  --host HOW     for lock: whether its server is one actor or replicated on three processes (${Object.keys(hostings).join(', ')}; plain)
  --store STORE  for persistent: ${STORES.join(', ')} (postgres)
  --without WHAT for persistent: take a protection out of the store, so that the run must fail (${PROTECTIONS.join(', ')})
  --json         print one object on standard output: { subject, seed, seconds, counts, notes, violations }

faults of all:
${listed(KINDS)}

faults of persistent, each of which happens at least once, however long that takes:
${listed(FAULTS)}

faults of cluster, likewise; it needs Linux, as each node has a network namespace:
${listed(CLUSTER_FAULTS)}

parts of overload; each but replicas takes 45 s by ref and by door, or is narrowed as in lock/door:
  ${OVERLOAD_PARTS.filter(part => !part.includes('/')).join(', ')}

Ctrl-C ends the run early, and prints what was found. A second Ctrl-C ends it at once.`

interface Command extends Omit<Options, 'signal'> {
  readonly subject: string
  readonly json: boolean
}

function readCommand(): Command | string {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      seconds: { type: 'string' },
      seed: { type: 'string' },
      clients: { type: 'string' },
      history: { type: 'string' },
      only: { type: 'string' },
      host: { type: 'string', default: 'plain' },
      store: { type: 'string', default: 'postgres' },
      without: { type: 'string' },
      json: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  })
  if (values.help === true) return USAGE
  const [subject = 'none'] = positionals
  const seconds = Number(values.seconds ?? 60)
  const seed = Number(values.seed ?? Math.floor(Math.random() * 2 ** 31))
  const clients = values.clients === undefined ? undefined : Number(values.clients)
  if (!Object.hasOwn(subjects, subject)) throw new Error(`there is no subject '${subject}'`)
  if (!(seconds > 0)) throw new Error(`--seconds ${values.seconds}: a number above 0`)
  if (!Number.isInteger(seed)) throw new Error(`--seed ${values.seed}: a whole number`)
  if (clients !== undefined && !(Number.isInteger(clients) && clients > 0 && clients <= 10_000))
    throw new Error(`--clients ${values.clients}: a whole number from 1 to 10,000`)
  const host = values.host as HostingName
  if (!Object.hasOwn(hostings, host)) throw new Error(`--host ${host}: one of ${Object.keys(hostings).join(', ')}`)
  const [store, without] = [values.store as StoreName, values.without as Protection | undefined]
  if (!STORES.includes(store)) throw new Error(`--store ${store}: one of ${STORES.join(', ')}`)
  if (without !== undefined && !PROTECTIONS.includes(without))
    throw new Error(`--without ${without}: one of ${PROTECTIONS.join(', ')}`)
  if (without === 'repeats' && store === 'sqlite') throw new Error('--without repeats: SQLite loses no answers')
  const choices = { persistent: faultsOn(store), cluster: Object.keys(CLUSTER_FAULTS), overload: OVERLOAD_PARTS }
  const faults: readonly string[] = choices[subject as keyof typeof choices] ?? Object.keys(KINDS)
  const only = values.only?.split(',') ?? faults
  for (const fault of only) if (!faults.includes(fault)) throw new Error(`--only ${values.only}: there is no fault '${fault}'`) // prettier-ignore
  const { history, json = false } = values
  return { subject, seconds, seed, clients, only, host, store, without, history, json }
}

async function main(): Promise<void> {
  let command: Command | string
  try {
    command = readCommand()
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n\n${USAGE}\n`)
    process.exitCode = 2
    return
  }
  if (typeof command === 'string') return void process.stdout.write(`${command}\n`)
  const { subject, json, ...options } = command
  const { seconds, seed } = options
  if (subject === 'cluster') enterNetwork()
  const signal = interrupted(json)
  await buildOnce() // for the processes that it starts
  if (!json) process.stdout.write(`chaos ${subject}: ${seconds} s, seed ${seed}\n`)
  const { counts, notes = [], violations } = await subjects[subject]!({ ...options, signal })
  if (json) process.stdout.write(`${JSON.stringify({ subject, seed, seconds, counts, notes, violations })}\n`)
  else process.stdout.write(inLines(counts, notes, violations))
  if (violations.length > 0) process.exitCode = 1
}

/** Aborted by Ctrl-C. */
function interrupted(silent: boolean): AbortSignal {
  const early = new AbortController()
  process.once('SIGINT', () => {
    early.abort()
    if (!silent) process.stdout.write('\n  it comes to rest; once more ends it at once\n')
  })
  return early.signal
}

function inLines(counts: Outcome['counts'], notes: readonly string[], violations: readonly string[]): string {
  const lines = Object.entries(counts).map(([name, count]) => {
    const parts = typeof count === 'number' ? [] : Object.entries(count).map(([part, n]) => `${part} ${n}`)
    return `  ${name.padEnd(22)} ${typeof count === 'number' ? count.toLocaleString('en') : parts.join(', ') || 'none'}`
  })
  const verdict = violations.length === 0 ? 'nothing that must hold was broken' : `${violations.length} violations:`
  return [
    ...lines,
    ...notes.map(note => `  ${note}`),
    verdict,
    ...violations.slice(0, 50).map(line => `  ${line}`),
    '',
  ].join('\n')
}

await main()
