// The messages that users read when a replica's state diverges. Each gives the cause and the remedy.
//
// Invariant: a refusal names a remedy that works for its cause, and never blames code that reproduced its answers.
import type { Divergence } from './checked-machine.ts'

const NONDETERMINISM_EXAMPLES = 'randomBytes(), performance.now(), or a readonly handler that changes the state'

const MAKE_STORABLE = 'register a codec for the class, or give the behavior snapshot and restore'

/**
 * Explains why a diverged group refuses calls. `version` is that of the behavior on this node. `unstorable` is the
 * reason why the code that answered the calls could not write a snapshot.
 */
export function refusalText(group: string, divergence: Divergence, version: number, unstorable?: string): string {
  if (divergence.kind === 'unreadable') return `${group}: its stored state cannot be opened: ${divergence.reason}`
  const earlier = divergence.version === version ? 'the code' : `version ${divergence.version}, the code`
  const refusal = `${group}: the group does not open, because ${causeOf(divergence)} when the stored calls are replayed. Its data is unchanged.`
  if (unstorable !== undefined)
    return [
      refusal,
      `Each start replays them, even after close(), as its state cannot be stored: ${unstorable}.`,
      `Take ${earlier} that answered these calls, and change only this: ${MAKE_STORABLE}.`,
      'Start that once with replicated(…, { acceptReplay: true }), call the actor, and close the system. Then start the new code, with the same codec or hooks.',
    ].join(' ')
  const restart = `start ${earlier} that answered these calls, end it with close() or leave(), and then start the new code.`
  if (divergence.kind === 'upgrade') return `${refusal} To write that snapshot, ${restart}`
  return [
    refusal,
    `If the code has changed: ${restart}`,
    `If a handler is not deterministic (${NONDETERMINISM_EXAMPLES}): correct it, and open the group once with replicated(…, { acceptReplay: true }), which keeps the replayed state.`,
  ].join(' ')
}

/** The log message of a diverged replica that requests the state from other replicas. */
export function repairText(group: string, member: string, divergence: Divergence, version: number): string {
  const meanwhile = 'It serves no calls until it has the state of another replica'
  if (divergence.kind === 'unreadable')
    return `${group}: the replica ${member} cannot open the group's state: ${divergence.reason}. ${meanwhile}`
  const why =
    divergence.version === version
      ? `Either the replicas run different code, or a handler is not deterministic (${NONDETERMINISM_EXAMPLES})`
      : `It runs version ${version}, and version ${divergence.version} has answered`
  return `${group}: on the replica ${member}, ${causeOf(divergence)}. ${why}. ${meanwhile}`
}

export function unstorableText(group: string, reason: string): string {
  return `${group}: its state cannot be stored, so each start replays all its calls, and changed code cannot open it: ${reason}. To fix that, ${MAKE_STORABLE}, and start once with replicated(…, { acceptReplay: true })`
}

export function acceptedText(group: string, divergence: Exclude<Divergence, { kind: 'unreadable' }>): string {
  return `${group}: ${causeOf(divergence)}. The group goes on with the replayed state, as acceptReplay is set: remove that option again`
}

function causeOf(divergence: Exclude<Divergence, { kind: 'unreadable' }>): string {
  if (divergence.kind === 'upgrade') return `upgrade() gets no snapshot of version ${divergence.version}`
  const { kind, handlers } = divergence
  const names = handlers.map(name => (name === 'started' ? 'state() or started()' : `the handler '${name}'`))
  const subject = names.length === 0 ? 'the code' : names.join(' or ')
  return kind === 'result'
    ? `${subject} gives another reply, or sends other messages, than was answered`
    : `${subject} makes another state than was answered`
}
