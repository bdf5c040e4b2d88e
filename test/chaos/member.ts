// What each process that `pnpm chaos` starts begins with: it becomes the node that it is told to be, tells the first
// process what must not happen, and ends with it, or when the others have declared it down.
import { createSystem, type System, type SystemOptions } from '@troupe/actors'
import { INJECTED } from './injected.ts'
import { EXPELLED, type News } from './processes.ts'

/** The first process may have ended at this moment: then this one is about to. */
export const tell = (news: News): void => void process.send?.(news, () => {})

/** What replicas say of disks that are made to fail. A store has words of its own for one that is full. */
const OF_DISKS = new RegExp(`${INJECTED}|the disk is full`)

/** Options that replace those which the process was told, or a function that derives them from these and its role. */
type Change = SystemOptions | ((options: SystemOptions, role: unknown) => SystemOptions)

/** `role`: what it was told besides. */
export async function member(change: Change = {}): Promise<{ system: System; role: unknown }> {
  process.once('disconnect', () => process.exit())
  process.on('SIGINT', () => {}) // of a terminal, to all of them: the first process sees to it
  if (!process.connected) process.exit()
  const [options, role] = process.argv.slice(2).map(text => JSON.parse(text) as unknown) as [SystemOptions, unknown]
  const system = await createSystem({ ...options, ...(typeof change === 'function' ? change(options, role) : change) })
  system.on(
    'expelled',
    ({ why }) => void process.send?.({ expelled: why } satisfies News, () => process.exit(EXPELLED)),
  )
  // what is lost, and with whom, is counted by the first process
  for (const event of ['nodeChanged', 'deadLetter', 'minority', 'moveFailed', 'nameLost', 'log'] as const)
    system.on(event, () => {})
  system.on('fault', ({ actor, method, error }) => {
    if (!OF_DISKS.test(String(error))) tell({ fault: `${actor} failed at ${method}: ${String(error)}` })
  })
  system.on('linkFailed', ({ error }) => tell({ fault: error.message }))
  system.on('threadLost', ({ thread, error }) => tell({ fault: `thread ${thread} is lost: ${String(error)}` }))
  return { system, role }
}
