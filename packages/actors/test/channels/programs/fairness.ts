// Programs in which a select has several ready cases with their homes in different places, or a wait is given up.
import {
  after,
  type Channel,
  type GoContext,
  goroutine,
  type Receiver,
  select,
  type Sender,
  type TroupeError,
  trySelect,
} from '@troupe/actors'
import { place, type Placement } from '../placement.ts'

function filled(ctx: GoContext, count: number, capacity = count): Channel<number> {
  const channel = ctx.channel<number>({ capacity })
  for (let n = 0; n < count; n++) channel.trySend(n)
  return channel
}
export const fill = goroutine(import.meta, 'fill', async (ctx, count: number, capacity: number) =>
  filled(ctx, count, capacity),
)

/** Counts the choices among four ready cases. The channels are new after every `uses` selects. */
export const choices = goroutine(import.meta, 'choices', async (ctx, on: Placement, selects: number, uses: number) => {
  const counts = { local: 0, remote: 0, room: 0, closed: 0, idle: 0 }
  for (let done = 0; done < selects; done += uses) {
    const local = filled(ctx, uses)
    const remote = await ctx.go(fill(uses, uses), place(on, 1)).done
    const room = await ctx.go(fill(0, uses), place(on, 2)).done
    const idle = await ctx.go(fill(0, 0), place(on, 1)).done
    const closed = await ctx.go(fill(0, 0), place(on, 1)).done
    closed.close()
    const cases = {
      local: local.receiving(),
      remote: remote.receiving(),
      room: room.sending(1),
      closed: closed.receiving(),
      idle: idle.receiving(),
    }
    for (let n = 0; n < uses; n++) counts[(await select(cases)).case]++
  }
  return counts
})

export const BACKLOG = 1_000
const busyWorker = goroutine(
  import.meta,
  'busyWorker',
  async (ctx, quit: Receiver<void>, up: Sender<void>, polls: boolean) => {
    const cases = { job: filled(ctx, BACKLOG).receiving(), quit: quit.receiving() }
    let jobs = 0
    while (jobs < BACKLOG && (polls ? trySelect(cases) : await select(cases))?.case === 'job') {
      await ctx.sleep(5)
      if (++jobs === 5) await up.send()
    }
    return jobs
  },
)
/** Stops workers that always have a job, through one channel. Returns how many jobs each has done. */
export const quitting = goroutine(
  import.meta,
  'quitting',
  async (ctx, on: Placement, how: 'close' | 'send' | 'buffer' | 'poll') => {
    const quit = ctx.channel<void>({ capacity: how === 'buffer' ? 4 : 0 })
    const up = ctx.channel<void>({ capacity: 4 })
    const team = [1, 2, 3, 4].map(n => ctx.go(busyWorker(quit, up, how === 'poll'), place(on, n)).done)
    for (const _ of team) await up.receive()
    if (how === 'close' || how === 'poll') quit.close()
    else for (const _ of team) void quit.send()
    return await Promise.all(team)
  },
)

/** Counts how often a full channel wins against a timeout that is shorter than a round trip. */
export const shortTimeouts = goroutine(import.meta, 'shortTimeouts', async (ctx, on: Placement, selects: number) => {
  const values = await ctx.go(fill(selects, selects), place(on, 1)).done
  let wins = 0
  for (let n = 0; n < selects; n++)
    if ((await select({ value: values.receiving(), late: after(0.01) })).case === 'value') wins++
  return wins
})

/** Repeats a wait that is given up after a moment, by its deadline or its signal, until it succeeds. */
async function insist<T>(
  ctx: GoContext,
  wait: (options: { deadline?: number; signal?: AbortSignal }) => Promise<T>,
): Promise<T> {
  for (let ms = 1; ; ms *= 1.5) {
    const abort = new AbortController()
    ctx.sleep(ms).then(
      () => abort.abort(),
      () => {},
    )
    try {
      return await wait(ctx.random() < 0.5 ? { deadline: ms } : { signal: abort.signal })
    } catch (error) {
      const { code, ran } = error as TroupeError
      if (!['expired', 'aborted'].includes(code) || ran !== 'no') throw error
    }
  }
}
const impatientSender = goroutine(import.meta, 'impatientSender', async (ctx, to: Sender<number>, count: number) => {
  for (let n = 0; n < count; n++) {
    await ctx.sleep(6 * ctx.random())
    await insist(ctx, options => to.send(n, options))
  }
  to.close()
})
const impatientReceiver = goroutine(import.meta, 'impatientReceiver', async (ctx, from: Receiver<number>) => {
  const values: number[] = []
  for (;;) {
    await ctx.sleep(6 * ctx.random())
    const got = await insist(ctx, options => from.receive(options))
    if (got.done) return values
    values.push(got.value)
  }
})
export const givingUp = goroutine(
  import.meta,
  'givingUp',
  async (ctx, on: Placement, count: number, capacity: number) => {
    const channel = ctx.channel<number>({ capacity })
    ctx.go(impatientSender(channel, count), place(on, 1))
    return await ctx.go(impatientReceiver(channel), place(on, 2)).done
  },
)

/** Returns the codes of waits that nobody serves. */
export const unserved = goroutine(import.meta, 'unserved', async (ctx, on: Placement) => {
  const channel = await ctx.go(fill(0, 0), place(on, 1)).done
  const codeOf = (error: TroupeError): string => error.code
  const codes: unknown[] = []
  for (const options of [{ deadline: 5 }, { signal: AbortSignal.abort() }, { deadline: -1 }])
    codes.push(await channel.send(1, options).catch(codeOf), await channel.receive(options).catch(codeOf))
  return codes
})
