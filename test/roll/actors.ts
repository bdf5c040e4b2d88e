// The actors of a roll. The last release loads this file too, so it imports only what that release has.
import { randomUUID } from 'node:crypto'
import { behavior, event, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { workflow } from '@troupe/actors/persistent'
import { record } from './history.ts'

/** A source sends more at once than its channel holds, and consumers are slow, so that buffers have values in a move. */
export const CAPACITY = 8
const BURST = 12
const BURST_PAUSE_MS = 100
const ITEM_MS = 3
const JOB_MS = 50
/** How many bursts a short-lived source sends after it has moved off its node. */
const BURSTS_AFTER_MOVE = 3

interface Source {
  /** The workloads that must each deliver every item. */
  readonly workloads: readonly string[]
  readonly out: Sender<string>
  readonly endsAfterMove: boolean
}
interface Stage {
  readonly workload: string
  readonly from: Receiver<string>
  readonly out?: Sender<string>
}

/** @public Other threads load a goroutine by its export. */
export const produce = goroutine(import.meta, 'roll.produce', async (ctx, source: Source, bursts: number) => {
  const start = randomUUID().slice(0, 8)
  for (let number = 0; number < bursts * BURST; number++) {
    if (number % BURST === 0) await ctx.sleep(BURST_PAUSE_MS)
    if (ctx.signal.aborted) return
    await ctx.shield(async () => {
      await source.out.send(`${start}/${number}`)
      for (const workload of source.workloads) record('accepted', workload, `${start}/${number}`)
    })
  }
  source.out.close()
})
/** @public Other threads load a goroutine by its export. */
export const consume = goroutine(import.meta, 'roll.consume', async (ctx, { workload, from, out }: Stage) => {
  for await (const item of from.values({ signal: ctx.signal })) {
    await ctx.shield(async () => {
      await ctx.sleep(ITEM_MS)
      record('delivered', workload, item)
      await out?.send(item)
    })
  }
})

export const source = behavior(import.meta, {
  name: 'roll.source',
  state: (given: Source) => ({ given, isFinished: false, task: undefined as { stop(): Promise<void> } | undefined }),
  started(ctx, why) {
    const { given, isFinished } = ctx.state
    if (isFinished) return
    const bursts = given.endsAfterMove && why === 'moved' ? BURSTS_AFTER_MOVE : Infinity
    ctx.state.task = ctx.go(produce(given, bursts), { localName: 'produce', kind: 'service' })
  },
  handlers: {
    async finish(ctx) {
      ctx.state.isFinished = true
      await ctx.state.task!.stop()
    },
  },
})
export const stage = behavior(import.meta, {
  name: 'roll.stage',
  state: (given: Stage) => given,
  started: ctx => void ctx.go(consume(ctx.state), { localName: 'consume', kind: 'service' }),
  handlers: {},
})

export const job = workflow(import.meta, {
  name: 'roll.job',
  limit: { concurrency: 4 },
  run: (ctx, _input: null) =>
    ctx.step('work', async () => {
      await new Promise(resolve => setTimeout(resolve, JOB_MS))
      record('delivered', 'queue', ctx.key)
    }),
})

export const counted = event<readonly [page: string, count: number]>('counted')
export const room = behavior(import.meta, {
  name: 'roll.room',
  state: () => ({ counts: {} as Record<string, number> }),
  handlers: {
    count(ctx, page: string) {
      const count = (ctx.state.counts[page] = (ctx.state.counts[page] ?? 0) + 1)
      counted.emit(ctx, [page, count])
      return count
    },
  },
})
