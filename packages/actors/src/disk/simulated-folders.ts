// Lets a simulation stand in for the file system below a node's `dataDir`. Hosts pass only paths, so they run unchanged.
import type { Disk } from './disk.ts'

export interface SimulatedFolders {
  /** The folders of all stores that have been opened on simulated disks. */
  readonly paths: readonly string[]
  /** Opens and locks the disk of a store. Throws a StoreError if it is in use. */
  open(path: string): { readonly disk: Disk; readonly unlock: () => void }
}

/** Finds the simulated file system for a path, if it has one. testing/simulation/disks.ts replaces `at`. */
export const simulatedFolders = { at: (_path: string): SimulatedFolders | undefined => undefined }
