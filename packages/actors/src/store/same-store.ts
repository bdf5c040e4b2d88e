// Checks that the nodes of a cluster have the same store. With two stores, a key would have other state on each node.
//
// Invariants:
// - A node uses its store only after this check, so all stores that are in use have one id. One such node's answer decides.
// - A node opens its store before it asks. So of two nodes that check at once, each sees the other's id.
// - A copy of a database has its id, but not the later renewals of its processes.
// - Nodes without a store cannot run persistent actors, and do not count.
import { nameOf } from '../core/peers/thread-ids.ts'
import type { StoreIdentity } from '../core/platform.ts'
import type { StoreInfo } from './contract.ts'
import { StoreUnusable } from './errors.ts'
import type { Beat } from './process-tables.ts'

/** What the check needs of its thread. */
export interface NodeThread {
  readonly platform: { readonly node?: unknown }
  readonly phase: { readonly isStoppingAll: boolean }
  readonly nodes: {
    readonly areKnown: boolean
    readonly others: readonly { readonly id: string; readonly release: number }[]
  }
  readonly threadIds: { number(name: string): number }
  readonly calls: { ask(thread: number, operation: 'identifyStore', args: [boolean]): Promise<unknown> }
  later(ms: number, run: () => void): () => void
}

/**
 * The nodes whose stores must match while none is in use. `'open'`: those that have opened theirs. `'all'`: also those
 * that only have a `dataDir`. A node with the option `store` leaves these out, so that a cluster with replicated actors
 * can get that option node by node. `'in use'`: none.
 */
export type ComparedNodes = 'all' | 'open' | 'in use'

type Answer = StoreIdentity & { readonly node: string }

/** Reads the rows of this node's cluster from its own store. */
export type ListBeats = () => Promise<Beat[] | undefined>

const MEMBERS_POLL_MS = 10
/** Enough for a process to renew its row. */
const NEXT_RENEWAL_MS = 1_300

/** Rejects with StoreUnusable if another node has another store. It may wait until a silent node is declared down. */
export async function compareStores(
  thread: NodeThread,
  local: StoreInfo,
  compared: ComparedNodes,
  listBeats: ListBeats,
): Promise<void> {
  if (thread.platform.node === undefined) return
  await until(thread, () => thread.nodes.areKnown)
  const answers = await askNodes(thread, compared === 'all', 'one in use')
  const inUse = answers.filter(({ isInUse }) => isInUse)
  const other = (inUse.length > 0 || compared === 'in use' ? inUse : answers).find(({ id }) => id !== local.id)
  if (other !== undefined)
    throw new StoreUnusable(
      `the nodes of a cluster must share one store, but this node has ${local.location}, and node ${other.node} has another one at ${other.location}; give all nodes the same \`store\`: postgres(url), or sqlite(path) on one machine`,
    )
  const onCopy = await findNodeOnCopy(thread, listBeats, answers)
  if (onCopy !== undefined) throw new StoreUnusable(describeCopy(onCopy))
}

/** Returns a node whose renewals do not arrive in this node's store. It takes two, as a lapse or a failover may lose one. */
export async function findNodeOnCopy(
  thread: NodeThread,
  listBeats: ListBeats,
  answers: readonly Answer[],
): Promise<Answer | undefined> {
  const suspects = await missingAmong(answers, listBeats)
  if (suspects.length === 0) return undefined
  await pause(thread, NEXT_RENEWAL_MS)
  const missing = await missingAmong(await askNodes(thread, false, 'all'), listBeats)
  return missing.find(({ node, renewal }) =>
    suspects.some(first => first.node === node && first.renewal!.beat < renewal!.beat),
  )
}

async function missingAmong(answers: readonly Answer[], listBeats: ListBeats): Promise<Answer[]> {
  const renewing = answers.filter(({ renewal }) => renewal !== undefined)
  const rows = renewing.length === 0 ? undefined : await listBeats()
  return renewing.filter(({ renewal }) => rows?.every(({ id, beat }) => id !== renewal!.id || beat < renewal!.beat))
}

export function describeCopy({ node, location }: Answer): string {
  return `the nodes of a cluster must share one store, but what node ${node} writes to ${location} does not arrive in this node's, so one is a copy of the other; restart the nodes on the copy with the original as their \`store\``
}

/** Asks the other nodes for their stores. With `'one in use'`, it waits for no more answers once it has such a one. */
export function askNodes(thread: NodeThread, withDataDirs: boolean, awaited: 'all' | 'one in use'): Promise<Answer[]> {
  const { nodes, threadIds, calls } = thread
  const answers: Answer[] = []
  const isDecided = (): boolean => awaited === 'one in use' && answers.some(({ isInUse }) => isInUse)
  return new Promise(resolve => {
    const ask = async ({ id }: { id: string }): Promise<void> => {
      const release = (): number | undefined => nodes.others.find(node => node.id === id)?.release
      // A node's release is 0 until this node has connected to it.
      await until(thread, () => release() !== 0 || isDecided())
      if (!release()) return
      // A node that is lost or cannot open its store uses none. It makes this check itself before it does.
      const answer = await calls.ask(threadIds.number(`${id}/0`), 'identifyStore', [withDataDirs]).catch(() => {})
      if (isIdentity(answer)) answers.push({ ...answer, node: nameOf(id) })
      if (isDecided()) resolve(answers)
    }
    void Promise.all(nodes.others.map(ask)).then(() => resolve(answers))
  })
}

async function until(thread: NodeThread, isDone: () => boolean): Promise<void> {
  while (!isDone() && !thread.phase.isStoppingAll) await pause(thread, MEMBERS_POLL_MS)
}

export function pause(thread: NodeThread, ms: number): Promise<void> {
  return new Promise(resolve => thread.later(ms, resolve))
}

const isIdentity = (value: unknown): value is StoreIdentity =>
  typeof (value as Partial<StoreIdentity> | null | undefined)?.location === 'string'
