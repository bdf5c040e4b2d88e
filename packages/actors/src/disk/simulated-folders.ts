// Lets a simulation stand in for the file system below a node's `dataDir`. Hosts pass only paths, so they run unchanged.
import type { Disk } from './disk.ts'

export interface SimulatedFolders {
  /** The paths of all stores that have been opened. */
  readonly paths: readonly string[]
  /** Opens and locks the disk of a store. Throws a StoreError if it is in use. */
  open(path: string): { readonly disk: Disk; readonly unlock: () => void }
}

/** testing/simulation/disks.ts replaces `at`. It returns undefined for a real path. */
export const simulatedFolders = { at: (_path: string): SimulatedFolders | undefined => undefined }
