// The entry file of a host thread. It passes the task on to worker.ts.
//
// Piscina loads this file with `require`. Under a loader such as tsx, that gives a second instance of the package,
// which does not know the behaviors of users' modules. So everything else is loaded with import(). If the program
// itself requires the package, Piscina gets worker.ts directly.
import type { HostTask } from '../runtime/threads/workers.ts'

const worker = import('./worker.ts') // Loads while the main thread prepares the task.
worker.catch(() => {}) // `host` reports a failure to load.

export async function host(task: HostTask): Promise<void> {
  await (await worker).host(task)
}
