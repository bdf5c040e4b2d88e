// Parses the demo's command line, and reports a mistake in one line.
//
// Invariant: the returned options are complete and in range, so no other code validates them.
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { type DateOrder, dateOrders, type Decimal, decimals } from './input/cells.ts'

export interface Options {
  /** The input file; undefined for the flights that come with the demo. */
  input: string | undefined
  /**
   * The order of day and month in the file's dates, needed if the file is ambiguous. `decimal` likewise sets the
   * decimal mark.
   */
  dates: DateOrder | undefined
  decimal: Decimal | undefined
  /** How many times the file is replayed. */
  repeat: number
  /** The number of worker threads; 0 runs every actor on the main thread. */
  threads: number
  /** The number of processes that the airports are spread over, this one included. */
  nodes: number
  /** `nats` or the address of a NATS server, to connect the processes over NATS; undefined for Unix sockets. */
  over: string | undefined
  /** How many times an airport moves to another thread, or node, while flights are in the air. */
  moves: number
  /** Whether one more node joins half-way through the replay. `leave` is whether a node leaves then. */
  join: boolean
  leave: boolean
  /** Whether the demo crashes a worker thread half-way through the replay. */
  killThread: boolean
  /** Whether the demo kills a process half-way through the replay. The airports are then persistent. */
  killNode: boolean
  /** The URL of the PostgreSQL database for persistent airports; undefined for a temporary SQLite file. */
  store: string | undefined
  /** Whether to replay endlessly and serve the airports over HTTP. */
  serve: boolean
  /** The number of flights a second with which `serve` starts. */
  rate: number
  port: number
  /** The address to listen on; undefined to accept only local connections. */
  host: string | undefined
  /** Whether to compute the earliest arrivals between all airports, instead of a replay. */
  journeys: boolean
  json: boolean
  help: boolean
}

/** Thrown for an invalid command line. The message is one line for the user. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

const MAX_REPEAT = 1_000_000
const MAX_THREADS = 64
const MAX_MOVES = 1_000_000
const MAX_NODES = 16
/** The limits of `--rate` and of the page's slider, in flights a second. */
export const RATES = { min: 10, max: 2_000 }
/** The fewest nodes of which a majority remains when one is lost. `--serve` starts so many by default. */
export const MIN_NODES_TO_LOSE_ONE = 3

export const usage = `Replays real flights between airports that are actors, on all cores, and checks
every figure against a plain single-threaded reduce.

Usage: pnpm demo [options]
       pnpm demo cluster            starts three nodes, moves actors, kills one
       pnpm demo cap [--svg FILE]   cuts a network: consistent, or available

  --journeys     instead of a replay, compute the earliest arrivals between all
                 airports, on one thread and on all, and print both times
  --input FILE   flights as a JSON array of objects, or as CSV with a header,
                 with the columns date, delay, distance, origin, destination
                 (default: 20,000 flights of 2001, from vega-datasets)
  --dates ORDER  what comes first in dates such as 03/04/2001: day-first or
                 month-first (default: what the file's other dates show)
  --decimal MARK the mark before a fraction, as in 1.750: point or comma
                 (default: point, in JSON and if commas separate the columns)
  --repeat N     replay the file N times (default: 1)
  --threads N    spread the airports over N threads; 0 puts them all on the main
                 thread (default: one for each core, here ${availableParallelism()})
  --nodes N      spread the airports over N processes, including this one
                 (default: 1; with --serve, 3). --threads is then for each
                 process; by default they share the cores, at least one each
  --over nats    connect the processes over the NATS server at NATS_URL, or at
                 nats://127.0.0.1:4222. Or give an address in place of nats
  --moves N      move random airports N times to other threads and nodes during
                 the replay (default: 0)
  --join         half-way, one more process joins and takes over some airports
  --leave        half-way, one process leaves, and its airports move elsewhere
  --kill-thread  end a thread half-way. Its airports come back as they were, and
                 the flights that are lost are counted
  --kill-node    kill a process half-way. The airports are persistent, and no
                 flight is lost. Needs --nodes 3 or more
  --store URL    keep the airports in the PostgreSQL database at this URL
                 (default for --kill-node and --serve: a temporary SQLite file)
  --serve        replay without end, and show the cluster on a page, with
                 buttons that break it
  --rate N       the flights a second with which that page starts (default: 50)
  --port N       the port of that page (default: 3000)
  --host NAME    the address of that page (default: 127.0.0.1). 0.0.0.0 lets
                 other machines in
  --json         print one JSON object and nothing else
  --help         print this

Exit code: 0 all figures verified, 1 some differ or the replay failed,
2 bad option or input file, 130 interrupted.
`

