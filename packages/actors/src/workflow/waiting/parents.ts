// What a child run knows of the runs that wait for it. Several parents share a child by giving the same key.
//
// Invariants:
// - A child is cancelled with the last parent that waits for it, unless somebody has started it without waiting.
// - No other parent sees that cancel: for one that comes later, the child starts again once it is undone.
import { beginAgain } from '../begin.ts'
import type { ChildStart } from './children.ts'
import { type RunOutcome, toStored } from '../journal/journal.ts'
import type { Watcher } from '../run-state.ts'
import type { RunStore } from '../run-store.ts'
import { Cancelled } from '../status.ts'

/** How much text the copies of an outcome may add to one commit. */
const MAX_OUTCOME_CHARS = 2 * 2 ** 20

/** Adds a parent to a run that has been started. */
export function addParent(store: RunStore, start: ChildStart): void {
  const { state } = store
  if (state.nextParents !== undefined) {
    state.nextParents.push(start)
    if (state.outcome !== undefined) serveNextParents(store)
  } else if (!start.isAwaited) state.isIndependent = true
  else if (state.outcome === undefined) (state.watchers ??= []).push(start.parent)
  else store.notify(start.parent, state.outcome)
}

/** Ends a parent's wait. Returns true instead if the run must be cancelled, and the parent waits for that. */
export function removeParent(store: RunStore, parent: Watcher): boolean {
  const { state } = store
  const { watchers = [], nextParents = [], owner = state.parent } = state
  const isParent = (other: Watcher | undefined): boolean => other?.id === parent.id && other.index === parent.index
  if (isParent(owner) && watchers.length === 1 && !state.isIndependent) return true
  if (!remove(watchers, isParent) && !remove(nextParents, next => isParent(next.parent))) return false
  if (isParent(owner)) state.owner = watchers[0]
  store.notify(parent, { error: toStored(Cancelled()) })
  return false
}

/** Starts a run that has ended again, if parents have come since the others left it. They share a termination. */
export function serveNextParents(store: RunStore): void {
  const { nextParents = [], isTerminated } = store.state
  const [first] = nextParents
  if (first === undefined) return
  delete store.state.nextParents
  if (!isTerminated)
    beginAgain(store, first.input, { parent: first.parent, ...(first.trace && { trace: first.trace }) })
  for (const start of nextParents) addParent(store, start)
}

/** Commits the outcome to some parents ahead of the run's end, and returns false if the end has room for all. */
export function notifySomeParents(store: RunStore, outcome: RunOutcome, commit: (change: () => void) => void): boolean {
  const { keyData, state } = store
  const { watchers = [] } = state
  const count = watchers.length > 1 ? Math.ceil(MAX_OUTCOME_CHARS / keyData.encode(outcome).length) : 1
  if (watchers.length <= count) return false
  commit(() => {
    state.isEnding = true
    for (const watcher of watchers.splice(0, count)) store.notify(watcher, outcome)
  })
  return true
}

function remove<T>(list: T[], fits: (item: T) => boolean): boolean {
  const at = list.findIndex(fits)
  return at >= 0 && list.splice(at, 1).length > 0
}
