// Decides whether this node's code can take over an actor from another node, as in a rolling update.
// - The same version with at least the same handlers: yes, with the state unchanged.
// - A higher version that has an `upgrade` function: yes, with the state that it returns.
// - Anything else: no.
//
// Invariants: an actor never moves to a lower version, and to fewer handlers only as a last resort.
// A refusal states which side is older, and what to do.
import type { LoadedBehavior, Protocol } from './protocol.ts'

/** Returns why the local behavior cannot take over an actor with the given protocol, or undefined if it can. */
export function findIncompatibility(
  { behavior, protocol: found }: LoadedBehavior,
  known: Protocol,
): string | undefined {
  const { name, version } = known
  if (found === known) return undefined
  const older = `the code of '${name}' is older there`
  const never = 'and actors do not go back to older code: update that node first'
  if (found.version < version) return `${older}, version ${found.version} and not ${version}, ${never}`
  if (found.version > version)
    return behavior.upgrade === undefined
      ? `version ${found.version} of '${name}' has no upgrade(fromVersion, old), so it cannot take over actors of version ${version}`
      : undefined
  const { lacks, has } = differences(found, known)
  if (lacks.length === 0) return undefined
  if (has.length === 0) return `${older}, without ${lacks.join(', ')}, ${never}`
  return `'${name}' has ${has.join(', ')} there and lacks ${lacks.join(', ')}, though its version is ${version} on both nodes: give the newer code a higher version, and an upgrade(fromVersion, old)`
}
/**
 * Returns the protocol under which an actor goes to code of its version whatever handlers that has, as when a release
 * is rolled back. A node of any release accepts it, since it lacks none of no handlers.
 */
export function withoutHandlers({ core, name, version }: Protocol): Protocol {
  return core.behaviors.protocol(core.platform.protocols.intern(JSON.stringify({ name, version, methods: [] })))
}
/** Compares two protocols by handler names: those that the first one lacks, and those that only it has. */
export function differences(found: Protocol, known: Protocol): { lacks: string[]; has: string[] } {
  return {
    lacks: [...known.methods.keys()].filter(method => !found.methods.has(method)),
    has: [...found.methods.keys()].filter(method => !known.methods.has(method)),
  }
}
