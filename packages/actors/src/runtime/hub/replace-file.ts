// Renames a file over another one.
//
// Windows refuses that while somebody has either file open, as a backup or a virus scanner does for a moment.
// Invariant: the rename is retried there for a limited time; any other failure is reported at once.
import { rename } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'

const RETRY_DELAYS_MS = [10, 20, 50, 100, 200, 500, 1_000]
const FILE_IS_OPEN_CODES = new Set(['EPERM', 'EACCES', 'EBUSY'])

export async function replaceFile(from: string, to: string): Promise<void> {
  for (const delay of process.platform === 'win32' ? RETRY_DELAYS_MS : []) {
    try {
      return await rename(from, to)
    } catch (error) {
      if (!FILE_IS_OPEN_CODES.has((error as NodeJS.ErrnoException).code ?? '')) throw error
      await sleep(delay)
    }
  }
  await rename(from, to)
}
