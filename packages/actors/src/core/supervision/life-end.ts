// Defers the release of what an actor holds until the last code of its incarnation has ended. Its children and its
// `stopping` hook outlast its signal.
//
// Invariant: a release is sent before anybody hears of the stop, and before that last code requests the same thing.
import type { Cell } from '../turns/cell.ts'

/** Returns false unless the actor stops or restarts, and has such code. `resource` names what is held. */
export function deferRelease(cell: Cell, resource: string, release: () => void): boolean {
  const { status, hasState, loaded } = cell
  if (status !== 'stopping' && !(status === 'waiting' && hasState)) return false
  const extra = cell.ensureExtra()
  const hasChildren = extra.firstChild !== undefined || Boolean(extra.remoteChildren?.size)
  if (!hasChildren && loaded!.behavior.stopping === undefined) return false
  ;(extra.deferredReleases ??= new Map()).set(release, resource)
  return true
}

/** Runs the actor's deferred releases, or only those of `resource`. */
export function runReleases({ extra }: Cell, resource?: string): void {
  for (const [release, held] of extra?.deferredReleases ?? [])
    if ((resource ?? held) === held && extra!.deferredReleases!.delete(release)) release()
}

/** Lets the code of an actor request what that actor, or an ancestor on this thread, holds only for its sake. */
export function releaseFor(cell: Cell, resource: string): void {
  for (let one: Cell | undefined = cell; one !== undefined; one = one.parent?.cell as Cell | undefined)
    runReleases(one, resource)
}