const NATS_ADDRESS = 'nats, or the address of a server, such as nats://host:4222'
const POSTGRES_URL = 'the URL of a PostgreSQL database, such as postgres://user@host/name'

const options = {
  input: { type: 'string' },
  dates: { type: 'string' },
  decimal: { type: 'string' },
  repeat: { type: 'string' },
  threads: { type: 'string' },
  nodes: { type: 'string' },
  over: { type: 'string' },
  moves: { type: 'string' },
  join: { type: 'boolean' },
  leave: { type: 'boolean' },
  'kill-thread': { type: 'boolean' },
  'kill-node': { type: 'boolean' },
  store: { type: 'string' },
  serve: { type: 'boolean' },
  rate: { type: 'string' },
  port: { type: 'string' },
  host: { type: 'string' },
  journeys: { type: 'boolean' },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const

/** The options that take no value, with their fields. */
const FLAGS = {
  journeys: 'journeys',
  json: 'json',
  help: 'help',
  serve: 'serve',
  join: 'join',
  leave: 'leave',
  'kill-thread': 'killThread',
  'kill-node': 'killNode',
} as const

/** The values of options that are not given. */
const defaults: Omit<Options, 'threads' | 'nodes'> & Record<'threads' | 'nodes', number | undefined> = {
  input: undefined,
  dates: undefined,
  decimal: undefined,
  repeat: 1,
  threads: undefined,
  nodes: undefined,
  over: undefined,
  moves: 0,
  join: false,
  leave: false,
  killThread: false,
  killNode: false,
  store: undefined,
  serve: false,
  rate: 50,
  port: 3000,
  host: undefined,
  journeys: false,
  json: false,
  help: false,
}

export function parseCommandLine(args: readonly string[]): Options {
  // Package managers pass the -- that ends their own options on to the script.
  const given = parseOptions(args[0] === '--' ? args.slice(1) : [...args])
  const nodes = given.nodes ?? (given.serve ? MIN_NODES_TO_LOSE_ONE : 1)
  const complete = { ...given, nodes, threads: given.threads ?? defaultThreads(nodes) }
  checkCombinations(complete)
  return complete
}

function parseOptions(args: string[]): typeof defaults {
  // Parse non-strictly: strict mode has multi-line error messages, and takes the -1 of `--repeat -1` for an option.
  const { tokens } = parseArgs({ args, options, strict: false, tokens: true })
  const parsed = { ...defaults }
  for (const token of tokens) {
    if (token.kind === 'option-terminator') continue
    if (token.kind === 'positional') throw unexpectedArgument(token.value)
    const { name, rawName, value } = token
    if (Object.hasOwn(FLAGS, name)) {
      if (value !== undefined) throw new UsageError(`${rawName} takes no value`)
      parsed[FLAGS[name as keyof typeof FLAGS]] = true
      continue
    }
    switch (name) {
      case 'input':
        parsed.input = text(rawName, value, 'a file')
        break
      case 'dates':
        parsed.dates = oneOf(rawName, value, dateOrders)
        break
      case 'decimal':
        parsed.decimal = oneOf(rawName, value, decimals)
        break
      case 'repeat':
        parsed.repeat = parseInteger(rawName, value, 1, MAX_REPEAT)
        break
      case 'threads':
        parsed.threads = parseInteger(rawName, value, 0, MAX_THREADS)
        break
      case 'nodes':
        parsed.nodes = parseInteger(rawName, value, 1, MAX_NODES)
        break
      case 'over':
        parsed.over = matching(rawName, value, /^(nats$|(nats|tls):\/\/.)/, NATS_ADDRESS)
        break
      case 'moves':
        parsed.moves = parseInteger(rawName, value, 0, MAX_MOVES)
        break
      case 'store':
        parsed.store = matching(rawName, value, /^postgres(ql)?:\/\//, POSTGRES_URL)
        break
      case 'rate':
        parsed.rate = parseInteger(rawName, value, RATES.min, RATES.max)
        break
      case 'port':
        parsed.port = parseInteger(rawName, value, 0, 65_535)
        break
      case 'host':
        parsed.host = text(rawName, value, 'a name or an address')
        break
      default:
        throw new UsageError(`unknown option ${rawName}; --help lists them`)
    }
  }
  return parsed
}

function unexpectedArgument(word: string): UsageError {
  const hint = Object.hasOwn(options, word) ? `did you mean --${word}?` : 'name a file with --input FILE'
  return new UsageError(`unexpected argument '${word}'; ${hint}`)
}

/** Returns the default number of threads per node: the cores divided among the nodes, and at least one. */
function defaultThreads(nodes: number): number {
  return Math.min(Math.max(1, Math.floor(availableParallelism() / nodes)), MAX_THREADS)
}

/** Throws UsageError for options that are valid alone but cannot be combined. */
function checkCombinations({
  moves,
  threads,
  nodes,
  over,
  killThread,
  killNode,
  store,
  join,
  leave,
  serve,
  json,
  repeat,
  journeys,
}: Options): void {
  const isClustered = nodes > 1 || over !== undefined || store !== undefined || killNode || join || leave
  if (journeys && (isClustered || serve || moves > 0 || killThread || repeat > 1))
    throw new UsageError('--journeys replays nothing; combine it only with --input, --threads and --json')
  if (journeys && threads === 0) throw new UsageError('--journeys compares threads: --threads 1 or more')
  if (serve && (moves > 0 || killThread || killNode || join || leave || json || repeat > 1))
    throw new UsageError(
      '--serve replays without end; combine it only with --input, --threads, --nodes, --over, --store, --rate, --port and --host',
    )
  if ((killNode || store !== undefined) && (moves > 0 || killThread || join || leave))
    throw new UsageError('--kill-node and --store cannot be combined with --moves, --kill-thread, --join or --leave')
  if (killNode && nodes < MIN_NODES_TO_LOSE_ONE)
    throw new UsageError(`--kill-node needs --nodes ${MIN_NODES_TO_LOSE_ONE} or more, so that a majority remains`)
  if (over !== undefined && nodes === 1) throw new UsageError('--over needs a cluster: --nodes 2 or more')
  if ((join || leave) && nodes === 1) throw new UsageError('--join and --leave need a cluster: --nodes 2 or more')
  if ((join || leave) && moves > 0)
    throw new UsageError('--join and --leave cannot be combined with --moves: the cluster itself moves the airports')
  if (moves > 0 && threads === 0 && nodes === 1)
    throw new UsageError('--moves needs somewhere to move to: --threads 1 or more, or --nodes 2 or more')
  if (killThread && threads === 0)
    throw new UsageError('--kill-thread needs a thread that can end: --threads 1 or more')
  if (killThread && moves > 0)
    throw new UsageError('--kill-thread cannot be combined with --moves: the airports of the thread must stay there')
  if (killThread && nodes > 1)
    throw new UsageError('--kill-thread cannot be combined with --nodes: it counts the losses of one process')
}

function text(option: string, value: string | undefined, what: string): string {
  if (value === undefined || value === '') throw new UsageError(`${option} needs ${what}`)
  return value
}

/** The message leaves the value out, as an address may hold a password. */
function matching(option: string, value: string | undefined, pattern: RegExp, what: string): string {
  if (value === undefined || !pattern.test(value)) throw new UsageError(`${option} needs ${what}`)
  return value
}

function oneOf<T extends string>(option: string, value: string | undefined, choices: readonly T[]): T {
  const parsed = text(option, value, choices.join(' or '))
  const choice = choices.find(each => each === parsed)
  if (choice !== undefined) return choice
  throw new UsageError(`${option} must be ${choices.join(' or ')}, not '${parsed}'`)
}

function parseInteger(option: string, value: string | undefined, min: number, max: number): number {
  const range = `a whole number from ${min} to ${max}`
  const digits = text(option, value, range)
  const number = /^\d+$/.test(digits) ? Number(digits) : NaN
  if (number >= min && number <= max) return number
  throw new UsageError(`${option} must be ${range}, not '${digits}'`)
}
