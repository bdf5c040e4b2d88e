// Validates operations before they are stored. All stores reject the same operations, so a program that passes in
// simulation also passes on a database.
//
// Invariant: a valid operation has only names and numbers that every store holds unchanged. A driver would turn half a
// surrogate pair into U+FFFD, and so write to another key.
import type { Commit, MessageChange, StoreOperation } from './contract.ts'
import { MAX_GROUP_BYTES, nameProblem } from './names.ts'

/** The maximum characters in one commit, which must fit one SQL statement and one frame between threads. */
const MAX_COMMIT_CHARS = 48 * 2 ** 20
/** The estimated overhead of each item of an operation, such as a row or a tell, in addition to its text. */
const ITEM_CHARS = 32

/** Estimates an operation's size in characters, for the limits on commits and batches. */
export function sizeOf(operation: StoreOperation): number {
  let size = ITEM_CHARS + operation.group.length + operation.key.length
  if (operation.kind !== 'commit') return size
  const { state, rows, receipts, messages, tells, events } = operation
  size += state?.length ?? 0
  if (rows) for (const [name, value] of rows) size += ITEM_CHARS + name.length + (value?.length ?? 0)
  if (receipts) for (const { name, value } of receipts) size += ITEM_CHARS + name.length + value.length
  if (messages) {
    for (const change of messages) {
      size += ITEM_CHARS + change.name.length + (change.kind === 'remind' ? change.body.length : 0)
    }
  }
  if (tells) for (const { group, key, body } of tells) size += ITEM_CHARS + group.length + key.length + body.length
  if (events) for (const body of events) size += ITEM_CHARS + body.length
  if (operation.others) for (const other of operation.others) size += sizeOf(other)
  return size
}

/** Returns the reason why the first invalid operation is rejected, or undefined if all are valid. */
export function rejectionOf(operations: readonly StoreOperation[]): string | undefined {
  for (const operation of operations) {
    const problem = keyProblem(operation.group, operation.key) ?? contentProblem(operation)
    if (problem !== undefined) return problem
  }
  return undefined
}

function contentProblem(operation: StoreOperation): string | undefined {
  if (operation.kind === 'commit') return commitProblem(operation)
  if (operation.kind === 'inbox')
    return operation.names?.map(name => nameProblem('the name of a message', name)).find(Boolean)
  return 'name' in operation ? nameProblem(`the name of a ${operation.kind}`, operation.name) : undefined
}

function commitProblem(commit: Commit): string | undefined {
  const { version = 0, status, rows, receipts, messages, tells } = commit
  if (sizeOf(commit) > MAX_COMMIT_CHARS) return `a commit has at most ${MAX_COMMIT_CHARS} characters`
  if (version !== (version | 0)) return 'a version must be a 32-bit integer'
  let problem = integerProblem('an epoch', commit.epoch)
  if (status !== undefined) problem ??= nameProblem('a status', status, MAX_GROUP_BYTES)
  if (rows) for (const [name] of rows) problem ??= nameProblem('the name of a row', name)
  if (receipts) {
    for (const { name, expires } of receipts) {
      problem ??= nameProblem('the name of a receipt', name) ?? integerProblem('a time', expires)
    }
  }
  if (messages) for (const change of messages) problem ??= messageProblem(change)
  if (tells) for (const { group, key } of tells) problem ??= keyProblem(group, key)
  if (commit.others) problem ??= rejectionOf(commit.others)
  return problem
}

function messageProblem(change: MessageChange): string | undefined {
  const problem = nameProblem('the name of a message', change.name)
  if (problem !== undefined || change.kind === 'delete') return problem
  if (change.kind === 'fail') {
    const isCount = change.tries === (change.tries | 0) && change.tries >= 0
    return isCount ? integerProblem('a time', change.retryAt) : 'the tries of a message are a whole number from 0 on'
  }
  if (change.name.startsWith('~')) return 'the name of a reminder must not start with ~'
  return (
    integerProblem('a time', change.due) ??
    integerProblem('a time', change.wake ?? 0) ??
    nameProblem('the rule of a reminder', change.rule ?? '')
  )
}

function keyProblem(group: string, key: string): string | undefined {
  return nameProblem('the name of a group', group, MAX_GROUP_BYTES) ?? nameProblem('a key', key)
}

function integerProblem(what: string, number: number): string | undefined {
  return Number.isSafeInteger(number) ? undefined : `${what} must be an integer, not ${number}`
}
