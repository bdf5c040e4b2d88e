// Keeps the nodes' copies of the list of nodes with data (storage/data-nodes.ts) equal, and adds nodes to it. It also
// spreads the deletions of groups (storage/deletions.ts).
//
// Invariant: a node gets the merged list before it is added, and is added to its own list before any other. That is how
// it can tell a lost disk from its first replica (storage/node-data.ts).
import type { Context } from '@troupe/actors'
import { nodeReplicasOf } from '../node-replicas.ts'
import { type DataNodes, isSameList, unionOf, withNode } from '../storage/data-nodes.ts'
import { type Deletion, mergeDeletions, newDeletions } from '../storage/deletions.ts'
import type { NodeData, NodeDataUpdate } from '../storage/node-data.ts'
import { askStore } from '../storage/store-queries.ts'
import type { Disks } from './hidden-groups.ts'

/** Sends an update to one node. Resolves with undefined if the node has no store, or is to be skipped. */
export type UpdateNode = (node: string, update: NodeDataUpdate) => Promise<NodeData | undefined>

const STORE_DEADLINE_MS = 30_000

export async function updateNode(
  by: Pick<Context, 'lookup'>,
  node: string,
  update: NodeDataUpdate,
): Promise<NodeData | undefined> {
  const registry = (await nodeReplicasOf(by, node)).with({ deadline: STORE_DEADLINE_MS })
  return await askStore(registry, { for: 'data nodes', ...update })
}

/** The merged list, and the latest answer of each node that has a copy. */
export class DataNodeSync implements Disks {
  readonly answers: Map<string, NodeData> = new Map()
  list: DataNodes = unionOf([])
  deletions: readonly Deletion[] = []
  readonly #send: UpdateNode

  private constructor(send: UpdateNode) {
    this.#send = send
  }
  /** Merges the lists of `nodes`, and stores the result on each of them. */
  static async of(nodes: readonly string[], send: UpdateNode): Promise<DataNodeSync> {
    const sync = new DataNodeSync(send)
    await Promise.all(nodes.map(node => sync.update(node, {})))
    await sync.publishDeletions([...sync.answers.values()].flatMap(({ deletions }) => deletions))
    // a node of an older release may have replicas without listing itself
    const lists = [...sync.answers].map(([node, { list, hasReplicas }]) =>
      hasReplicas && !list.nodes.includes(node) ? withNode(list, node, Infinity) : list,
    )
    await sync.publish(unionOf(lists))
    return sync
  }
  async update(node: string, update: NodeDataUpdate): Promise<void> {
    const answer = await this.#send(node, update)
    if (answer === undefined) this.answers.delete(node)
    else this.answers.set(node, answer)
  }
  /** Merges `changed` into the lists of all nodes. */
  async publish(changed: DataNodes): Promise<void> {
    const add = (this.list = unionOf([this.list, changed]))
    const outdated = [...this.answers].filter(([, { list }]) => !isSameList(list, add))
    await Promise.all(outdated.map(([node]) => this.update(node, { add, isRelayed: true })))
  }
  /** Merges `added` into the deletions of all nodes, which then delete their replicas of those groups. */
  async publishDeletions(added: readonly Deletion[]): Promise<void> {
    const deletions = (this.deletions = mergeDeletions([...this.deletions, ...added]))
    const outdated = [...this.answers].filter(([, known]) => newDeletions(deletions, known.deletions).length > 0)
    await Promise.all(outdated.map(([node]) => this.update(node, { deletions })))
  }
  /** Lists the nodes that have, or are about to get, a replica of a group of `replicas`. */
  async enlist(nodes: readonly string[], replicas: number): Promise<void> {
    const { list } = this
    const changed = nodes.reduce((all, node) => withNode(all, node, replicas), list)
    if (isSameList(changed, list)) return
    const added = nodes.filter(node => !list.nodes.includes(node) && this.answers.has(node))
    await Promise.all(added.map(node => this.update(node, { add: withNode(list, node, replicas) })))
    await this.publish(changed)
  }
}
