// The users of channels in node-ends.simulation.slow.test.ts.
import { after, behavior, goroutine, type Receiver, select, type Sender, type Task } from '@troupe/actors'

const NEVER_MS = 1e8
export const codeOf = (error: unknown): string => (error as { code: string }).code

/** Sends `count` numbers, with a pause before each. */
export const produce = goroutine(
  import.meta,
  'nodeEnds.produce',
  async (ctx, out: Sender<number>, count: number, pauseMs: number, then: 'close' | 'return' | 'stay') => {
    for (let n = 0; n < count; n++) {
      await ctx.sleep(pauseMs)
      await out.send(n)
    }
    if (then === 'close') out.close()
    if (then === 'stay') await ctx.sleep(NEVER_MS)
    return 'sent'
  },
)

/** Returns up to `max` values, followed by 'done' or the code of an error if the channel has ended before. */
export async function read(from: Receiver<number>, selects: boolean, max = Infinity): Promise<unknown[]> {
  const values: unknown[] = []
  try {
    while (values.length < max) {
      const got = selects ? await select({ next: from.receiving(), never: after(NEVER_MS) }) : await from.receive()
      if (!('done' in got) || !got.done) values.push('value' in got && got.value)
      else return [...values, 'done']
    }
  } catch (error) {
    values.push(codeOf(error))
  }
  return values
}
export const consume = goroutine(
  import.meta,
  'nodeEnds.consume',
  (_ctx, from: Receiver<number>, selects: boolean, max: number) => read(from, selects, max),
)
export const create = goroutine(import.meta, 'nodeEnds.create', async (ctx, capacity: number) =>
  ctx.channel<number>({ capacity }),
)

export const service = behavior(import.meta, {
  name: 'nodeEnds.service',
  state: () => ({ kept: undefined as Sender<number> | undefined, task: undefined as Task<string> | undefined }),
  handlers: {
    send: (_ctx, out: Sender<number>) => out.send(0),
    keep: (ctx, out: Sender<number>) => void (ctx.state.kept = out),
    close: ctx => ctx.state.kept!.close(),
    job: async (ctx, out: Sender<number>) => void (await ctx.go(produce(out, 1, 0, 'return')).done),
    supervise: (ctx, out: Sender<number>) =>
      void ctx.go(produce(out, 1, 0, 'stay'), { localName: 'produce', kind: 'job' }),
    rows(ctx, capacity: number, count: number) {
      const rows = ctx.channel<number>({ capacity })
      ctx.go(produce(rows.sender, count, 0, 'stay'))
      return rows.receiver
    },
    keepTask: (ctx, task: Task<string>) => void (ctx.state.task = task),
    task: ctx => ({ task: ctx.state.task! }),
    kept: ctx => ctx.state.kept!,
  },
})
