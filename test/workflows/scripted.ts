// Workflows whose code a test supplies, so that it can deploy other code between two starts of a system. They need all
// actors on the test's own thread, as in a simulation or with `threads: 0`.
import type { Keyed, Ref, System } from '@troupe/actors'
import { type Limit, type RunInfo, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'

export type Ctx = WorkflowContext<Record<string, unknown>>
export type Script = (ctx: Ctx, input: any) => Promise<unknown>

const missing: Script = () => Promise.reject(new Error('the test has given no code'))

/** The code that is deployed, the limit of `job`, and what the steps have done. */
export const deployed = { job: missing, part: missing, limit: undefined as Limit | undefined }
export const done: string[] = []

export function reset(): void {
  Object.assign(deployed, { job: missing, part: missing, limit: undefined })
  done.length = 0
}

export const job = workflow(import.meta, {
  name: 'job',
  limit: () => deployed.limit,
  run: (ctx: Ctx, input: unknown) => deployed.job(ctx, input),
})
/** A second workflow, for children. */
export const part = workflow(import.meta, {
  name: 'part',
  run: (ctx: Ctx, input: unknown) => deployed.part(ctx, input),
})

export type Run = Ref<typeof job>

/** Spawns both groups, and returns that of `job`. */
export async function spawnJobs(system: System): Promise<Keyed<typeof job>> {
  await system.spawn(sharded(part, { shards: 2 }))
  return await system.spawn(sharded(job, { shards: 2 }))
}

/** A step that records that it has run, and whose undo does so too. It returns its name. */
export function act(ctx: Ctx, name: string): Promise<string> {
  return ctx.step(name, () => (done.push(name), name), { undo: () => done.push(`undo ${name}`) })
}

/** Collects the errors and warnings that a system logs, which it would otherwise print. */
export function logsOf(system: System): string[] {
  const lines: string[] = []
  system.on('log', ({ text }) => lines.push(text))
  return lines
}

/** Polls a run's status until it fits. */
export async function until(
  run: Run,
  fits: (info: RunInfo) => boolean,
  sleep: (ms: number) => Promise<void>,
): Promise<RunInfo> {
  for (let pause = 1; ; pause = Math.min(100, pause * 2)) {
    const info = await run.ask.status()
    if (fits(info)) return info
    await sleep(pause)
  }
}

export const waitsFor =
  (kind: string) =>
  ({ steps }: RunInfo): boolean =>
    steps.some(step => step.kind === kind && step.status === 'waiting')
export const isStuck = ({ status }: RunInfo): boolean => status === 'stuck'
