// The entry file of an offload thread. It forwards the thread's task to offload-worker.ts.
//
// It uses import() because Piscina `require`s this file. system/import-worker.ts explains the problem with some
// loaders.
import type { OffloadTask } from './offload-protocol.ts'

const worker = import('./offload-worker.ts') // Loads while the main thread sends the task.
worker.catch(() => {}) // `serve` reports a failure to load.

export async function serve(task: OffloadTask): Promise<void> {
  return (await worker).serve(task)
}
