// Actors that can do few calls a second, and need no processor for it, in a simulation or on real threads.
import { type AnyRef, behavior, type Ref } from '@troupe/actors'
import { simulatedTime } from '@troupe/actors/internal'
import { transaction, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { type lockServer, mutex } from '@troupe/lock'
import { counter, mergeable } from '@troupe/ring/mergeable'

export const WORK_MS = 50

export function sleep(self: AnyRef, ms: number): Promise<void> {
  return simulatedTime(self)?.sleep(ms) ?? new Promise(resolve => setTimeout(resolve, ms))
}
/** Keeps the thread of the actor `self` from all other work. */
export function block(self: AnyRef, ms: number): void {
  const { platform } = (self as unknown as ThreadAccess).address.protocol.core
  if (platform.compute === undefined) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
  else platform.compute(ms)
}
interface ThreadAccess {
  readonly address: { protocol: { core: { platform: { compute?(ms: number): void } } } }
}

export const waiter = behavior(import.meta, {
  name: 'waiter',
  state: () => ({ calls: 0 }),
  handlers: {
    async work(ctx) {
      await sleep(ctx.self, WORK_MS)
      ctx.state.calls++
    },
    pause: (ctx, ms: number) => sleep(ctx.self, ms),
    calls: ctx => ctx.state.calls,
  },
})
export const computer = behavior(import.meta, {
  name: 'computer',
  state: () => ({}),
  handlers: { work: ctx => block(ctx.self, WORK_MS) },
})
export const mergingWaiter = behavior(import.meta, {
  name: 'merging waiter',
  state: () => mergeable({ calls: counter() }),
  handlers: {
    async work(ctx) {
      await sleep(ctx.self, WORK_MS)
      ctx.state.calls.add(1)
    },
  },
})
export const relay = behavior(import.meta, {
  name: 'relay',
  state: (to: Ref<typeof waiter>) => ({ to, calls: 0 }),
  handlers: {
    work(ctx) {
      ctx.state.calls++
      return ctx.state.to.ask.work()
    },
    calls: ctx => ctx.state.calls,
  },
})
export const locker = behavior(import.meta, {
  name: 'locker',
  state: (locks: Ref<typeof lockServer>) => ({ locks }),
  handlers: { work: ctx => mutex(ctx.state.locks, 'the lock').using(() => sleep(ctx.self, WORK_MS)) },
})
export const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ calls: 0 }),
  handlers: { work: ctx => void ctx.state.calls++ },
})
export const errand = workflow(import.meta, {
  name: 'errand',
  run: (ctx: WorkflowContext) => ctx.step('step', () => 'done'),
})
export const clerk = behavior(import.meta, {
  name: 'clerk',
  state: (tallies: Tallies) => ({ tallies }),
  handlers: { work: ctx => transfer(ctx, ctx.state.tallies, ctx.key!) },
})

export interface Tallies {
  at(key: string): Ref<typeof tally>
}
export function transfer(
  by: Parameters<typeof transaction>[0],
  tallies: Tallies,
  key: string,
  deadline = 5_000,
): Promise<unknown> {
  return transaction(
    by,
    [tallies.at(`a${key}`), tallies.at(`b${key}`)],
    (a, b) => Promise.all([a.ask.work(), b.ask.work()]),
    { deadline },
  )
}
