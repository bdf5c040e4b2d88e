// What the whole programs share: their input, their size, and the report that they print last.
import { readFileSync, writeSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'

export interface ProgramReport {
  /** A checksum of the program's output, which must be the same for all contenders. */
  readonly result: string
  readonly peakBytes: number
}

export const cores = availableParallelism()
/** The number of files, tiles or requests. */
export const size = Number(process.argv[2])
export const input = (name: string): string => join(import.meta.dirname, name)
export const sourceFiles = (): string[] =>
  (JSON.parse(readFileSync(input('files.json'), 'utf8')) as string[]).slice(0, size)

/** Calls `work` for each item, `limit` at a time. */
export async function each<T>(
  items: IterableIterator<T>,
  limit: number,
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  const takeItems = async (): Promise<void> => {
    for (const item of items) await work(item)
  }
  await Promise.all(Array.from({ length: limit }, takeItems))
}

export function finish(result: string | number): void {
  process.on('exit', () => {
    const report: ProgramReport = { result: String(result), peakBytes: 1024 * peakKibibytes() }
    writeSync(1, `${JSON.stringify(report)}\n`)
  })
}

export function peakKibibytes(): number {
  if (process.platform !== 'linux') return process.resourceUsage().maxRSS
  // On Linux, maxRSS starts at the size of the parent process.
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))![1])
}
