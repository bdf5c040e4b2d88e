// Why a node is not talked with: before its handshake is over, by its id alone, or when it shows that it is none of
// this cluster.
//
// What stands here is read by people on the other side, and says what they can do. Invariant: a name belongs to one
// living incarnation; the one that was there first keeps it.
import { hasEnded, type Members } from './members.ts'
import { type Beat, isNodeName } from './messages.ts'
import { compareIds, nameOf, type NodeId, outweighs, type Roster } from './roster.ts'

/** Characters: a reason has 1,000 at most. */
const MOST_SEEDS = 600

/** `expelled`: it was a member, and will never be one again; `refused`: it cannot become one now. */
export interface Objection {
  readonly kind: 'expelled' | 'refused'
  readonly why: string
  /** A living node has its name. */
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
 * What its heartbeat shows: another cluster, which is to give way to this one; or a roster of a time when it was still
 * a member. `isStalled`: this node has no quorum, so it expels nobody from a cluster that has one.
 */
export function strangeIn(
  from: NodeId,
  { cluster, number, roster: theirs, isStalled: areTheyStalled }: Beat,
  roster: Roster | undefined,
  members: Members,
  isStalled: boolean,
): Objection | undefined {
  if (roster === undefined || cluster === '') return undefined
  if (cluster !== roster.cluster) {
    // an earlier release may not say how large its cluster is, and goes by the founders' clocks
    const isOurs = theirs === null ? compareIds(roster.cluster, cluster) < 0 : outweighs(roster, theirs)
    if (!isOurs || (isStalled && areTheyStalled !== true)) return undefined
    return {
      kind: 'expelled',
      why: `this node started in a cluster of its own; the larger one goes on, and can be joined at [${seedsIn(members)}]`,
    }
  }
  const state = members.get(from)?.state
  const was = state === 'up' || state === 'leaving'
  if (!was || number >= roster.number || roster.members.includes(from)) return undefined
  return {
    kind: 'expelled',
    why: `the members went on without ${from}: create a new system, which has a new incarnation`,
  }
}

/** Where others can join, as many as a message has room for. */
function seedsIn(members: Members): string {
  const up = members.all().filter(({ state }) => state === 'up')
  let room = MOST_SEEDS
  const fitting = up.flatMap(({ addresses }) => addresses).filter(address => (room -= address.length + 4) > 0)
  return fitting.map(address => `'${address}'`).join(', ')
}
