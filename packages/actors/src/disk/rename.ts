// Renames a file or a folder, also over an existing file.
//
// Windows refuses that while somebody has one of the files open, as a backup or a virus scanner does for a moment.
// Invariant: the rename is retried there for a limited time; any other failure is reported at once.
import { renameSync } from 'node:fs'
import { rename } from 'node:fs/promises'

const RETRY_DELAYS_MS = [10, 20, 50, 100, 200, 500, 1_000]
const FILE_IS_OPEN_CODES = new Set(['EPERM', 'EACCES', 'EBUSY'])

/** Renames a file or a folder. On Windows it tries again for 2 s while another program has a file of it open. */
export async function renameWithRetry(from: string, to: string): Promise<void> {
  for (const delay of retryDelays()) {
    try {
      return await rename(from, to)
    } catch (error) {
      if (!isFileOpen(error)) throw error
      await new Promise(resolve => setTimeout(resolve, delay))
    }
  }
  await rename(from, to)
}

/**
 * Like `renameWithRetry`, but blocks the thread while it waits. It is for rare writes that must finish before their
 * caller continues.
 */
export function renameWithRetrySync(from: string, to: string): void {
  for (const delay of retryDelays()) {
    try {
      return renameSync(from, to)
    } catch (error) {
      if (!isFileOpen(error)) throw error
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delay)
    }
  }
  renameSync(from, to)
}

const retryDelays = (): readonly number[] => (process.platform === 'win32' ? RETRY_DELAYS_MS : [])
const isFileOpen = (error: unknown): boolean => FILE_IS_OPEN_CODES.has((error as NodeJS.ErrnoException).code ?? '')
