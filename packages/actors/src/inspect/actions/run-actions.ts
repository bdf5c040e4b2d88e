// The actions on the runs of workflows: on one run, or on all that match a search.
//
// Invariant: only a run that the store has is called, so a misspelt key starts nothing.
import { type BulkChange, changeAllPages } from '../../workflow/retries/bulk.ts'
import { callHandler, nameOfKey } from './actor-actions.ts'
import { type ActionInput, type ActionResult, type Done, InspectError } from '../api.ts'
import type { Cluster } from '../questions/cluster.ts'
import { plural } from '../format.ts'
import type { StoreReader } from '../questions/store-reader.ts'
import type { KeyTarget } from '../views.ts'

/** Enough to tell `true` from `false` in a run's reply. */
const BOOLEAN_CHARS = 5
/** A page of runs needs a few asks in a row, each with its own deadline. */
const PAGE_TIMEOUT_MS = 120_000
const CHANGES = {
  retry: { done: 'retried', whyNot: 'it has not failed, and is not stuck' },
  delete: { done: 'deleted', whyNot: 'it has not ended; cancel it first' },
}

export class RunActions {
  readonly #cluster: Cluster
  readonly #reader: StoreReader
  readonly #showsState: boolean

  constructor(cluster: Cluster, reader: StoreReader, showsState: boolean) {
    this.#cluster = cluster
    this.#reader = reader
    this.#showsState = showsState
  }

  async change(change: BulkChange, { key, ...search }: ActionInput<'retryRuns'>): Promise<ActionResult<'retryRuns'>> {
    const [{ group, status, where }, { done, whyNot }] = [search, CHANGES[change]]
    if (key !== undefined) {
      if ((status ?? where) !== undefined)
        throw new InspectError('bad-request', 'name one run or a search, and not both')
      const args = search.force === true ? [{ force: true }] : []
      return {
        ...(await this.#callRun({ group, key }, change, args, `is ${done}`, whyNot)),
        count: 1,
        incomplete: null,
      }
    }
    const asked = { ...search, change, showsState: this.#showsState, now: this.#cluster.clock.wall() }
    const { count, incomplete = null } = await changeAllPages(async page => {
      const ask = await this.#reader.asker(PAGE_TIMEOUT_MS)
      return await ask('changeRuns', { ...asked, ...page }, group)
    })
    const rest = incomplete === null ? '' : ` Others may be left: ${incomplete}`
    return {
      message: `${plural(count, 'run')} of ${group} ${count === 1 ? 'is' : 'are'} ${done}.${rest}`,
      count,
      incomplete,
    }
  }

  resume(run: KeyTarget): Promise<Done> {
    return this.#callRun(run, 'resume', [], 'tries again', 'it is not stuck')
  }
  cancel({ force, ...run }: ActionInput<'cancel'>): Promise<Done> {
    if (force === true) return this.#callRun(run, 'terminate', [], 'has ended, and nothing is undone', 'it has ended')
    return this.#callRun(run, 'cancel', [], 'is cancelled, and undoes its steps', 'it has ended, or is ending')
  }
  signal({ name, value, ...run }: ActionInput<'signal'>): Promise<Done> {
    return this.#callRun(
      run,
      'signal',
      value === undefined ? [name] : [name, value],
      `has the signal ${name}`,
      'it has ended',
    )
  }

  async #callRun(
    { group, key }: KeyTarget,
    handler: string,
    args: unknown[],
    done: string,
    whyNot: string,
  ): Promise<Done> {
    const [target, name] = [{ group, key }, nameOfKey({ group, key })]
    const ask = await this.#reader.asker()
    // Any other actor may have a handler of the same name, and a misspelt key would be started.
    if ((await ask('runSummary', target)) === null) throw new InspectError('not-found', `there is no run ${name}`)
    const { text } = await callHandler(this.#cluster, target, handler, args, BOOLEAN_CHARS)
    if (text !== 'true') throw new InspectError('failed', `${handler} does nothing to the run ${name}: ${whyNot}`)
    return { message: `The run ${name} ${done}.` }
  }
}
