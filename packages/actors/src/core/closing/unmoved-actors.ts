// The entries in the result of a node's drain or leave. core/cluster/left-behind.ts makes them, and the exit code of a
// process depends on them.
import type { ActorId } from '../errors.ts'

/** An actor that could not be moved off the node, and the reason. */
export interface Left {
  readonly actor: ActorId
  /** Set for a key of a group. */
  readonly key?: string
  readonly why: string
  /** Set by `leave` if the actor's state has ended with the node, because no store or replica has it. */
  readonly lost?: true
}

export const MAY_HAVE_ACTORS = 'may not have moved its actors'
export const LATE = 'its handler, its step or its move did not end in time, or no other node was up'

/** True if more time might have saved a state. */
export const isLostToDeadline = ({ why, lost }: Left): boolean => why.endsWith(lost ? LATE : MAY_HAVE_ACTORS)
