// What `createSystem` is told, checked, with defaults for what is left out.
//
// Invariant: whatever passes can be done on this machine, as far as that can be known before anything has begun.
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { checkParts } from '../core/behaviors/definition.ts'
import { type BalanceOptions, balanceSettings } from '../core/balance/rounds.ts'
import { InvalidCall, inWords } from '../core/errors.ts'
import { defaultLimits, type Limits } from '../core/platform.ts'
import { socketsOf } from '../runtime/net/socket-path.ts'
import type { ResourceLimits } from '../runtime/threads/workers.ts'
import type { WatchLimits } from '../runtime/watchdog/watch.ts'
import { type NodeOptions, nodeSettings, type NodeWishes } from './node-options.ts'
import { checkedTracing, type Tracing } from './tracing.ts'

// ── limits ───────────────────────────────────────────────────────────────────────────────────────────────────
// What a system may be told about the limits of its actors: how long turns and asks take, how much waits, how large a
// state is.
//
// Invariant: after the check each limit is a number above 0; none is left out.
export interface LimitOptions {
  /** How long an ask waits for its reply, in ms. @default 5,000 */
  askDeadline?: number
  /** How long one turn of an actor may take, in ms. A longer turn is a fault. @default 30,000 */
  turnLimit?: number
  /**
   * The limits of mailboxes whose behavior sets none: `capacity` in messages, `bytes` as estimated.
   * @default 65,536 messages, 16 MiB
   */
  mailbox?: { capacity?: number; bytes?: number }
  /** The largest packed state of an actor that moves or has a checkpoint, in bytes. @default 256 MiB */
  snapshot?: number
  /**
   * How many bytes each host thread may use for what its successor needs if the thread is lost: the spawns and
   * checkpoints of its actors (docs/moving.md). This is reserved address space; memory is taken as it is used.
   * @default 1 GiB
   */
  vault?: number
}

export const limitOptions = [
  'askDeadline',
  'turnLimit',
  'mailbox',
  'snapshot',
  'vault',
] satisfies (keyof LimitOptions)[]

/** Throws InvalidCall. `call`: what was called, for the error. */
export function checkLimits(call: string, { mailbox = {}, ...options }: LimitOptions): Limits {
  checkParts(`${call}: mailbox`, mailbox, ['capacity', 'bytes'])
  const given = { ...options, ...mailbox }
  const limit = (name: keyof Limits): number => aboveZero(call, name, given[name], defaultLimits[name])
  return {
    askDeadline: limit('askDeadline'),
    turnLimit: limit('turnLimit'),
    capacity: limit('capacity'),
    bytes: limit('bytes'),
    snapshot: limit('snapshot'),
    vault: limit('vault'),
  }
}

export function aboveZero(call: string, name: string, value: unknown, usual: number): number {
  if (value === undefined) return usual
  if (typeof value === 'number' && value > 0) return value
  throw new InvalidCall(`${call}: ${name} is ${inWords(value)}; it must be a number above 0`)
}

// ── threads ──────────────────────────────────────────────────────────────────────────────────────────────────
// What a system may be told about its host threads' end: when one counts as blocked, when it is ended, whether it is
// replaced.
//
// Invariant: 0 and Infinity both mean never; after the check there is Infinity alone.
export interface ThreadOptions {
  /** Whether a new thread takes the place, and the number, of a host thread that is lost. @default `true` */
  replaceThreads?: boolean
  /**
   * After how many ms without a pause a thread counts as blocked, which is the event `threadBlocked`. 0 or Infinity:
   * never.
   * @default 2,000
   */
  blockedAfter?: number
  /**
   * After how many ms a blocked host thread is ended, and is lost. Long computations belong in `run`, as they cannot be
   * told from an endless loop. 0 or Infinity: never.
   * @default 10,000
   */
  endBlockedAfter?: number
}

/** The same, complete. */
export type ThreadRules = Readonly<Required<ThreadOptions>>

export const threadOptions = ['replaceThreads', 'blockedAfter', 'endBlockedAfter'] satisfies (keyof ThreadOptions)[]

/** Throws InvalidCall. `call`: what was called, for the error. */
export function checkThreadOptions(call: string, options: ThreadOptions): ThreadRules {
  return {
    replaceThreads: flag(call, 'replaceThreads', options.replaceThreads, true),
    blockedAfter: after(call, 'blockedAfter', options.blockedAfter, 2_000),
    endBlockedAfter: after(call, 'endBlockedAfter', options.endBlockedAfter, 10_000),
  }
}

