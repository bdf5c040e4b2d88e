// Finds the actors of a leaving thread whose parent has moved away, and was then lost with its new node. They end with
// that parent wherever they are, as the keys of a shard do. A leave would otherwise not report them.
//
// Invariant: an actor is listed only if its parent's last known thread is lost, and the parent answers nowhere else.
import type { Address } from '../actors/address.ts'
import { nameWithKey } from '../actors/display-names.ts'
import { identify } from '../actors/keys.ts'
import { shardThreadOf } from '../moving/key-batches.ts'
import { roleOf } from '../supervision/work-rules.ts'
import { withTimeout } from '../timeout.ts'
import type { Cell } from '../turns/cell.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import type { Left } from './left-behind.ts'
import type { ClusterThread } from './thread.ts'

/** For each thread: the child actors that it has hosted since its node began to leave. */
const childrenOfThread = new WeakMap<ClusterThread, Set<Cell>>()

/** True if no store or replica has the actor's state. */
export function keepsStateInMemory(cell: Cell): boolean {
  return roleOf(cell) === 'actor' && cell.extra?.transactions === undefined && !managesOwnWork(cell)
}
export function noteChildren(core: ClusterThread, cells: readonly Cell[]): void {
  const children = childrenOfThread.get(core) ?? new Set<Cell>()
  childrenOfThread.set(core, children)
  for (const cell of cells) if (cell.parent !== undefined && keepsStateInMemory(cell)) children.add(cell)
}

/** Lists this thread's actors whose parent was lost with another node. Waits up to `ms` for the parents to answer. */
export async function lostDependents(core: ClusterThread, ms: number): Promise<Left[]> {
  const { peers, routes, calls, threadIds, nodes } = core
  if (!nodes.someGone) return []
  const byParent = Map.groupBy(childrenOfThread.get(core) ?? [], ({ parent }) => parent!.id)
  const lostWith = async (parent: Address, thread: number): Promise<Left[]> => {
    const answer = calls.ready(parent).then(
      () => true,
      () => false,
    )
    const children = byParent.get(parent.id)!
    if ((await withTimeout(core, ms, answer)) ?? children.every(({ status }) => status === 'moved')) return []
    const why = `its ancestor ${nameWithKey(identify(parent))} was lost with ${threadIds.describe(thread)}`
    const tree = [...children]
    for (const { address } of tree) for (const child of byParent.get(address.id) ?? []) tree.push(child)
    return tree.map(cell => ({ ...identify(cell.address, cell), why, lost: true }))
  }
  const lists = Array.from(byParent.values(), async ([first]) => {
    const thread = shardThreadOf(first!) ?? routes.threadIdOf(first!.parent!)
    // A node that has left has reported its own losses.
    const isLost = peers.hasLost(thread) && nodes.infoOf(thread)?.state !== 'left'
    return isLost ? await lostWith(first!.parent!, thread) : []
  })
  return (await Promise.all(lists)).flat()
}
