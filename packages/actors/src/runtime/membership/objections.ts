// The reasons to refuse a node: by its id during the handshake, or when its heartbeat shows that it does not belong to
// this cluster. Operators of the refused node read these messages, so each says what to do.
//
// Invariant: a name belongs to one living incarnation, and the first one keeps it.
import { isNodeName } from '../../core/peers/node-settings.ts'
import { hasEnded, type Members } from './members.ts'
import type { HeartbeatWire } from './messages.ts'
import { compareIds, nameOf, type NodeId, outweighs, type MembershipView } from './membership-view.ts'

/**
 * The maximum length of the list of seed addresses in a refusal message, which may have at most 1,000 characters in
 * all.
 */
const MAX_SEEDS_CHARS = 600

/** Why a node is turned away. `expelled`: it can never be a member again. `refused`: it cannot become one now. */
export interface Objection {
  readonly kind: 'expelled' | 'refused'
  readonly why: string
  /** Set if a living node has the same name. */
  readonly isNameTaken?: true
}

export function objectionTo(id: NodeId, self: NodeId, members: Members): Objection | undefined {
  const name = nameOf(id)
  if (id === self) return undefined
  if (!isNodeName(name)) {
    const why = `a node's name has 1 to 64 letters, digits, "_", "." and "-": ${JSON.stringify(name)} is none`
    return { kind: 'refused', why }
  }
  const known = members.get(id)
  if (known !== undefined && hasEnded(known.state)) {
    return { kind: 'expelled', why: `${id} was declared ${known.state}: create a new system (${known.why})` }
  }
  const other = name === nameOf(self) ? members.get(self) : members.named(name)
  if (other === undefined || other.id === id) return undefined
  if (other.state === 'joining' && compareIds(id, other.id) < 0) return undefined
  const what = 'choose another name, or wait until that one has ended'
  const why = `the name ${name} is taken by ${other.id}, which is ${other.state}: ${what}`
  return { kind: 'refused', why, isNameTaken: true }
}

/**
 * Returns the reason to expel a heartbeat's sender, if it is in a separately founded cluster that must yield to this
 * one, or is a removed member with an outdated view. `isStalled`: this node has no quorum, so it expels no node of a
 * cluster that has one.
 */
export function objectionToHeartbeat(
  from: NodeId,
  { cluster, number, roster: theirs, isStalled: areTheyStalled }: HeartbeatWire,
  view: MembershipView | undefined,
  members: Members,
  isStalled: boolean,
): Objection | undefined {
  if (view === undefined || cluster === '') return undefined
  if (cluster !== view.cluster) {
    // If the peer has not sent its view, the cluster with the older founder wins.
    const isOurs = theirs === null ? compareIds(view.cluster, cluster) < 0 : outweighs(view, theirs)
    if (!isOurs || (isStalled && areTheyStalled !== true)) return undefined
    return {
      kind: 'expelled',
      why: `this node started in a cluster of its own; the larger one goes on, and can be joined at [${seedsIn(members)}]`,
    }
  }
  const state = members.get(from)?.state
  const wasMember = state === 'up' || state === 'leaving'
  if (!wasMember || number >= view.number || view.members.includes(from)) return undefined
  return {
    kind: 'expelled',
    why: `the members went on without ${from}: create a new system, which has a new incarnation`,
  }
}

/** Lists the addresses at which other nodes can join, as many as fit into a message. */
function seedsIn(members: Members): string {
  const up = members.all().filter(({ state }) => state === 'up')
  let room = MAX_SEEDS_CHARS
  const fitting = up.flatMap(({ addresses }) => addresses).filter(address => (room -= address.length + 4) > 0)
  return fitting.map(address => `'${address}'`).join(', ')
}