function after(call: string, name: string, value: unknown, usual: number): number {
  if (value === undefined) return usual
  if (typeof value === 'number' && value >= 0) return value === 0 ? Infinity : value
  throw new InvalidCall(`${call}: ${name} is ${inWords(value)}; it must be a number of ms, or 0 for never`)
}

function flag(call: string, name: string, value: unknown, usual: boolean): boolean {
  if (value === undefined) return usual
  if (typeof value === 'boolean') return value
  throw new InvalidCall(`${call}: ${name} is ${inWords(value)}; it must be true or false`)
}

// ── all of them ──────────────────────────────────────────────────────────────────────────────────────────────

/** The options of `createSystem`. All can be left out. */
export interface SystemOptions extends ThreadOptions, LimitOptions {
  /**
   * How many threads host actors, beside the calling thread; 0 to 1,023. With 0, all actors run on the calling thread.
   * @default one less than the machine has cores, but at least 1; with `balance: 'on'`, one for each core
   */
  threads?: number
  /**
   * Whether actors move by themselves: from busy threads to idle ones, and to the actors that they exchange many
   * messages with (docs/moving.md). Actors without hooks move within milliseconds. Others move after seconds, and their
   * `stopping` and `started` run. An actor moves only if its state can travel.
   * @default `'off'`
   */
  balance?: 'off' | 'on' | BalanceOptions
  /**
   * Follows messages through threads and nodes with OpenTelemetry: `tracing` of `@troupe/actors/metrics`
   * (docs/metrics.md).
   * @default messages are not followed
   */
  tracing?: Tracing
  /** Makes this process a node of a cluster (docs/nodes.md). @default no cluster */
  node?: NodeOptions
  /**
   * The folder in which this node keeps the data of its replicated actors, and the addresses of the other nodes, so
   * that it finds both after a restart (docs/replicated.md). Needs `node`.
   * @default nothing is kept on disk
   */
  dataDir?: string
  /**
   * Memory limits for each host thread, as `new Worker` of Node.js takes them. Buffers do not count.
   * @default those of Node.js
   */
  resourceLimits?: ResourceLimits
  /**
   * Whether blocked threads are ended even while a debugger is attached, which may be what holds them.
   * @default `false`
   */
  endWhileInspected?: boolean
}

export interface Checked {
  node: NodeWishes | undefined
  dataDir: string | undefined
  threads: number
  limits: Limits
  balance: ReturnType<typeof balanceSettings>
  tracing: Tracing | undefined
  resourceLimits: ResourceLimits | undefined
  rules: ThreadRules & WatchLimits
}

const OPTIONS = [
  'threads',
  ...limitOptions,
  'balance',
  'tracing',
  'node',
  'dataDir',
  'resourceLimits',
  'endWhileInspected',
  ...threadOptions,
] satisfies (keyof SystemOptions)[]

/** Throws InvalidCall. */
export function checked(options: SystemOptions): Checked {
  checkParts('createSystem', options, OPTIONS)
  const balance = balanceSettings('createSystem', options.balance)
  const { threads = defaultThreads(balance?.eager === true), resourceLimits } = options
  if (!Number.isInteger(threads) || threads < 0 || threads > 1_023) {
    throw new InvalidCall(`createSystem: threads is ${inWords(threads)}; it must be a whole number from 0 to 1023`)
  }
  const limits = checkLimits('createSystem', options)
  const rules = checkThreadOptions('createSystem', options)
  const endWhileInspected = flag('createSystem', 'endWhileInspected', options.endWhileInspected, false)
  const node = options.node && nodeSettings(options.node, Date.now(), socketsOf)
  return {
    node,
    dataDir: checkedDir(options),
    threads,
    limits,
    balance,
    tracing: checkedTracing('createSystem', options.tracing),
    resourceLimits,
    rules: { ...rules, endWhileInspected },
  }
}

/**
 * The calling thread keeps a core for itself, because actors that talk would lose by one more thread. Eager balancing
 * keeps those together, so there each core gets a host thread.
 */
function defaultThreads(isEager: boolean): number {
  return isEager ? availableParallelism() : Math.max(1, availableParallelism() - 1)
}

function checkedDir({ dataDir, node }: SystemOptions): string | undefined {
  if (dataDir === undefined) return undefined
  if (typeof dataDir !== 'string' || dataDir === '')
    throw new InvalidCall(`createSystem: dataDir is ${inWords(dataDir)}; it must be the path of a folder`)
  if (node === undefined) throw new InvalidCall(`createSystem: dataDir needs a node: add node: { name: … }`)
  return resolve(dataDir)
}
