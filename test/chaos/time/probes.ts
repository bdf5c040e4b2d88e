// Checks that the right thing happens in time: a timer fires, the lock of a holder that has stopped renewing is freed,
// and `ctx.now()` follows real time. `pnpm chaos time` runs it on processes, and a seeded search in virtual time.
//
// Invariant: "early" counts from before a call was sent, and "late" from its reply, so a slow call proves neither.
import type { System } from '@troupe/actors'
import { mutex } from '@troupe/lock'
import { bell, type Hosted } from './hosts.ts'

/** The bounds that docs/cluster/replicated.md states. */
export const MAX_LATE_MS = 1_000
export const MAX_LATE_AFTER_FAILOVER_MS = 10_000
/** Timers are rounded to whole ms. */
const MAX_EARLY_MS = 2
const POLL_MS = 100

export const LOADS = ['writes', 'reads', 'idle'] as const
export type Load = (typeof LOADS)[number]

export interface Probe {
  readonly system: System
  /** Real time, in ms since 1970. */
  readonly now: () => number
  readonly sleep: (ms: number) => Promise<void>
  readonly hosted: Hosted
  readonly load: Load
  /** The name of a lock that is free. */
  readonly lock: string
  /** The length of the timer and of the lease. */
  readonly ms: number
  readonly maxLateMs: number
  readonly checksClock: boolean
  /** Called once the timer and the lease have started. */
  readonly disturb: () => unknown
}

/** Runs one timer and one lease. Returns the violations, and how late the later of the two has ended. */
export async function probe(options: Probe): Promise<{ violations: string[]; lateMs: number }> {
  const { system, now, hosted, lock, ms, maxLateMs } = options
  const { alarm, locks } = hosted
  const listener = await system.spawn(bell, undefined, { pinned: true })
  // a server that replaces a lost one is quiet at first
  if (locks !== undefined) await acquire({ ...options, lock: `before ${lock}` }, ms + MAX_LATE_AFTER_FAILOVER_MS)
  const sentAt = now()
  await Promise.all([alarm.ask.set(ms, listener), locks && mutex(locks, lock, { renew: false }).acquire({ lease: ms })])
  const dueAt = now() + ms
  const violations: string[] = []
  let lateMs = 0
  const expectOnTime = async (what: string, event: Promise<unknown>): Promise<void> => {
    try {
      await event
    } catch (error) {
      return void violations.push(`${what} has not ended within ${maxLateMs} ms of its time: ${String(error)}`)
    }
    const [early, late] = [sentAt + ms - now(), now() - dueAt]
    if (early > MAX_EARLY_MS) violations.push(`${what} ended ${Math.round(early)} ms early`)
    if (late > maxLateMs) violations.push(`${what} ended ${Math.round(late)} ms late`)
    lateMs = Math.max(lateMs, late)
  }
  const stopLoad = startLoad(options)
  const wait = ms + maxLateMs
  await Promise.all([
    expectOnTime('a timer', listener.with({ deadline: wait }).ask.rung()),
    locks && expectOnTime('a lease', acquire(options, wait)),
    options.disturb(),
  ])
  violations.push(...(await stopLoad()))
  await listener.stop()
  return { violations, lateMs }
}

async function acquire({ hosted, lock, ms, now, sleep }: Probe, wait: number): Promise<void> {
  const wanted = mutex(hosted.locks!, lock, { renew: false })
  if (!hosted.mustPoll) return void (await wanted.acquire({ wait, lease: ms }))
  for (const until = now() + wait; now() < until; await sleep(POLL_MS))
    if ((await wanted.tryAcquire({ lease: ms })) !== undefined) return
  throw new Error('the lock is still held')
}

/** Calls the actors without a pause. The function that stops it returns the violations of `ctx.now()`. */
function startLoad({ now, hosted: { alarm, locks }, load, checksClock }: Probe): () => Promise<string[]> {
  let isRunning = true
  let errorMs = 0
  const read = async (): Promise<void> => {
    const sentAt = now()
    const time = await alarm.ask.now()
    errorMs = Math.max(errorMs, sentAt - time, time - now())
  }
  const repeat = async (call: () => Promise<unknown>): Promise<void> => {
    // a call may be lost with a node
    while (isRunning) await call().catch(() => {})
  }
  const loops = [
    load === 'reads' && repeat(read),
    load === 'writes' && repeat(() => alarm.ask.write()),
    load === 'writes' && locks && repeat(() => locks.ask.inspect('another')),
  ].filter(loop => loop instanceof Promise)
  return async () => {
    isRunning = false
    await Promise.all(loops)
    await read()
    return checksClock && errorMs > MAX_LATE_MS ? [`ctx.now() was wrong by ${Math.round(errorMs)} ms`] : []
  }
}
