// Decides the fate of actors whose thread was lost during their move to or from another node. Both nodes may have a
// record of such an actor, and only the thread at the other end knows which copy counts.
//
// Invariants:
// - No such actor is revived while that thread runs and has not reported. A timeout could leave two live copies.
// - If both threads are lost, only the source's record counts.
import type { SavedActor } from './checkpoint-reader.ts'
import type { FailoverThread } from './thread.ts'

/** What a replacement does with a record, unless some thread has reported that the actor lives or has stopped. */
export type Verdict = 'wait' | 'revive' | 'drop'

export function judgeMoveInDoubt(
  { nodes, peers }: FailoverThread,
  { move }: SavedActor,
  hasReported: (thread: number) => boolean,
): Verdict {
  const [stage, peer] = move!
  if (hasReported(peer)) return 'revive'
  if (!nodes.areKnown || (nodes.listed.includes(peer) && !peers.hasLost(peer))) return 'wait'
  const isNodeGone = nodes.infoOf(peer) === undefined || nodes.isDown(peer)
  return stage === 'given' || isNodeGone || peers.hasEnded(peer) ? 'revive' : 'drop'
}
