// Decides whether a store takes a node's batches. README.md, "Fencing nodes", has the reasons.
//
// Invariants:
// - A node with `auto` needs a member's row in the table of nodes. Any other node must not be recorded as expelled.
// - PostgreSQL has the same rules in sql/postgres/format-3.ts.
import { type BatchResult, type Sender, type StoreBatch, VOID_EPOCH } from './contract.ts'
import { StoreUnavailable } from './errors.ts'

/** `unconfirmed`: the store cannot tell yet, as the node has only just been admitted. */
export type Standing = 'member' | 'unconfirmed' | 'expelled'

/** Starts the id of the writer whose record says that a node is expelled. This is a stored format. */
export const EXPELLED_PREFIX = 'expelled '

export interface NodeRecords {
  /** Returns the role in a node's row, or undefined if it has no row. */
  roleOf(node: string): string | undefined
  writer(id: string): object | undefined
}

export interface SendingPlatform {
  readonly node?: { readonly id: string; readonly isAuto?: boolean | undefined } | undefined
  readonly quorumOverrides?: (() => number) | undefined
}

/** Undefined for a node that goes on by an operator's decision, which overrules the nodes that may have expelled it. */
export function senderOf(platform: SendingPlatform): Sender | undefined {
  const { id, isAuto = false } = platform.node!
  return isAuto || !platform.quorumOverrides?.() ? { node: id, isListed: isAuto } : undefined
}

export function standingOf(records: NodeRecords, { node, isListed }: Sender): Standing {
  if (!isListed) return records.writer(EXPELLED_PREFIX + node) === undefined ? 'member' : 'expelled'
  const role = records.roleOf(node)
  return role === undefined ? 'expelled' : role === 'joining' ? 'unconfirmed' : 'member'
}

/** Returns the result of a refused batch, or throws if its sender should try again. */
export function refusalFor(standing: Exclude<Standing, 'member'>): BatchResult {
  if (standing === 'unconfirmed') throw new StoreUnavailable('the store does not list this node as a member yet')
  return { kind: 'expelled' }
}

/** Returns the batch that records a node as expelled. It changes no key, and any number of nodes may send it. */
export function expulsionOf(node: string, now: number, sender?: Sender): StoreBatch {
  const operations = [{ kind: 'commit', group: 'troupe', key: 'expelled', epoch: VOID_EPOCH }] as const
  return { writer: EXPELLED_PREFIX + node, number: 1, after: 0, now: Math.floor(now), operations, sender }
}
