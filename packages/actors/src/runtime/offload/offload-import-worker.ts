// The file with which a thread that runs functions begins: it hands each run to offload-worker.ts.
//
// By import(), as Piscina `require`s this file: system/import-worker.ts says what that does under some loaders.
import type { Job, Outcome } from '../../core/offload/job.ts'

export async function run(job: Job): Promise<Outcome> {
  const thread = await import('./offload-worker.ts')
  return await thread.run(job)
}
