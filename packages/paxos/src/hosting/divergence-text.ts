// What users read when a replica does not repeat what was answered: the cause, and what to do.
import type { Divergence } from './checked-machine.ts'

const NOT_DETERMINISTIC = 'randomUUID(), Math.random(), Date.now(), or a readonly handler that changes the state'

/** Why a group refuses its calls. `version`: of the behavior that runs here. */
export function refusalText(group: string, divergence: Divergence, version: number): string {
  if (divergence.kind === 'unreadable') return `${group}: its stored state cannot be opened: ${divergence.reason}`
  const earlier = divergence.version === version ? 'the code' : `version ${divergence.version}, the code`
  return [
    `${group}: the group does not open, because ${causeOf(divergence)} when the stored calls are replayed.`,
    'Its data is unchanged.',
    `If the code has changed: start ${earlier} that answered these calls, end it with close() or leave(), and then start the new code.`,
    `If a handler is not deterministic (${NOT_DETERMINISTIC}): correct it, and open the group once with replicated(…, { acceptReplay: true }), which keeps the replayed state.`,
  ].join(' ')
}

/** For the log of a replica that asks the others for their state. */
export function repairText(group: string, member: string, divergence: Divergence, version: number): string {
  const meanwhile = 'It serves no calls until it has the state of another replica'
  if (divergence.kind === 'unreadable')
    return `${group}: the replica ${member} cannot open the group's state: ${divergence.reason}. ${meanwhile}`
  const why =
    divergence.version === version
      ? `Either the replicas run different code, or a handler is not deterministic (${NOT_DETERMINISTIC})`
      : `It runs version ${version}, and version ${divergence.version} has answered`
  return `${group}: on the replica ${member}, ${causeOf(divergence)}. ${why}. ${meanwhile}`
}

export function acceptedText(group: string, divergence: Exclude<Divergence, { kind: 'unreadable' }>): string {
  return `${group}: ${causeOf(divergence)}. The group goes on with the replayed state, as acceptReplay is set: remove that option again`
}

function causeOf({ kind, handlers }: Exclude<Divergence, { kind: 'unreadable' }>): string {
  const names = handlers.map(name => (name === 'started' ? 'state() or started()' : `the handler '${name}'`))
  const subject = names.length === 0 ? 'the code' : names.join(' or ')
  return kind === 'result'
    ? `${subject} gives another reply, or sends other messages, than was answered`
    : `${subject} makes another state than was answered`
}
