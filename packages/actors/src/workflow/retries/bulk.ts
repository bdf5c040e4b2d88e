// `retryRuns` and `deleteRuns`: change all runs of a workflow that match a query, a page at a time.
//
// Invariants:
// - Pages follow the order of the keys. So a run that fails again at once is not retried a second time.
// - Runs that wait for a limit are put off until all pages are read, and then retried in the order of their queues.
// - A run is changed only if it still has the status that was asked for.
import { checkOptions } from '../../client/check-options.ts'
import type { KeyedRefs, RoutedRef } from '../../core/actors/keyed-ref.ts'
import { InvalidCall, messageOf } from '../../core/errors.ts'
import type { Keyed } from '../../hosting/hosted.ts'
import { type FieldsOf, findKeys, type Where } from '../../persistent/indexes/find-keys.ts'
import { groupIndex } from '../../persistent/indexes/group-index.ts'
import { checkPersistentGroup } from '../../persistent/keys.ts'
import { PersistentThread, type StoringThread } from '../../persistent/thread.ts'
import { compareQueued, type QueuedRun, queuedRunOf } from './queue-order.ts'
import type { RetryOptions, RunChange } from './retry-handlers.ts'
import { CHANGE_IF, START_CHILD } from '../run-store.ts'

const PAGE_RUNS = 100
const STATUSES = { retry: ['failed', 'stuck'], delete: ['failed', 'done', 'cancelled', 'stuck', 'queued'] }
/** The handlers that end a run before it is deleted. A stuck one may have no code that could undo its steps. */
const ENDED_BY: Readonly<Record<string, RunChange>> = { stuck: 'terminate', queued: 'cancel' }

export type BulkChange = keyof typeof STATUSES

/** The result of `retryRuns` and `deleteRuns`. */
export interface ChangedRuns {
  /** How many runs were retried or deleted. */
  readonly count: number
  /** Why some runs that match may be left: they did not answer, their retry needs `force`, or the index has changed. */
  readonly incomplete?: string | undefined
}
export interface ChangedPage extends ChangedRuns {
  readonly next?: string | undefined
  /** The runs that were put off. */
  readonly queued?: readonly QueuedRun[]
}
/** Which runs to change. */
export interface PageRequest extends RetryOptions {
  readonly after?: string | undefined
  readonly putsOffQueued?: true
  /** Runs that were put off, in their order. They take the place of a page. */
  readonly queued?: readonly QueuedRun[]
}

/**
 * Retries the failed runs of a workflow, or those that match: `await retryRuns(orders, { where: { step: 'charge' } })`.
 * With the status `'stuck'`, it resumes those. They keep their order in a queue. It does not wait for their
 * ends. `force` is that of a run's `retry`. Rejects with InvalidCall, and like `findKeys` for an incomplete index.
 */
export function retryRuns<B>(
  group: Keyed<B>,
  options: { readonly where?: Where<FieldsOf<NoInfer<B>>>; readonly force?: boolean } = {},
): Promise<ChangedRuns> {
  return changeRuns(group, 'retry', options)
}

/**
 * Deletes the runs of a workflow that match. `where` must name a status. Stuck runs are terminated first, queued ones
 * cancelled, and running ones cannot be deleted. Rejects like `retryRuns`.
 */
export function deleteRuns<B>(
  group: Keyed<B>,
  options: { readonly where: Where<FieldsOf<NoInfer<B>>> },
): Promise<ChangedRuns> {
  return changeRuns(group, 'delete', options)
}

async function changeRuns(
  group: unknown,
  change: BulkChange,
  options: RetryOptions & { where?: object },
): Promise<ChangedRuns> {
  const refs = checkPersistentGroup(`${change}Runs`, group)
  checkOptions(`${change}Runs`, options, { where: 'object', force: 'boolean' })
  if (change !== 'retry') checkOptions(`${change}Runs`, options, ['where'])
  const { store } = PersistentThread.of(refs.group.core as StoringThread)
  const { status, others } = checkWhere(refs, change, { ...options.where })
  // Wait for a complete index first, so that no run is changed unless all matching runs can be found.
  if (Object.keys(others).length > 0)
    await findKeys(group as Keyed<unknown>, { where: { ...others, status }, limit: 1 })
  return await changeAllPages(page =>
    store.query(`${change}Runs`, () =>
      changePage(refs, change, { ...options.where }, { ...page, force: options.force }),
    ),
  )
}

