// The points at which a test kills a process: before and after each effect, and each write of the store.
//
// The workflow's threads and the store's thread all load this file. They count the points together, in shared memory.
// The store's writes are found by wrapping its drivers, so Troupe needs no hook.
import { createRequire } from 'node:module'
import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'
import { preloadInStoreThread } from './store-thread.ts'

const SHARED = 'points before the crash'
/** How many points are left until the crash. With 0 or less there is none. */
const left = (getEnvironmentData(SHARED) as Int32Array | undefined) ?? new Int32Array(new SharedArrayBuffer(4))
setEnvironmentData(SHARED, left)

/** The process gets SIGKILL at the n-th point from now on. */
export function crashAt(n: number): void {
  Atomics.store(left, 0, n)
}

export function crashPoint(): void {
  if (Atomics.sub(left, 0, 1) === 1) process.kill(process.pid, 'SIGKILL')
}

function wrapSqlite(): void {
  const { prepare } = DatabaseSync.prototype
  let isWriting = false
  DatabaseSync.prototype.prepare = function (this: DatabaseSync, text: string): StatementSync {
    const statement = prepare.call(this, text)
    if (!/^(begin|commit)/.test(text)) return statement
    const run = statement.run.bind(statement)
    statement.run = () => {
      if (text.startsWith('begin')) isWriting = text === 'begin immediate'
      const isCommit = isWriting && text === 'commit'
      if (isCommit) crashPoint()
      const result = run()
      if (isCommit) crashPoint()
      return result
    }
    return statement
  }
}

function wrapPostgres(): void {
  type Query = (this: unknown, statement: { text?: string }, ...rest: unknown[]) => Promise<unknown>
  const require = createRequire(new URL('../../packages/actors/package.json', import.meta.url))
  const { prototype } = (require('pg') as { Client: { prototype: { query: Query } } }).Client
  const { query } = prototype
  prototype.query = function (statement, ...rest) {
    if (!/exchange|commit_states/.test(statement.text ?? '')) return query.call(this, statement, ...rest)
    crashPoint()
    return query.call(this, statement, ...rest).finally(crashPoint)
  }
}

if (isMainThread) preloadInStoreThread(import.meta.url)
wrapSqlite()
wrapPostgres()
