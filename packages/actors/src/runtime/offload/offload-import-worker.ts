// The entry file of an offload thread. It forwards each run to offload-worker.ts.
//
// It uses import() because Piscina `require`s this file. system/import-worker.ts explains the problem with some
// loaders.
import type { Job, JobOutcome } from '../../core/offload/job.ts'
import type { CloseResources } from './offload-worker.ts'

export async function run(task: Job | CloseResources): Promise<JobOutcome | string[]> {
  const thread = await import('./offload-worker.ts')
  return await thread.run(task)
}
