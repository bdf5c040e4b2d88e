// The specs of replicas and groups. A replica starts with its spec, and its node stores it.
//
// Invariants:
// - A `member` name belongs to one disk forever. A replica that has lost its disk comes back as another member.
// - A group's founders never change.
// - A member's name begins with its node's name, so other replicas know where to look for it.
// - Specs are stored and sent to other releases, so their field names are fixed. On the wire a spec is called `seat`.
import type { QuorumSizes } from '../quorum.ts'
import type { ReadMode } from '../log/replica-events.ts'

export const MAX_REPLICAS = 15

/** The options that all replicas of a group share. Plain data. */
export interface GroupOptions {
  readonly quorums?: QuorumSizes | undefined
  readonly reads?: ReadMode | undefined
  readonly electionTimeout?: number | undefined
  readonly compactAfter?: number | undefined
  /**
   * True if the group is one entity in a set of actors addressed by key. There may be thousands, mostly idle, so their
   * replicas restart only when they are called or have work to do.
   */
  readonly isKeyed?: true | undefined
  /** For a key whose name has several slashes: its sharded group. Releases before 0.8 leave it out. */
  readonly owner?: string | undefined
  /** For a key: after how many ms without a call it sleeps. The latest spawn sets it, so it can change. */
  readonly idle?: number | undefined
}
export interface ReplicaSpec {
  readonly group: string
  readonly member: string
  readonly founders: readonly string[]
  /**
   * The founding members whose nodes were down when the group was created. They never start; new members replace them.
   */
  readonly vacancies?: readonly string[]
  /**
   * For a member that joins an existing group: the voters at that time, from which it catches up, as the founders may
   * all be gone.
   */
  readonly contacts?: readonly string[]
  /** True if the replica keeps its log on its node's disk. */
  readonly isDurable: boolean
  /** True for a replica's first start. Otherwise a replica that finds no data has lost it, and must not take part. */
  readonly isNew: boolean
  readonly options: GroupOptions
  /**
   * The encoded names of the replica's behavior, so that a node can restart it from the spec alone. A spec stored by an
   * older release lacks them until a program opens the group.
   */
  readonly of?: string
  /** The version of the behavior that the replica has last run. Releases before 0.7 leave it out. */
  readonly version?: number
  /** The `nodes` option with which the group was created. Releases before 0.7 leave it out. */
  readonly nodes?: readonly string[]
  /** The latest deletion in the cluster when the group was created (storage/deletions.ts). Absent if there was none. */
  readonly generation?: number
}
/** The parameters with which a group is founded. Plain data. */
export interface GroupSpec {
  readonly group: string
  readonly replicas: number
  /** The nodes that may have replicas; by default any node. */
  readonly nodes?: readonly string[] | undefined
  /** Set if the hash of the group's name chooses its nodes. */
  readonly placement?: 'hash'
  readonly isDurable: boolean
  readonly options: GroupOptions
}
/** Derives the group's spec from a replica's spec, for spawning a new supervisor. */
export function groupSpecOf({ group, founders, isDurable, options }: ReplicaSpec): GroupSpec {
  return { group, replicas: founders.length, isDurable, options }
}

const MEMBER_SEPARATOR = '!'
/** Makes a member name from a node's name, which cannot contain `!`, and a `random` number in [0, 1). */
export function newMember(node: string, random: number): string {
  return `${node}${MEMBER_SEPARATOR}${Math.floor(random * 2 ** 48).toString(36)}`
}
export function nodeOf(member: string): string {
  return member.slice(0, member.lastIndexOf(MEMBER_SEPARATOR))
}
/** Returns the custom quorum sizes, which fit only the founding number of voters. Any other number uses majorities. */
export function quorumSizesFor({ founders, options }: ReplicaSpec, voters: readonly string[]): QuorumSizes | undefined {
  return voters.length === founders.length ? options.quorums : undefined
}
