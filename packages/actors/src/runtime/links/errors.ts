// Node identities, and the reasons why a link's connection is closed or a handshake is refused.
//
// A refusal is sent to the peer as its index in REFUSALS, so that list is append-only. A peer's mistake always becomes
// one of these errors and closes its connection. It never reaches the process as an exception.
import { TroupeError } from '../../core/errors.ts'

/** Identifies one incarnation of a node: `name~incarnation`, with the incarnation in base 36. */
export type NodeId = string & { readonly '~node': true }

/**
 * The identity that a node presents. `incarnation`: when its system was created, in ms since 1970, so a restart raises
 * it.
 */
export interface NodeIdentity {
  readonly cluster: string
  readonly name: string
  readonly incarnation: number
}

export function nodeId({ name, incarnation }: Pick<NodeIdentity, 'name' | 'incarnation'>): NodeId {
  return `${name}~${incarnation.toString(36)}` as NodeId
}

export const REFUSALS = [
  'version', // another version of the protocol, or of the machine's byte order
  'cluster', // another cluster's name
  'secret', // no secret, where there should be one, or a wrong one
  'other-node', // the dialer expected another node
  'self', // a node has dialed itself
  'name-taken', // another living node has that name
  'declared-down', // that incarnation was declared down: it must come back as a new one
  'duplicate', // the two are connected already
  'busy', // too many unauthenticated connections
  'late', // the handshake took too long
  'malformed', // an unexpected or invalid handshake message
  'not-admitted', // another reason, given in the message
  'found-down', // `declared-down`, sent by the dialer
] as const
export type RefusalReason = (typeof REFUSALS)[number]

/** Why a peer is refused. `message` is for people; its first 192 bytes are sent to the peer. */
export interface LinkRefusal {
  readonly reason: RefusalReason
  readonly message: string
}

/**
 * A link's connection was ended by something that its peer did. `why`: malformed (bytes that make no sense), too-large
 * (a record beyond the limit), refused (what was received could not be handled; `cause` says why).
 */
export class LinkFailed extends TroupeError {
  readonly why: 'malformed' | 'too-large' | 'refused'
  constructor(why: LinkFailed['why'], message: string, cause?: unknown) {
    super('link-failed', message, { cause })
    this.why = why
  }
}
