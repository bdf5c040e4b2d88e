// The inputs (events) and outputs (effects) of the pure membership protocol.
//
// The driver passes every event to `Membership.step` with the time of a monotonic clock, and executes the effects in
// order. It may lose messages, but no other effects. It must answer each `connect` with `connected` or `failed`.
import type { MembershipMessage } from './messages.ts'
import type { MemberRecordWire, RecordedState } from './members.ts'
import type { NodeId } from './membership-view.ts'
import type { CheckIn, NodeTable } from './node-table.ts'
import type { MembershipTimes } from './times.ts'
import type { VoteRecord } from './vote-records.ts'

/**
 * The state of a node: `'joining'`, `'up'`, `'suspect'` (this node cannot reach it at the moment), `'leaving'`,
 * `'left'` or `'down'`. The last two are final.
 */
export type MemberState = RecordedState | 'suspect'

export interface MemberStatus {
  readonly id: NodeId
  readonly name: string
  readonly incarnation: number
  readonly state: MemberState
  /** A human-readable reason for the state. */
  readonly why: string
  readonly addresses: readonly string[]
  /**
   * The member's rank by age, from 0, which is the same on all nodes. Undefined before admission, and after it has
   * ended.
   */
  readonly seniority: number | undefined
  /** The newest metadata that the member has published about itself. */
  readonly about: Uint8Array
  readonly version: number
}

export interface MembershipSettings {
  /** The node's name: 1–64 letters, digits, `_`, `.` and `-`. */
  readonly name: string
  /** When this system was created, in ms since 1970. A later incarnation of the same name has a higher value. */
  readonly incarnation: number
  /** The addresses at which other nodes can connect to this one. */
  readonly addresses: readonly string[]
  /**
   * The seed addresses, the same on all nodes that found a cluster together. If it is empty, this node founds a
   * cluster. If it lacks this node's own address, this node only joins.
   */
  readonly join: readonly string[]
  /** Addresses of members from an earlier run. This node looks for a cluster there too, before it founds one. */
  readonly remembered?: readonly string[] | undefined
  /** This node founds a cluster only while it is in contact with this many nodes, itself included. Default: 1. */
  readonly expect?: number | undefined
  /**
   * The Paxos votes that this node's earlier incarnations stored in its `dataDir`. The caller must be sure that those
   * have ended. Undefined if this node has no `dataDir`, and stores no votes.
   */
  readonly records?: readonly VoteRecord[] | undefined
  readonly about: Uint8Array
  /** Returns a member's failure domains, the widest first. Members in one domain may fail together. */
  readonly placesOf?: (member: MemberRecordWire) => readonly string[]
  /** False for a member that neither votes nor founds a cluster, as it may go at any time. Default: true for all. */
  readonly mayVote?: (member: Pick<MemberRecordWire, 'about'>) => boolean
  /** The maximum number of voting members. In a smaller cluster, all members vote. Default: 5. */
  readonly voters?: number
  readonly times?: Partial<MembershipTimes>
  /** Set if the store is this node's referee (referee.ts). */
  readonly referee?: RefereeSettings | undefined
}

export interface RefereeSettings {
  /** The addresses at which nodes that know only the store can connect to this one. */
  readonly addresses: readonly string[]
  /** True if this node also works with nodes that have only a join list, and founds a cluster by their rules. */
  readonly usesJoin: boolean
  /** True if this node never founds a cluster or takes one over. */
  readonly isCaller: boolean
}

