// An actor that streams its replies with `produce`, and code that reads them.
import { behavior, goroutine, type ProduceOptions, type Receiver, refusal, type Sender } from '@troupe/actors'

const TooLong = refusal('too-long', 'the answer is too long')

/** What the producer does after it has sent 1 and 2. One that `waits` returns quietly when its signal aborts. */
export type Ending = 'returns' | 'throws' | 'refuses' | 'waits' | 'goes on'

export const count = goroutine(import.meta, 'count', async (ctx, ending: Ending, out: Sender<number>) => {
  try {
    for (const n of [1, 2]) await out.send(n)
    if (ending === 'throws') throw new RangeError('overloaded')
    if (ending === 'refuses') throw TooLong()
    if (ending === 'waits') await ctx.sleep(100_000, { signal: ctx.signal }).catch(() => {})
    for (let n = 3; ending === 'goes on' && n <= 40 && !ctx.signal.aborted; n++) {
      await ctx.sleep(50)
      await out.send(n)
    }
  } finally {
    out.close()
    if (ctx.signal.aborted) ctx.log.info('stopped')
  }
})

export const agent = behavior(import.meta, {
  name: 'agent',
  state: () => ({}),
  handlers: {
    answer: (ctx, ending: Ending, options?: ProduceOptions) => ctx.produce<number>(out => count(ending, out), options),
    crash(): void {
      throw new Error('crash')
    },
  },
  supervision: { onFault: 'restart' },
})

export const reader = goroutine(import.meta, 'reader', (_ctx, values: Receiver<number>) => read(values))

/** Lists the values, followed by 'end' or the name of the error. */
export async function read(values: AsyncIterable<number>): Promise<unknown[]> {
  const all: unknown[] = []
  try {
    for await (const value of values) all.push(value)
    return [...all, 'end']
  } catch (error) {
    return [...all, TooLong.is(error) ? 'TooLong' : (error as Error).name]
  }
}
