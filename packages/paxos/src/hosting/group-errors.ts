// The errors of replicated behaviors, apart from those that handlers throw. All are refusals, which any thread or node
// recognizes by their `code`.
//
// Invariant: `ran` states correctly whether the call may have been, or may still be, applied.
import { Expired, NodeLost, type Ran, Refusal, SpawnFailed, ThreadLost } from '@troupe/actors'

interface OfGroup {
  readonly group: string
}

/** Too few replicas answer, so nothing can be decided. `ran` says whether the call may still take effect. */
export class NoQuorum extends Refusal<OfGroup & { readonly waited: number }> {
  static readonly code = 'no-quorum'
  static is(error: unknown): error is NoQuorum {
    return error instanceof Refusal && error.code === NoQuorum.code
  }
  constructor(data: OfGroup & { readonly waited: number; readonly seen: string }, ran: Ran) {
    const rest = ran === 'no' ? 'the call has not been applied' : 'it is not known whether the call will be applied'
    const text = `${data.group}: no majority of its replicas has answered within ${Math.round(data.waited)} ms (${data.seen}); ${rest}`
    super(NoQuorum.code, data, { message: text, ran })
  }
}

/** The group has no state yet, because the program that started it did not finish. Spawn it again. */
export class NotBegun extends Refusal<undefined> {
  constructor() {
    const message = 'this group has no state yet: system.spawn(replicated(…)) gives it one'
    super('not-begun', undefined, { message, ran: 'no' })
  }
}

export const isNotBegun = (error: unknown): boolean => error instanceof Refusal && error.code === 'not-begun'

/** A group, or a change of its replicas, is not possible. The message says why. */
export class GroupRefused extends Refusal<{ readonly forNow: true } | undefined> {
  constructor(message: string, forNow = false, ran: Ran = 'no', cause?: unknown) {
    super('group-refused', forNow ? { forNow } : undefined, { message, ran, cause })
  }
}
/** Returns the refusal to create a group while nodes are missing. A spawn may wait for those nodes. */
export function refusedForNodes(message: string): GroupRefused {
  return new GroupRefused(message, false, 'no', NODES_MISSING)
}
const NODES_MISSING = 'nodes are missing'
export const isRefusedForNodes = (error: unknown): boolean => error instanceof Refusal && error.cause === NODES_MISSING

/** True if an ask has expired, perhaps in the `started` hook of an actor that was being spawned. */
export const hasExpired = (error: unknown): boolean =>
  error instanceof Expired || (error instanceof SpawnFailed && error.cause instanceof Expired)
/** True if a retry may soon succeed, because a node has just been lost or did not answer. */
export function isTransient(error: unknown): boolean {
  if (error instanceof Refusal)
    return error.code === 'group-refused' && (error.data as { forNow?: boolean } | undefined)?.forNow === true
  return error instanceof NodeLost || error instanceof ThreadLost
}
