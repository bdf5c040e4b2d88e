// What a run can be asked to do, and the messages between its process and its three nodes.

/** The rows that go through a leave and a join, instead of a kill. */
export const RECIPE_TITLES = {
  neighbours: 'keys that tell each other',
  idle: 'keys that stop when idle',
  listed: 'persistent keys from keysOf',
  'broadcast-plain': 'keys that follow a singleton',
  'broadcast-persistent': 'keys that follow a persistent actor',
  'broadcast-replicated': 'keys that follow a replicated actor',
}
export type RecipeName = keyof typeof RECIPE_TITLES
export const isRecipe = (row: RowName): boolean => row in RECIPE_TITLES
export const needsPostgres = (row: RowName): boolean => row === 'listed' || row === 'broadcast-persistent'

export const ROW_TITLES = {
  replicated: 'replicated keys',
  available: 'available keys',
  locks: 'lock names',
  singletons: 'singletons',
  channels: 'pairs of channels',
  ...RECIPE_TITLES,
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
  /** The node that is killed, or leaves. The next one in NODES makes the calls. */
  readonly victim?: string | undefined
  /** The URL of the PostgreSQL server, if the row needs one. */
  readonly postgres?: string | undefined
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
  /** For a recipe: how many keys have answered from each node. */
  readonly keysByNode?: Readonly<Record<string, number>>
}
export interface Usage {
  /** Processor time since the previous request for it. */
  readonly cpuMs: number
  readonly residentBytes: number
}
export type Request = 'open' | 'usage' | 'leave' | Round
