// What a run can be asked to do, and the messages between its process and its three nodes.

export const ROW_TITLES = {
  replicated: 'replicated keys',
  available: 'available keys',
  locks: 'lock names',
  singletons: 'singletons',
  channels: 'pairs of channels',
}
export type RowName = keyof typeof ROW_TITLES

export const NODES = ['a', 'b', 'c']
export const CALL_DEADLINE_MS = 60_000

export interface Settings {
  readonly row: RowName
  /** How many keys, names, singletons or goroutines there are. */
  readonly size: number
  /** How many of them are called after the first round. Default: all. */
  readonly awake?: number | undefined
  /** The option `idle` of `sharded`. */
  readonly idle?: number | undefined
  /** Whether the run ends with a kill and a restart of all nodes. */
  readonly restart?: boolean | undefined
  /** The node that is killed. The next one in NODES makes the calls. */
  readonly victim?: string | undefined
  /** Whether the nodes print their logs, faults and dead letters. */
  readonly verbose?: boolean | undefined
}

/** One call to each of `count` items. */
export interface Round {
  /** Counts from 1. */
  readonly number: number
  readonly count: number
  /** How many calls are in flight at a time. */
  readonly width: number
  /** The running nodes, without the calling one. */
  readonly peers: readonly string[]
  /** The node that was killed just before this round. */
  readonly killed: string | undefined
}
export interface RoundResult {
  /** Calls that failed, had a wrong answer, or had none when the round was given up. */
  readonly failed: number
  readonly firstFailure?: string | undefined
  /** The longest call to the unrelated replicated actor. */
  readonly unrelatedMs: number
}
export interface Usage {
  /** Processor time since the previous request for it. */
  readonly cpuMs: number
  readonly residentBytes: number
}
export type Request = 'open' | 'usage' | Round
