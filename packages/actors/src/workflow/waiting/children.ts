// Starts and cancels the child runs of a run, by stored tells.
//
// Invariants:
// - The tell that starts a child is stored with the entry that names it, so the child starts exactly once.
// - A child answers each parent that waits for it with exactly one notice.
import { InvalidCall } from '../../core/errors.ts'
import type { TraceHeaders } from '../../core/trace.ts'
import type { AnyDefinition } from '../definition.ts'
import type { Request } from '../execution.ts'
import type { EarlierCall } from '../journal/journal.ts'
import type { Ledger, Task } from '../journal/ledger.ts'
import { runLimit } from '../limits/limits.ts'
import { warnIfMissing } from '../steps/missing-groups.ts'
import type { ResolvedLimit, Watcher } from '../run-state.ts'
import { CANCEL_CHILD, firstPermit, RETRY_CHILD, type RunStore, START_CHILD } from '../run-store.ts'
import type { RunKey } from '../status.ts'

/** How much of its parent's key a child's default key repeats. So the keys of a long chain do not grow. */
const MAX_PARENT_KEY_CHARS = 100

/** The argument of the handler that starts a child. Stored messages contain it. */
export interface ChildStart {
  readonly input: unknown
  /** In a retry: true if another call has started the child, whose journal need not fit this input. */
  readonly keepsInput?: boolean
  /** True if the parent run is in a retry with `force`, which applies to this child too. */
  readonly isForced?: true
  readonly parent: Watcher
  /** False if the parent does not wait for the child's end. */
  readonly isAwaited: boolean
  readonly trace?: TraceHeaders
  readonly reserved?: Reservation
}

/** A place in the queue of a limit, for the run that takes this id. If none does, its grant comes back. */
export interface Reservation {
  readonly id: string
  readonly limit: ResolvedLimit
}

/** Names the task's child, and starts it with the next commit. Throws NotStorable or InvalidCall. */
export function startChild(store: RunStore, ledger: Ledger, task: Task, earlier?: EarlierCall): void {
  const { entry } = task
  const { kind, definition, input, options } = task.call!.request as Extract<Request, { kind: 'child' | 'start' }>
  const { id, trace, isForced } = store.state
  const text = store.keyData.encode(input, 'input')
  const start: ChildStart = {
    input: store.keyData.decodeDetached(text),
    parent: watcherOf(store, task),
    isAwaited: kind === 'child',
    ...(trace !== undefined && { trace }),
  }
  const parentKey = store.keyData.key.slice(0, MAX_PARENT_KEY_CHARS).toWellFormed()
  const child = {
    group: options.group ?? entry.name,
    key: options.key ?? earlier?.child?.key ?? `${parentKey}/${id}-${entry.index}`,
  }
  if (kind === 'child' && child.group === store.keyData.group && child.key === store.keyData.key)
    throw new InvalidCall('the run would wait for itself')
  entry.child = child
  warnIfMissing(store.keyData, child)
  ledger.addChild(task)
  if (earlier?.child?.key === child.key) {
    const again = { ...start, ...(earlier.sharesChild && { keepsInput: true }), ...(isForced && { isForced }) }
    return ledger.defer(() => store.tell(child, RETRY_CHILD, again, earlier.isUndone === true), text.length)
  }
  ledger.defer(
    () => store.tell(child, START_CHILD, { ...start, ...reserve(store, definition, child, text) }),
    text.length,
  )
}

/** Requests the child's permit. Children start in any order, so their own requests would not keep the parent's. */
function reserve(
  store: RunStore,
  definition: AnyDefinition,
  child: RunKey,
  input: string,
): Pick<ChildStart, 'reserved'> {
  let limit: ResolvedLimit | undefined
  try {
    limit = runLimit(definition, child.group, () => store.keyData.decodeDetached(input))
  } catch {
    // the child's start fails in the same way, and reports it
  }
  if (limit === undefined) return {}
  const id = store.newRunId()
  store.acquire(firstPermit(limit, id), limit, false, child)
  return { reserved: { id, limit } }
}

/** Cancels the task's child with the next commit, unless that has been done. */
export function cancelChild(store: RunStore, ledger: Ledger, task: Task): void {
  const { child, isChildCancelled } = task.entry
  if (child === undefined || isChildCancelled) return
  task.entry.isChildCancelled = true
  ledger.touch(task)
  ledger.defer(() => store.tell(child, CANCEL_CHILD, watcherOf(store, task)))
}

function watcherOf({ keyData: { group, key }, state: { id } }: RunStore, { entry }: Task): Watcher {
  return { group, key, id, index: entry.index }
}
