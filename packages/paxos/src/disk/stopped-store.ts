// Opens the store in the data folder of a node that is not running, for tools that read it.
//
// Invariant: no folder is created, so a wrong path fails instead of reading as empty.
import { join } from 'node:path'
import { StoreError } from '@troupe/actors/hosting'
import { hasStore, openStore } from './open-store.ts'
import type { Store } from './store.ts'

/** Opens and locks the store. Returns undefined if the folder has none. Rejects with `in-use` while its node runs. */
export async function openStoppedStore(dataDir: string): Promise<Store | undefined> {
  const directory = join(dataDir, 'replicas')
  if (!hasStore(directory)) return undefined
  try {
    return await openStore(directory, { reserve: 0 })
  } catch (error) {
    if (!(error instanceof StoreError && error.code === 'in-use')) throw error
    throw new StoreError('in-use', `${dataDir} is in use: end the program that has it as its dataDir first`, error)
  }
}
