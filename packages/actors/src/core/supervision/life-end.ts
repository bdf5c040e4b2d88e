// Tells when the last code of an incarnation has ended. Its children and its `stopping` hook outlast its signal.
import { type Cell, NO_STATE } from '../turns/cell.ts'

/** Returns undefined unless the actor stops or restarts, and has such code. */
export function lifeEndOf(cell: Cell): Promise<void> | undefined {
  const { status, state, loaded } = cell
  if (status !== 'stopping' && !(status === 'waiting' && state !== NO_STATE)) return undefined
  const extra = cell.ensureExtra()
  const hasChildren = extra.firstChild !== undefined || Boolean(extra.remoteChildren?.size)
  if (!hasChildren && loaded!.behavior.stopping === undefined) return undefined
  return (extra.lifeEnd ??= Promise.withResolvers()).promise
}

export function noteLifeEnded({ extra }: Cell): void {
  if (extra!.lifeEnd === undefined) return
  extra!.lifeEnd.resolve()
  extra!.lifeEnd = undefined
}
