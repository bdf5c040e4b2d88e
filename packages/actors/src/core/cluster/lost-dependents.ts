// Finds the actors of a leaving thread whose parent has moved away, and was then lost with its new node. They end with
// that parent wherever they are, as the keys of a shard do. A leave would otherwise not report them.
//
// Invariant: an actor is listed only if its parent's last known thread is lost, and the parent answers nowhere else.
import type { Address } from '../actors/address.ts'
import { nameWithKey } from '../actors/display-names.ts'
import { identify } from '../actors/keys.ts'
import { traitsOf } from '../behaviors/traits.ts'
import { shardThreadOf } from '../moving/key-batches.ts'
import { roleOf } from '../supervision/work-rules.ts'
import { withTimeout } from '../timeout.ts'
import type { Cell } from '../turns/cell.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import type { Left } from '../closing/unmoved-actors.ts'
import type { ClusterThread } from './thread.ts'

interface Family {
  readonly parent: Address
  readonly children: Set<Cell>
  /** For a shard: its sleeping keys, which have moved as a part of its state. */
  idleKeys?: () => Iterable<string>
}
/** For each thread, by parent: the child actors that it has hosted since its node began to leave. */
const familiesOfThread = new WeakMap<ClusterThread, Map<string, Family>>()

/** True if no store or replica has the actor's state. */
export function keepsStateInMemory(cell: Cell): boolean {
  return roleOf(cell) === 'actor' && cell.extra?.transactions === undefined && !managesOwnWork(cell)
}
export function noteChildren(core: ClusterThread, cells: readonly Cell[]): void {
  const families = familiesOfThread.get(core) ?? new Map<string, Family>()
  familiesOfThread.set(core, families)
  const familyOf = (parent: Address): Family =>
    families.get(parent.id) ?? families.set(parent.id, { parent, children: new Set() }).get(parent.id)!
  for (const cell of cells) {
    const { address, parent, state } = cell
    if (parent !== undefined && keepsStateInMemory(cell)) familyOf(parent).children.add(cell)
    const idleKeys = traitsOf(address.protocol)?.idleKeys
    if (idleKeys !== undefined && typeof state === 'object') familyOf(address).idleKeys = () => idleKeys(state as never)
  }
}

/** Lists this thread's actors whose parent was lost with another node. Waits up to `ms` for the parents to answer. */
export async function lostDependents(core: ClusterThread, ms: number): Promise<Left[]> {
  const { peers, routes, calls, threadIds, nodes } = core
  if (!nodes.someGone) return []
  const families = familiesOfThread.get(core) ?? new Map<string, Family>()
  const lostWith = async ({ parent, children, idleKeys }: Family, thread: number): Promise<Left[]> => {
    const answer = calls.ready(parent).then(
      () => true,
      () => false,
    )
    const tree = [...children]
    if ((await withTimeout(core, ms, answer)) ?? tree.every(({ status }) => status === 'moved')) return []
    const why = `its ancestor ${nameWithKey(identify(parent))} was lost with ${threadIds.describe(thread)}`
    const asleep = new Set(idleKeys?.())
    for (const cell of children) asleep.delete(identify(cell.address, cell).key!)
    for (const { address } of tree) for (const child of families.get(address.id)?.children ?? []) tree.push(child)
    const all = [
      ...tree.map(cell => identify(cell.address, cell)),
      ...asleep.values().map(key => ({ actor: parent.id, key })),
    ]
    return all.map(one => ({ ...one, why, lost: true }))
  }
  const lists = Array.from(families.values(), async family => {
    const [first] = family.children
    const thread = (first && shardThreadOf(first)) ?? routes.threadIdOf(family.parent)
    // A node that has left has reported its own losses.
    const isLost = peers.hasLost(thread) && nodes.infoOf(thread)?.state !== 'left'
    return isLost ? await lostWith(family, thread) : []
  })
  return (await Promise.all(lists)).flat()
}
