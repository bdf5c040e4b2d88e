// `pnpm chaos persistent --store sqlite --without fence` loads this into its nodes. A statement that
// compares a key's epoch then matches any epoch.
import { DatabaseSync } from 'node:sqlite'
import { isMainThread } from 'node:worker_threads'
import { preloadInStoreThread } from '../../persistent/store-thread.ts'

if (isMainThread) preloadInStoreThread(import.meta.url)

const { prepare } = DatabaseSync.prototype
DatabaseSync.prototype.prepare = function (this: DatabaseSync, text: string) {
  return prepare.call(this, text.replace('and epoch = ?', 'and ? is not null'))
}
