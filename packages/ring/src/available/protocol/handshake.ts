// The handshake between the replica hosts of two nodes, as pure functions of what a host knows about one peer.
//
// Invariants:
// - Each request gets one answer, which follows the status of all replicas. An answer gets no reply.
// - An answer counts only for the incarnation of the node that sent it.

export interface PeerState {
  /** The id of the node's current incarnation. */
  readonly id: string
  /** True once the peer has answered this host's handshake. */
  readonly hasAnswered: boolean
  /** True if the peer accepts the status of all shards in one summary message. False until its handshake arrives. */
  readonly hearsAll: boolean
}
export interface Handshake extends Pick<PeerState, 'id' | 'hearsAll'> {
  readonly isAnswer: boolean
}
export interface HandshakeStep {
  readonly peer: PeerState
  /** What to send the peer, in this order. A host is ready once it waits for no answer before it serves calls. */
  readonly send: readonly ('statuses' | 'answer' | 'request' | 'request-unless-ready')[]
}

/** A lookup has found the host of the incarnation `id`. Returns undefined if that host has introduced itself meanwhile. */
export function onHostFound(known: PeerState | undefined, id: string): HandshakeStep | undefined {
  return known?.id === id ? undefined : { peer: { id, hasAnswered: false, hearsAll: false }, send: ['request'] }
}

export function onHandshake(known: PeerState | undefined, { id, isAnswer, hearsAll }: Handshake): HandshakeStep {
  const isKnown = known?.id === id
  const peer = { id, hasAnswered: isAnswer || (isKnown && known.hasAnswered), hearsAll }
  if (isAnswer) return { peer, send: [] }
  // A peer that has introduced itself is not looked up, so without this request its answer would never come.
  return { peer, send: isKnown ? ['statuses', 'answer'] : ['statuses', 'answer', 'request-unless-ready'] }
}
