// An actor that waits until its signal aborts, and a caller that gives up. Also a goroutine whose child is on node a.
import { after, behavior, type Context, goroutine, node, select, type System } from '@troupe/actors'

const WORK_MS = 1_500
const GIVE_UP_MS = 300

export const waiter = behavior(import.meta, {
  name: 'mixed.waiter',
  state: () => ({ outcome: 'not started' }),
  handlers: {
    async work(ctx: Context<{ outcome: string }>) {
      const waited = select({ finished: after(WORK_MS) }, { signal: ctx.signal })
      ctx.state.outcome = (await waited.catch(() => ({ case: 'cancelled' }))).case
    },
    outcome: ctx => ctx.state.outcome,
  },
  options: { work: { cancellable: true } },
})

/** Returns what becomes of a handler on the node `on` after an abort, and after a deadline. */
export async function giveUp(system: System, on: string): Promise<string[]> {
  const ref = await system.spawn(waiter, undefined, { on: node(on) })
  const outcomes = []
  for (const limits of [{ signal: AbortSignal.timeout(GIVE_UP_MS) }, { deadline: GIVE_UP_MS }]) {
    await Promise.allSettled([ref.with(limits).ask.work()])
    outcomes.push(await ref.ask.outcome())
  }
  return outcomes
}

export const leaf = goroutine(import.meta, 'mixed.leaf', async ({ signal }) => {
  await select({ never: after(3_600_000) }, { signal }).catch(() => {})
})
export const root = goroutine(import.meta, 'mixed.root', ctx => ctx.go(leaf(), { on: node('a') }).done)
export const treeOwner = behavior(import.meta, {
  name: 'mixed.treeOwner',
  state: () => ({}),
  started: ctx => void ctx.go(root(), { localName: 'root', kind: 'service' }),
  handlers: {},
})

/** Leaves the cluster while a goroutine waits for its child. Returns the number of cuts. */
export async function leaveWithTree(system: System): Promise<number> {
  await system.spawn(treeOwner)
  return (await system.leave({ deadline: 10_000 })).cut?.length ?? 0
}
