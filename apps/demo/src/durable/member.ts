// What every node of the persistent cluster does, in the first process and in its children: it starts a system on the
// shared store.
//
// Invariant: a node prints no event that the demo causes on purpose. The page or the report tells about those.
import { join } from 'node:path'
import { type AutoNodeOptions, createSystem, type NodeOptions, type System } from '@troupe/actors'
import { postgres, sqlite } from '@troupe/actors/persistent'
import type { ReplicatedOptions } from '@troupe/paxos'
// a node runs only the behaviors that its program has imported
import '@troupe/paxos'
import './airport.ts'
import './departure-boards.ts'

export interface MemberTask {
  readonly node: NodeOptions | AutoNodeOptions
  readonly threads: number
  /** The temporary folder with the sockets, and the SQLite file that all nodes share. */
  readonly folder: string
  /** Whether the page is served, whose button hangs threads. */
  readonly serve: boolean
}

/** The variable by which children get the URL of `--store`. */
export const STORE_VARIABLE = 'TROUPE_DEMO_STORE'
/** After this time the watchdog ends a thread that hangs. The default of 10 s is long for somebody who watches. */
const END_BLOCKED_AFTER_MS = 3_000
/** Twice the default: all nodes and a browser share one machine, where a leader may wait for a processor. */
const ELECTION_TIMEOUT_MS = 2_000
const EXPECTED_EVENTS = [
  'nodeChanged',
  'minority',
  'majority',
  'expelled',
  'threadBlocked',
  'threadLost',
  'deadLetter',
] as const

/** Starts a node. `storeUrl` names a PostgreSQL database; without it, the store is a SQLite file. */
export async function startMember({ node, threads, folder, serve }: MemberTask, storeUrl?: string): Promise<System> {
  const store = storeUrl === undefined ? sqlite(join(folder, 'airports.sqlite')) : postgres(storeUrl)
  const system = await createSystem({ node, threads, store, ...(serve && { endBlockedAfter: END_BLOCKED_AFTER_MS }) })
  for (const event of EXPECTED_EVENTS) system.on(event, () => {})
  system.on('log', ({ level, text }) => level === 'error' && console.error(`${node.name}: ${text}`))
  return system
}

/** Returns the options for a replica in memory on each of these nodes. */
export function replicasOn(nodes: readonly string[]): ReplicatedOptions {
  return { durable: false, replicas: nodes.length, nodes, electionTimeout: ELECTION_TIMEOUT_MS }
}
