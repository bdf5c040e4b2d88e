// Refuses to give a run's result to a caller that has asked for other work under the same key.
//
// Invariant: inputs are compared as they are stored, whatever the order of their properties.
import { parseJson } from '../client/parse-json.ts'
import { KEY_REUSED } from '../core/actors/repeat.ts'
import { Refusal } from '../core/errors.ts'
import type { JsonText } from '../store/contract.ts'
import { ORIGINAL_RUN_INPUT_ROW, INPUT_ROW } from './journal/journal.ts'
import type { RunStore } from './run-store.ts'

/** Rejects unless the key's workflow run has started with this input, or is about to start again with it. */
export async function checkSameInput(store: RunStore, input: unknown): Promise<void> {
  const { keyData } = store
  const given = keyData.encode(input, 'input')
  const first = await originalRunInputOf(store)
  if (first === undefined || first === given || withSortedKeys(first) === withSortedKeys(given)) return
  const message = `the run ${keyData.group}/${keyData.key} has started with another input; use another key, or call result() for that run's result`
  throw new Refusal(KEY_REUSED, undefined, { message })
}

/** Returns a run's original input. Undefined if the run has called `continueAsNew` under a release before 0.9.0. */
async function originalRunInputOf(store: RunStore): Promise<JsonText | undefined> {
  const [next] = store.state.nextParents ?? []
  if (next !== undefined) return store.keyData.encode(next.input, 'input')
  const rows = new Map(await store.keyData.readRows({ prefix: INPUT_ROW, limit: 2 }))
  return rows.get(store.state.continued === undefined ? INPUT_ROW : ORIGINAL_RUN_INPUT_ROW)
}

function withSortedKeys(text: JsonText): string {
  return JSON.stringify(parseJson(text), (_, value: unknown) =>
    typeof value !== 'object' || value === null || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1))),
  )
}
