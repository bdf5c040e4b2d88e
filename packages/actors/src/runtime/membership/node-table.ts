// The table of nodes that a store keeps for `node: 'auto'`, and the check-in, which is the only operation on it.
//
// Invariants:
// - A check-in is atomic, and uses no clock. PostgreSQL has the same rules as a procedure.
// - Only a node with a row changes the counter. Only a claim changes the cluster.
import type { NodeId } from './membership-view.ts'

/**
 * `mixed`: a member that knows of members without rows, which would not notice a takeover. `caller`: a node that never
 * claims the cluster, whether it has been admitted or not.
 */
export type Role = 'joining' | 'member' | 'mixed' | 'caller'

export interface NodeRow {
  readonly id: NodeId
  readonly role: Role
  readonly addresses: readonly string[]
  /** True if the reader's operating system vouches that the node's process has exited. It is not stored. */
  readonly hasExited?: boolean
}

export interface NodeTable<Row = NodeRow> {
  /** The id of the one cluster that may use the store; empty before the first one. */
  readonly cluster: NodeId
  /** Rises with each renewal and claim. */
  readonly counter: number
  readonly rows: readonly Row[]
}

export interface CheckIn<Row = NodeRow> {
  readonly id: NodeId
  /** This node's row, which is inserted if it is missing. */
  readonly enter?: Row
  /** Raises the counter, sets this node's role and deletes the rows of `ended`, if the store still names `cluster`. */
  readonly renew?: { readonly cluster: NodeId; readonly role: Role; readonly ended: readonly NodeId[] }
  /** Starts `cluster` with this node as its only member, if the counter is still at `counter`. */
  readonly claim?: { readonly cluster: NodeId; readonly role: Role; readonly counter: number }
}

export const EMPTY_TABLE: NodeTable<never> = { cluster: '', counter: 0, rows: [] }

export const isMemberRow = ({ role }: NodeRow): boolean => role === 'member' || role === 'mixed'

/** Returns the table after a check-in. Rows that do not change keep their identity. */
export function applyCheckIn<Row extends NodeRow>(table: NodeTable<Row>, checkIn: CheckIn<Row>): NodeTable<Row> {
  const { id, enter, renew, claim } = checkIn
  const self = table.rows.find(row => row.id === id) ?? enter
  if (self === undefined) return table
  const others = table.rows.filter(row => row !== self)
  const raised = (
    { cluster, role }: { cluster: NodeId; role: Role },
    keeps: (row: Row) => boolean,
  ): NodeTable<Row> => ({
    cluster,
    counter: table.counter + 1,
    rows: [...others.filter(keeps), role === self.role ? self : { ...self, role }],
  })
  if (claim?.counter === table.counter) return raised(claim, row => row.role === 'joining')
  if (renew?.cluster === table.cluster) return raised(renew, row => !renew.ended.includes(row.id))
  return { ...table, rows: [...others, self] }
}
