// The store's thread does not inherit `--import`, so a test that must change its drivers adds the flag itself.
import { syncBuiltinESMExports } from 'node:module'
import threads, { type WorkerOptions } from 'node:worker_threads'

/** Loads a module into each store thread that this thread starts from now on. */
export function preloadInStoreThread(url: string): void {
  threads.Worker = class extends threads.Worker {
    constructor(file: string | URL, options: WorkerOptions = {}) {
      const execArgv = [...(options.execArgv ?? []), '--import', url]
      super(file, options.name === 'store' ? { ...options, execArgv } : options)
    }
  }
  syncBuiltinESMExports()
}
