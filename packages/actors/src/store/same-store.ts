// Checks that the nodes of a cluster have the same store. With two stores, a key would have other state on each node.
//
// Invariants:
// - A node uses its store only after this check, so all stores that are in use have one id. One such node's answer decides.
// - A node opens its store before it asks. So of two nodes that check at once, each sees the other's id.
// - Nodes without a store cannot run persistent actors, and do not count.
import { nameOf } from '../core/peers/thread-ids.ts'
import type { StoreIdentity } from '../core/platform.ts'
import type { StoreInfo } from './contract.ts'
import { StoreUnusable } from './errors.ts'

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

const MEMBERS_POLL_MS = 10

/** Rejects with StoreUnusable if another node has another store. It may wait until a silent node is declared down. */
export async function compareStores(thread: NodeThread, local: StoreInfo, compared: ComparedNodes): Promise<void> {
  if (thread.platform.node === undefined) return
  await until(thread, () => thread.nodes.areKnown)
  const answers = await askNodes(thread, compared === 'all')
  const inUse = answers.filter(({ isInUse }) => isInUse)
  const other = (inUse.length > 0 || compared === 'in use' ? inUse : answers).find(({ id }) => id !== local.id)
  if (other === undefined) return
  throw new StoreUnusable(
    `the nodes of a cluster must share one store, but this node has ${local.location}, and node ${other.node} has another one at ${other.location}; give all nodes the same \`store\`: postgres(url), or sqlite(path) on one machine`,
  )
}

/** Asks the other nodes for their stores, until all have answered or one has a store in use. */
function askNodes(thread: NodeThread, withDataDirs: boolean): Promise<Answer[]> {
  const { nodes, threadIds, calls } = thread
  const answers: Answer[] = []
  const isDecided = (): boolean => answers.some(({ isInUse }) => isInUse)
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
  while (!isDone() && !thread.phase.isStoppingAll) await new Promise<void>(done => thread.later(MEMBERS_POLL_MS, done))
}

const isIdentity = (value: unknown): value is StoreIdentity =>
  typeof (value as Partial<StoreIdentity> | null | undefined)?.location === 'string'
