// Opens the store of a node's replicas.
import { openStore as open, type StoreOptions } from '@troupe/actors/hosting'
import { Store } from './store.ts'

export { hasStoreFolder as hasStore } from '@troupe/actors/internal'

/**
 * Opens the store in a folder, and makes the folder if it does not exist. Rejects with a StoreError: `in-use` if
 * another process, thread or store has it open, `failed` if the disk cannot be read or written.
 */
export function openStore(directory: string, options: StoreOptions = {}): Promise<Store> {
  return open(directory, options, Store)
}
