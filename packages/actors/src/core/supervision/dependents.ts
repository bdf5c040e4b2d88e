// Finds and notifies the local actors that depend on actors of a lost thread: their watchers, parents and children.
//
// Invariant: dependents are collected before the lost thread has a replacement, and kept until it can be queried.
import type { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { runInBatches } from './loss-backlog.ts'
import { type SupervisionThread, threadOf } from './thread.ts'

export interface Dependents {
  readonly watches: [Cell, Address][]
  /**
   * Local actors' watches of actors that live on third threads, or have ended. They are renewed too, since the watch or
   * its notice may have been lost with the dead thread.
   */
  readonly otherWatches: [Cell, Address][]
  readonly parentless: Cell[]
  readonly children: [Cell, Address][]
}

export function dependentsOf({ routes, directory, platform }: SupervisionThread, thread: number): Dependents {
  const dependents: Dependents = { watches: [], otherWatches: [], parentless: [], children: [] }
  for (const cell of directory) {
    const { extra, parent } = cell
    for (const { address } of extra?.watching?.values() ?? []) {
      const threadId = routes.threadIdOf(address)
      if (threadId === thread) dependents.watches.push([cell, address])
      else if (threadId !== platform.thread || directory.at(routes.of(address)) === undefined)
        dependents.otherWatches.push([cell, address])
    }
    for (const child of extra?.remoteChildren?.values() ?? []) {
      if (routes.threadIdOf(child) === thread) dependents.children.push([cell, child])
    }
    if (parent !== undefined && routes.threadIdOf(parent) === thread) dependents.parentless.push(cell)
  }
  return dependents
}

/**
 * Rechecks the watched actors, children and parent of an actor that has moved here, as it may have missed their loss
 * while in transit. If any node was lost, checks all that run on other threads, because this thread's routes may be
 * stale. For an actor from another node, also checks those on this thread, which may have stopped meanwhile.
 */
export function recheckRelatives(cell: Cell, isFromRemoteNode: boolean): void {
  const core = threadOf(cell)
  const { address, parent, extra } = cell
  const { nodes, platform, routes, peers } = core
  const isAsked = (relative: Address): boolean => {
    const threadId = routes.threadIdOf(relative)
    return isFromRemoteNode || peers.hasNoReplacement(threadId) || (nodes.someGone && threadId !== platform.thread)
  }
  for (const { how, address: watched } of extra?.watching?.values() ?? []) {
    if (how === undefined && isAsked(watched)) core.calls.watch(watched, address)
  }
  for (const child of [...(extra?.remoteChildren?.values() ?? [])]) if (isAsked(child)) askForChild(cell, child)
  if (parent !== undefined && isAsked(parent)) askForParent(cell, parent)
}

/**
 * After a thread has died for good: notifies the local watchers of its actors, removes its actors from their parents'
 * children, and stops their local children.
 */
export function notifyDependents(
  core: SupervisionThread,
  { watches, otherWatches, parentless, children }: Dependents,
): void {
  renewWatches(core, [...watches, ...otherWatches])
  for (const [cell, child] of children) askForChild(cell, child)
  for (const cell of parentless) askForParent(cell, cell.parent!)
}
function askForChild(cell: Cell, child: Address): void {
  const core = threadOf(cell)
  const { address, extra } = cell
  if (core.peers.hasNoReplacement(core.routes.threadIdOf(child))) extra?.remoteChildren?.delete(child.id)
  else core.calls.parented(child, address)
}
function askForParent(cell: Cell, parent: Address): void {
  const core = threadOf(cell)
  if (core.peers.hasNoReplacement(core.routes.threadIdOf(parent))) core.lifecycle.requestStop(cell, false)
  else core.calls.orphaned(parent, cell)
}

/** The watches that each thread has yet to renew. Each is listed once, although every thread of a lost node adds it. */
const pendingRenewals = new WeakMap<SupervisionThread, Map<Cell, Set<Address>>>()

function renewWatches(core: SupervisionThread, watches: Dependents['watches']): void {
  const pending = pendingRenewals.get(core) ?? new Map<Cell, Set<Address>>()
  for (const [cell, address] of watches) pending.set(cell, (pending.get(cell) ?? new Set<Address>()).add(address))
  pendingRenewals.set(core, pending)
  runInBatches(core, renewals(core, pending))
}
function* renewals({ calls }: SupervisionThread, pending: Map<Cell, Set<Address>>): Iterator<void> {
  for (const [cell, addresses] of pending) {
    for (const address of addresses) if (addresses.delete(address)) yield calls.watch(address, cell.address)
    pending.delete(cell)
  }
}

/** A search for orphans first waits for more requests, about as long as a pass over the thread's actors takes. */
const [ACTORS_PER_MS, MAX_GATHER_MS] = [500, 50]
/** The next search of each thread for orphans. It fills a list of children for each serial of an ended parent. */
const orphanSearches = new WeakMap<SupervisionThread, Map<number, Cell[]>>()

/**
 * Stops the local children of the given ended parents. Resolves when they have stopped. Calls that arrive together share
 * one pass over the thread's actors, because a lost node causes a call for each of its singletons.
 */
export async function endChildren(core: SupervisionThread, parents: readonly ActorRef[]): Promise<void> {
  const search = orphanSearches.get(core) ?? new Map<number, Cell[]>()
  orphanSearches.set(core, search)
  for (const { address } of parents) search.set(address.serial, [])
  const gatherMs = Math.min(Math.floor(core.directory.size / ACTORS_PER_MS), MAX_GATHER_MS)
  if (gatherMs > 0) await core.sleep(gatherMs)
  if (orphanSearches.get(core) === search) {
    orphanSearches.delete(core)
    for (const cell of core.directory) if (cell.parent !== undefined) search.get(cell.parent.serial)?.push(cell)
  }
  const left = parents.flatMap(({ address }) =>
    search.get(address.serial)!.filter(cell => address.equals(cell.parent!)),
  )
  await Promise.all(left.map(cell => new Promise<void>(done => core.lifecycle.requestStop(cell, false, done))))
}
