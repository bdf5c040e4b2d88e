// Loads the journal of a run, and first empties it if the run starts over. For a retry, a plan takes its place.
//
// Invariants:
// - A journal may be too long for one commit. The state says which stage is due, and a stage can be repeated.
// - The plan is stored completely before the first entry is deleted.
import type { JsonText } from '../../store/contract.ts'
import { earlierRow, isOutdatedRow, type Journal, noticeRow, readJournal, RETRY_GUARD_ROW } from './journal.ts'
import { Ledger } from './ledger.ts'
import type { TryOut } from './replay.ts'
import { planRetry } from '../retries/retry-plan.ts'
import type { RunStore } from '../run-store.ts'

/** Loads a run's journal, rewound for a pending retry. If that is refused, it stays whole and `mismatch` says why. */
export async function loadJournal(store: RunStore, tryOut: TryOut): Promise<Journal & { readonly mismatch?: string }> {
  const { keyData } = store
  const rows = await keyData.readRows({ limit: Infinity })
  const { failure, isRewinding, retries = 0 } = store.state
  const isPlanning = isRewinding === true && failure !== undefined
  const journal = readJournal(rows, text => keyData.decodeDetached(text), isPlanning ? retries - 1 : retries)
  if (!isRewinding) return journal
  if (isPlanning) {
    const { calls, mustFit, objection } = planRetry(journal, failure)
    const { isCancelled, isForced } = store.state
    const refused = isForced ? undefined : objection
    const mismatch = isCancelled ? undefined : (refused ?? (await tryOut({ ...journal, ended: mustFit })).mismatch)
    if (mismatch !== undefined) return { ...journal, mismatch }
    const plan = calls.map(call => [earlierRow(retries, call.id), keyData.encode(call)] as const)
    await writeRows(store, plan, () => delete store.state.failure)
  }
  const outdated = [
    ...rows.map(([name]) => name).filter(name => isOutdatedRow(name, retries)),
    // the end of a child names an entry by its index, which the new journal gives to another
    ...journal.notices.filter(([, { kind }]) => kind === 'child').map(([number]) => noticeRow(number)),
    // a retry needs its guard until it has caught up
    ...(retries === 0 ? [RETRY_GUARD_ROW] : []),
  ]
  const deletions = outdated.map(name => [name, null] as const)
  await writeRows(store, deletions, () => delete store.state.isRewinding)
  return await loadJournal(store, tryOut)
}

/** Writes rows in as many commits as that takes, and calls `finish` in the last one. */
async function writeRows(
  store: RunStore,
  rows: readonly (readonly [name: string, text: JsonText | null])[],
  finish: () => void,
): Promise<void> {
  const { keyData } = store
  const ledger = new Ledger(store, { input: undefined, ended: [], open: [], notices: [] })
  const commit = (): Promise<void> => {
    keyData.transact(() => ledger.write())
    return new Promise((resolve, reject) => keyData.afterCommit(error => (error ? reject(error) : resolve())))
  }
  for (const [name, text] of rows) {
    ledger.setRow(name, text)
    if (ledger.isFull) await commit()
  }
  ledger.defer(finish)
  await commit()
}
