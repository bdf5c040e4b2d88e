// Encodes how long each member has been silent, for the heartbeats between voters: two bytes per member, in view order,
// in steps of 10 ms. The first byte is the sender's own contact, the second what other voters reported first-hand.
//
// Invariant: second-hand reports are relayed only once. Otherwise each hop would shorten a silence by its latency, and
// two voters could keep a dead node alive for each other.
import type { MemberPeer } from './peer/peer.ts'
import type { NodeId } from './membership-view.ts'

const STEP_MS = 10
/**
 * The largest value of the byte that encodes a member's silence: it has been silent at least this many steps, or its
 * silence is unknown.
 */
const MAX_STEPS = 255

export function packSilences(
  members: readonly NodeId[],
  peers: ReadonlyMap<NodeId, MemberPeer>,
  now: number,
): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(2 * members.length).fill(MAX_STEPS)
  for (const [i, id] of members.entries()) {
    const peer = peers.get(id)
    if (peer === undefined) continue
    bytes[2 * i] = steps(now - peer.directContact)
    bytes[2 * i + 1] = steps(now - peer.reportedContact)
  }
  return bytes
}
const steps = (ms: number): number => Math.min(MAX_STEPS, Math.ceil(Math.max(0, ms) / STEP_MS))

export function applySilences(
  bytes: Uint8Array,
  members: readonly NodeId[],
  peers: ReadonlyMap<NodeId, MemberPeer>,
  now: number,
): void {
  for (const [i, id] of members.entries()) {
    const peer = peers.get(id)
    const [direct = MAX_STEPS, relayed = MAX_STEPS] = bytes.subarray(2 * i, 2 * i + 2)
    if (peer?.isDistant !== true) continue
    if (direct < MAX_STEPS) peer.onReport(now - STEP_MS * direct, true)
    if (relayed < MAX_STEPS) peer.onReport(now - STEP_MS * relayed, false)
  }
}
