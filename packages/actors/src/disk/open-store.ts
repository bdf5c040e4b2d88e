// Opens a store in a directory, with an exclusive lock.
import { checkOptions } from '../client/check-options.ts'
import type { Disk } from './disk.ts'
import { lockDirectory } from './lock.ts'
import { makeDirectory, NodeDisk } from './node-disk.ts'
import { simulatedFolders } from './simulated-folders.ts'
import { Store, type StoreOptions } from './store.ts'

/** Small segment files for a store in a simulation, as the simulated disk copies a whole file at each write. */
const SIMULATED_STORE_OPTIONS: StoreOptions = { segment: 32_768 }

/** The constructor of `Store`, or of a subclass that interprets the stored data. */
export type StoreKind<S extends Store> = new (disk: Disk, options: StoreOptions, closed: () => void) => S

/**
 * Opens the store in a folder, and makes the folder if it does not exist. Rejects with a StoreError: `in-use` if
 * another process, thread or store has it open, `failed` if the disk cannot be read or written. Open it in the
 * `dataDir`, at most two folders deep, so that backups include it.
 */
export async function openStore<S extends Store = Store>(
  directory: string,
  options: StoreOptions = {},
  kind: StoreKind<S> = Store as unknown as StoreKind<S>,
): Promise<S> {
  checkOptions('openStore', options, { segment: 'count', reserve: 'whole' })
  const simulated = simulatedFolders.at(directory)?.open(directory)
  if (simulated === undefined) makeDirectory(directory)
  const unlock = simulated?.unlock ?? (await lockDirectory(directory))
  let disk: NodeDisk | undefined
  const release = (): void => {
    disk?.close()
    unlock()
  }
  try {
    const store = simulated
      ? new kind(simulated.disk, SIMULATED_STORE_OPTIONS, release)
      : new kind((disk = new NodeDisk(directory)), options, release)
    await store.sync()
    return store
  } catch (error) {
    release()
    throw error
  }
}
