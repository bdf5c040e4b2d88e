// Takes the rows, reminders and tells out of a batch's commits, so that format 3 writes each kind in one statement.
//
// Invariants:
// - A commit gives up all its lists or none, and only if their order cannot matter.
// - Each item starts with the position of its commit, from 1. It is written only if that commit is not fenced.
import type { Commit, JsonText, StoreOperation } from '../../contract.ts'

type Item<Fields extends unknown[]> = [commit: number, group: string, key: string, ...Fields]

interface BulkWrites {
  rows?: Item<[name: string, value: JsonText]>[]
  deletedRows?: Item<[name: string]>[]
  reminders?: Item<[name: string, due: number, wake: number, rule: string | null, body: JsonText]>[]
  deletedMessages?: Item<[name: string]>[]
  tells?: Item<[body: JsonText]>[]
}

/** A commit that has given up its lists has the kind `state`. */
export function splitBulkWrites(operations: readonly StoreOperation[]): [operations: object[], bulk: BulkWrites] {
  const bulk: BulkWrites = {}
  const rest: object[] = []
  for (const operation of operations) {
    if (operation.kind === 'commit' && fitsBulk(operation)) {
      const { group, key, epoch, version = 0, status, state, index } = operation
      addItems(bulk, operation, rest.push({ kind: 'state', group, key, epoch, version, status, state, index }))
    } else rest.push(operation)
  }
  return [rest, bulk]
}

function fitsBulk({ state, forget, others, receipts, events, messages = [] }: Commit): boolean {
  if (state === undefined || forget || others || receipts || events) return false
  const names = new Set<string>()
  for (const change of messages) {
    if (change.kind === 'fail' || (change.kind === 'remind' && change.keepTime)) return false
    names.add(change.name)
  }
  return names.size === messages.length
}

function addItems(bulk: BulkWrites, { group, key, rows, messages = [], tells = [] }: Commit, at: number): void {
  for (const [name, value] of new Map(rows)) {
    if (value === null) (bulk.deletedRows ??= []).push([at, group, key, name])
    else (bulk.rows ??= []).push([at, group, key, name, value])
  }
  for (const change of messages) {
    if (change.kind === 'remind') {
      const { name, due, wake = due, rule = null, body } = change
      ;(bulk.reminders ??= []).push([at, group, key, name, due, wake, rule, body])
    } else (bulk.deletedMessages ??= []).push([at, group, key, change.name])
  }
  for (const tell of tells) (bulk.tells ??= []).push([at, tell.group, tell.key, tell.body])
}