export type NotConnected = 'refused' | 'replaced' | 'self' | 'unreachable' | 'rejected' | 'incompatible' | 'expelled'
export type MembershipEvent =
  /** A clock tick, at least every `MembershipTimes.tick` ms. The first one starts the protocol. */
  | { readonly kind: 'tick' }
  /** A handshake has completed, in either direction. `address`: the seed address that was dialed, if any. */
  | { readonly kind: 'connected'; readonly id: NodeId; readonly address?: string }
  /** The connection to that node has closed. */
  | { readonly kind: 'closed'; readonly id: NodeId }
  /**
   * A `connect` has failed. `refused`: no process listens at any of the addresses. `replaced`: another node answers
   * there. Both prove that a node which was there has ended. `self`: this node has dialed itself. `unreachable`:
   * nothing is known. `rejected` and `expelled`: the other node refused the handshake (`Membership.objection` there).
   * `incompatible`: the two nodes run releases that form no cluster.
   */
  | {
      readonly kind: 'failed'
      readonly id?: NodeId
      readonly address?: string
      readonly why: NotConnected
      readonly reason?: string
    }
  /** An operator vouches that the node has ended (declarations.ts). If it is this one, it expels itself. */
  | { readonly kind: 'declared'; readonly id: NodeId }
  /** A message from a connected peer, validated by `membershipMessage`. */
  | { readonly kind: 'received'; readonly from: NodeId; readonly message: MembershipMessage }
  /** This node could not receive for `ms`, so that time does not count as silence of its peers. */
  | { readonly kind: 'deaf'; readonly ms: number }
  /** These nodes have not acknowledged data sent to them, so this node monitors them directly with heartbeats. */
  | { readonly kind: 'needed'; readonly ids: ReadonlySet<NodeId> }
  /** No other node exists, so this node may found a cluster although it was configured to join one. */
  | { readonly kind: 'alone' }
  /** The host names in `join` have been resolved again, to these seed addresses. */
  | { readonly kind: 'seeds'; readonly join: readonly string[] }
  /**
   * Confirms a request to store a vote record: it is on disk, or `dataDir` certainly has no record of this incarnation.
   */
  | { readonly kind: 'stored'; readonly record: VoteRecord }
  /** The outcome of a `checkIn`. One that has failed may still take effect. */
  | { readonly kind: 'checkedIn'; readonly table: NodeTable }
  | { readonly kind: 'checkInFailed'; readonly reason: string }
  /** This node's metadata has changed. */
  | { readonly kind: 'about'; readonly about: Uint8Array }
  /** `leave`: this node starts to leave. `left`: it has handed over everything that others need. */
  | { readonly kind: 'leave' }
  | { readonly kind: 'left'; readonly why?: string }

export type MembershipEffect =
  /** Sends a message. It may be lost, and only the newest one to each node matters. */
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: MembershipMessage }
  /** Connects to a node, trying its addresses in turn; or to whichever node is at a seed address. */
  | { readonly kind: 'connect'; readonly id?: NodeId; readonly address?: string; readonly addresses: readonly string[] }
  /**
   * Ends the session with a node that has ended, cannot become a member, or never became one. `mayReturn`: it is
   * refused only while its name is taken, so only the connection is closed.
   */
  | { readonly kind: 'disconnect'; readonly id: NodeId; readonly why: string; readonly mayReturn?: boolean }
  /**
   * Writes this incarnation's vote record to disk, replacing the previous one. The driver answers with `stored`, in
   * order.
   */
  | { readonly kind: 'store'; readonly record: VoteRecord }
  | {
      readonly kind: 'changed'
      readonly member: MemberStatus
      readonly from: MemberState | undefined
      readonly to: MemberState
      readonly why: string
    }
  /** Sends a check-in to the store. The driver answers with `checkedIn` or `checkInFailed`. */
  | { readonly kind: 'checkIn'; readonly checkIn: CheckIn }
  /** The store has not confirmed this node's membership for some seconds; or it has done so again. */
  | { readonly kind: 'unconfirmedByStore'; readonly why: string }
  | { readonly kind: 'confirmedByStore' }
  /** The store has let this node go on without the other members. They may have served its keys meanwhile. */
  | { readonly kind: 'tookOver' }
  /** This node has gained or lost its quorum. It is in contact with `heard` out of `of` voters. */
  | { readonly kind: 'majority'; readonly heard: number; readonly of: number }
  | { readonly kind: 'minority'; readonly heard: number; readonly of: number; readonly why: string }
  /** This incarnation has been removed from the cluster for good. This is the last effect. */
  | { readonly kind: 'expelled'; readonly by: NodeId; readonly why: string }
  /** This node cannot join at the moment, or under this name. It keeps trying. */
  | { readonly kind: 'refused'; readonly by: NodeId | undefined; readonly why: string }
