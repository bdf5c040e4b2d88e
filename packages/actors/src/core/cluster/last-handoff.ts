// Runs the last handoffs of a node that the cluster has declared down, since it may hold data that no other node has.
// Its links are closed, so the process rejoins as a new node for this, before the application is notified.
//
// Invariants:
// - The process rejoins only if a handoff asks for it, and all handoffs share that one node.
// - The application is notified after `LAST_HANDOFF_TIMEOUT_MS` at the latest.
// - A handoff that fails, or has not ended by then, is logged.
import type { SystemScope } from '../context/scope.ts'
import { messageOf } from '../errors.ts'
import type { JoinableThread } from './thread.ts'

/** The total time that a node declared down has to rejoin, hand over data that only it holds, and leave again. */
const LAST_HANDOFF_TIMEOUT_MS = 10_000

/** The temporary node as which a process that was declared down rejoins the cluster, to hand over its data. */
export interface RejoinedNode {
  readonly system: SystemScope
  leave(): Promise<unknown>
}
/** A task that runs after this node was declared down. `rejoin` resolves with a new system that is a cluster member. */
export type LastHandoff = (rejoin: () => Promise<SystemScope>) => Promise<void>

export async function runLastHandoffs(core: JoinableThread, startNode: () => Promise<RejoinedNode>): Promise<void> {
  let next: Promise<RejoinedNode> | undefined
  const rejoin = async (): Promise<SystemScope> => (await (next ??= startNode())).system
  const unfinished = new Map(
    [...core.lastHandoffs.keys()].map(id => [id, `it took over ${LAST_HANDOFF_TIMEOUT_MS} ms`]),
  )
  const all = [...core.lastHandoffs].map(([id, handoff]) =>
    handoff(rejoin).then(
      () => unfinished.delete(id),
      (error: unknown) => unfinished.set(id, messageOf(error)),
    ),
  )
  const timeout = core.sleep(LAST_HANDOFF_TIMEOUT_MS)
  await Promise.race([Promise.all(all), timeout])
  for (const [actor, why] of unfinished) {
    const text = `this node was expelled, and could not give the others all that only it has: ${why}`
    core.emit('log', { actor, level: 'warn', text, data: undefined })
  }
  // If rejoining the cluster failed, the task that asked for it has already received the error.
  const left = next?.then(node => node.leave()).catch(() => {})
  await Promise.race([left, timeout])
}
