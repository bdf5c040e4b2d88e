// The spec of a replica: what it is told when it starts, and what a node remembers of it. And that of a group.
//
// Invariants: `member` belongs to one disk for ever: whoever has lost that is another member. A group's founders never
// change. A member's name begins with its node's, so that others know where to look for it. Specs are stored and sent,
// also to other releases, which call a replica's spec its seat.
import type { QuorumSizes } from '../quorum.ts'
import type { ReadMode } from '../log/replica-events.ts'

/** Plain data: the same for all replicas of a group. */
export interface GroupOptions {
  readonly quorums?: QuorumSizes | undefined
  readonly reads?: ReadMode | undefined
  readonly electionTimeout?: number | undefined
  readonly compactAfter?: number | undefined
  /**
   * Its actor is that of a key. There may be thousands, most of them at rest: they start again when they are called, or
   * have something to do.
   */
  readonly isKeyed?: true | undefined
}
export interface ReplicaSpec {
  readonly group: string
  readonly member: string
  readonly founders: readonly string[]
  /** The founders whose nodes were not up: they never start, and new members take their places. */
  readonly vacancies?: readonly string[]
  /** Of one that comes later: who voted then, as the founders may all be gone. */
  readonly contacts?: readonly string[]
  /** Whether it has something on the disk of its node, and brings it along. */
  readonly isDurable: boolean
  /** It begins now: without this, one that finds nothing of its own has lost it, and must not take part. */
  readonly isNew: boolean
  readonly options: GroupOptions
  /**
   * The names of its behavior, so that it can be started again by who knows no more than this. One that an earlier
   * release has stored is without them until somebody opens the group.
   */
  readonly of?: string
}
/** What a group is founded with. Plain data. */
export interface GroupSpec {
  readonly group: string
  readonly replicas: number
  /** Where they may stand; any where nothing is said. */
  readonly nodes?: readonly string[] | undefined
  readonly isDurable: boolean
  readonly options: GroupOptions
}
/** What a replica's says of its group, for the next supervisor. */
export function groupSpecOf({ group, founders, isDurable, options }: ReplicaSpec): GroupSpec {
  return { group, replicas: founders.length, isDurable, options }
}

const BETWEEN = '!'
/** `random`: in [0, 1). Names of nodes have no `!` in them. */
export function newMember(node: string, random: number): string {
  return `${node}${BETWEEN}${Math.floor(random * 2 ** 48).toString(36)}`
}
export function nodeOf(member: string): string {
  return member.slice(0, member.lastIndexOf(BETWEEN))
}
