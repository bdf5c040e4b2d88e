// What happens to the nodes of `pnpm chaos cluster`. Each fault begins with three healthy nodes.
//
// Invariant: only in `replace` does a node start while all members lack the database. That is the one case in which
// reads may be old (docs/cluster/nodes.md), so those members get no more reads.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Database } from './database.ts'
import type { Fleet, FleetNode } from './fleet.ts'
import { DATABASE_HOST } from './network.ts'

export interface Scene {
  readonly fleet: Fleet
  readonly database: Database
  /** A node chosen by chance, and the others. */
  readonly one: FleetNode
  readonly rest: readonly FleetNode[]
}
export interface Fault {
  readonly does: string
  /** No call may fail, and no step may be repeated. */
  readonly isOrderly?: true
  /** How many of the three nodes must be left once the fault has healed. The others must end by themselves. */
  readonly survivors: number
  /** When this has resolved, the cluster must soon take writes. Cuts and freezes last until it does. */
  begin(scene: Scene): unknown
}

const OUTAGE_MS = 10_000

function split(...sides: readonly (readonly FleetNode[])[]): void {
  for (const side of sides) {
    const others = sides.flatMap(other => (other === side ? [] : other.map(({ port }) => port.host)))
    for (const { port } of side) port.drop(others)
  }
}
function powerOff(nodes: readonly FleetNode[]): Promise<unknown> {
  for (const { port } of nodes) port.unplug()
  return Promise.all(nodes.map(({ process }) => process.kill()))
}
const freeze = (nodes: readonly FleetNode[]): void => nodes.forEach(({ process }) => process.signal('SIGSTOP'))

export const CLUSTER_FAULTS: Readonly<Record<string, Fault>> = {
  scale: {
    does: 'grows to five nodes, and shrinks to the youngest by SIGTERM',
    isOrderly: true,
    survivors: 0,
    async begin({ fleet }) {
      await fleet.growTo(5)
      await Promise.all(fleet.nodes.slice(0, 2).map(node => fleet.stop(node)))
      for (const node of fleet.nodes.slice(0, -1)) await fleet.stop(node)
    },
  },
  deploy: {
    does: 'replaces each node by one with a new address',
    isOrderly: true,
    survivors: 0,
    async begin({ fleet }) {
      for (const node of fleet.nodes) {
        await fleet.add()
        await fleet.stop(node)
      }
    },
  },
  kill: { does: 'SIGKILL for one node', survivors: 2, begin: ({ one }) => one.process.kill() },
  'lose-most': { does: 'two machines lose power', survivors: 1, begin: ({ rest }) => powerOff(rest) },
  'lose-all': {
    does: 'all machines lose power, and new ones start',
    survivors: 0,
    begin: ({ fleet }) => powerOff(fleet.nodes).then(() => fleet.growTo(2)),
  },
  freeze: { does: 'SIGSTOP for one node', survivors: 2, begin: ({ one }) => freeze([one]) },
  'freeze-most': { does: 'SIGSTOP for two nodes', survivors: 1, begin: ({ rest }) => freeze(rest) },
  split: { does: 'one node reaches only the database', survivors: 2, begin: ({ one, rest }) => split([one], rest) },
  'split-all': {
    does: 'all nodes reach only the database',
    survivors: 1,
    begin: ({ fleet }) => split(...fleet.nodes.map(node => [node])),
  },
  minority: {
    does: 'a split, in which only the minority reaches the database',
    survivors: 1,
    begin({ one, rest }) {
      for (const { port } of rest) port.drop([DATABASE_HOST])
      split([one], rest)
    },
  },
  replace: {
    does: 'all nodes lose the database, and a new one starts a second cluster',
    survivors: 0,
    async begin({ fleet }) {
      const { nodes } = fleet
      for (const node of nodes) {
        node.port.drop([DATABASE_HOST])
        fleet.withdraw(node)
      }
      await fleet.add(nodes)
    },
  },
  outage: {
    does: 'the database is down for 10 s',
    survivors: 3,
    async begin({ database }) {
      await database.crash()
      await sleep(OUTAGE_MS)
      await database.restart()
    },
  },
  failover: { does: 'the standby replaces the database', survivors: 3, begin: ({ database }) => database.failOver() },
}