export async function changeAllPages(change: (page: PageRequest) => Promise<ChangedPage>): Promise<ChangedRuns> {
  const pages: ChangedPage[] = []
  do pages.push(await change({ after: pages.at(-1)?.next, putsOffQueued: true }))
  while (pages.at(-1)!.next !== undefined)
  const queued = pages.flatMap(page => page.queued ?? []).toSorted(compareQueued)
  for (let at = 0; at < queued.length; at += PAGE_RUNS)
    pages.push(await change({ queued: queued.slice(at, at + PAGE_RUNS) }))
  return {
    count: pages.reduce((sum, { count }) => sum + count, 0),
    incomplete: pages.find(page => page.incomplete !== undefined)?.incomplete,
  }
}

export async function changePage(
  refs: KeyedRefs,
  change: BulkChange,
  where: Where,
  { after, putsOffQueued, queued, force }: PageRequest,
): Promise<ChangedPage> {
  const { status, others } = checkWhere(refs, change, where)
  const apply = (run: RoutedRef): Promise<boolean> => changeRun(run, change, status, { force })
  if (queued !== undefined)
    return await changeLists(refs, apply, [...Map.groupBy(queued, ({ queue }) => queue).values()])
  const { items, next, incomplete } = await findPage(refs, status, others, after)
  const putOff =
    change === 'retry' && putsOffQueued ? await Promise.all(items.map(({ key }) => peekQueued(refs, key))) : []
  const lists = items.flatMap((item, at) => (putOff[at] === undefined ? [[item]] : []))
  const { count, incomplete: why = incomplete?.why } = await changeLists(refs, apply, lists)
  return { count, next, incomplete: why, queued: putOff.filter(run => run !== undefined) }
}

function checkWhere(refs: KeyedRefs, change: BulkChange, where: Where): { status: string; others: Where } {
  if (!refs.protocol.methods.has(START_CHILD)) throw new InvalidCall(`'${refs.group.name}' is no workflow`)
  const { status = change === 'retry' ? 'failed' : undefined, ...others } = where
  if (typeof status === 'string' && STATUSES[change].includes(status)) return { status, others }
  throw new InvalidCall(`name the status of the runs to ${change}; it must be one of ${STATUSES[change].join(', ')}`)
}

async function peekQueued({ group: { core, name: group } }: KeyedRefs, key: string): Promise<QueuedRun | undefined> {
  const stored = await PersistentThread.of(core as StoringThread).store.peek({ group, key })
  return stored === null ? undefined : queuedRunOf(key, stored.state)
}

/** Works off the lists side by side, and each in its order. */
async function changeLists(
  refs: KeyedRefs,
  apply: (run: RoutedRef) => Promise<boolean>,
  lists: readonly (readonly { key: string }[])[],
): Promise<ChangedRuns> {
  let count = 0
  let incomplete: string | undefined
  const changeList = async (list: readonly { key: string }[]): Promise<void> => {
    for (const { key } of list) {
      try {
        if (await apply(refs.at(key))) count++
      } catch (error) {
        incomplete = `${refs.group.name}/${key} could not be changed: ${messageOf(error)}`
      }
    }
  }
  await Promise.all(lists.map(changeList))
  return { count, incomplete }
}

async function findPage(
  { group: { core, name: group } }: KeyedRefs,
  status: string,
  where: Where,
  after: string | undefined,
): Promise<{ items: readonly { key: string }[]; next: string | undefined; incomplete?: { why: string } | undefined }> {
  const { store, scope } = PersistentThread.of(core as StoringThread)
  const page = { after, limit: PAGE_RUNS }
  if (Object.keys(where).length > 0)
    return await groupIndex(scope, group).find({ where: { ...where, status }, orderBy: 'status', ...page })
  const { items, more } = await store.keys({ group, status, ...page })
  return { items, next: more ? items.at(-1)!.key : undefined }
}

async function changeRun(run: RoutedRef, change: BulkChange, status: string, options: RetryOptions): Promise<boolean> {
  const changeIf = async (...args: [string, RunChange]): Promise<boolean> =>
    (await run.askUnknown(CHANGE_IF, [...args, options])) === true
  const ending = change === 'delete' ? ENDED_BY[status] : undefined
  if (ending === undefined) return await changeIf(status, change)
  if (!(await changeIf(status, ending))) return false
  await run.askUnknown('result', []).catch(() => {}) // it throws Cancelled
  return await changeIf('cancelled', 'delete')
}
