// Who hears of whose end.
//
// Invariants: a watcher hears of a watched actor's end exactly once, whether it ended before or after, on which thread,
// or with its thread; after unwatch it hears nothing. What it hears comes after the arguments it gave: how it ended.
// It hears of the end after the messages that the actor had sent it: the notice takes their way, and waits behind them.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { queueEnd } from '../turns/end-notices.ts'
import type { TroupeError } from '../errors.ts'
import { type Ended, Watch } from '../turns/own-calls.ts'
import { withWatcher } from '../turns/watchers.ts'
import { type SupervisionThread, threadOf } from './thread.ts'

export function watch(cell: Cell, address: Address, method: number, args: readonly unknown[]): void {
  const { more } = cell
  const { id } = address
  const known = (more.watching ??= new Map()).get(id)
  more.watching.set(id, new Watch(cell, address, method, args))
  more.touch()
  if (known !== undefined) known.cancelled = true
  // one that has ended says so again
  if (known === undefined || known.how !== undefined) threadOf(cell).calls.watch(address, cell.address)
}

export function unwatch(cell: Cell, address: Address): void {
  const found = cell.extra?.watching?.get(address.id)
  if (found === undefined) return
  cell.extra!.watching!.delete(address.id)
  cell.extra!.touch()
  cancel(found)
}
function cancel(watch: Watch): void {
  watch.cancelled = true
  if (watch.how === undefined) threadOf(watch.cell).calls.unwatch(watch.address, watch.cell.address)
}

/** An actor, if it still is, gets a watcher: one that has ended says so. */
export function watched(core: SupervisionThread, address: Address, cell: Cell | undefined, watcher: Address): void {
  if (cell === undefined) {
    const lost = core.peers.answersForLost(address.home) || core.peers.hasLost(core.routes.placeOf(address))
    return core.calls.ended(watcher, lost ? lostWith(address, address.home) : { actor: address.id, why: 'stopped' })
  }
  if (core.handoffs.departures.defers(cell, () => core.calls.watch(address, watcher))) return
  const { more } = cell
  more.watchers = withWatcher(more.watchers, watcher)
}

/** Ends all watches of a life that ends. */
export function forget(cell: Cell): void {
  cell.extra?.watching?.forEach(cancel)
  cell.extra?.watching?.clear()
}

/** The watched actor has ended: its watcher is told, if it still wants to know. */
export function ended(cell: Cell, how: Ended): void {
  const found = cell.extra?.watching?.get(how.actor)
  if (found === undefined || found.how !== undefined) return
  found.how = how
  queueEnd(cell, found)
}

export function tellWatchers(cell: Cell, why: 'stopped' | 'faulted', error: TroupeError | undefined): void {
  const watchers = cell.extra?.watchers
  if (watchers === undefined) return
  const actor = cell.address.id
  const how: Ended = error === undefined ? { actor, why } : { actor, why, error: error.message }
  for (const watcher of watchers.values()) threadOf(cell).calls.ended(watcher, how, cell)
}

/** How an actor has ended whose thread was lost. */
export function lostWith({ id, core }: Address, thread: number): Ended {
  return { actor: id, why: 'lost', error: core.nodes.lossOf(thread, what => what, {}).message }
}
