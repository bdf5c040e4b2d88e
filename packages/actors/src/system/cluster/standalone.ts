// The parts of a node's interface that every system has. They are apart from cluster.ts, which only a node loads.
import type { ActorThread } from '../../core/actors/thread.ts'
import type { Health } from './cluster.ts'
import type { Unconfirmed } from '../../core/peers/node-settings.ts'

/** The key of a system's method that reports the unacknowledged data on its links to other nodes, for metrics. */
export const links: unique symbol = Symbol('links')
export interface Linked {
  readonly [links]: () => Promise<readonly Unconfirmed[]>
}

/** Returns the health of a process that is not a cluster node. */
export function standaloneHealth({ phase: { isClosed, isLeaving } }: ActorThread, isClosing: boolean): Health {
  return { member: !isClosed, majority: !isClosed, leaving: isClosing || isLeaving }
}
