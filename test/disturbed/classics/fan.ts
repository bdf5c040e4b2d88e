// Fan-out and fan-in: several actors read one channel, and another one merges what they write.
import { behavior, type Channel, goroutine, type Receiver, type Sender, type System, type Task } from '@troupe/actors'

const measure = goroutine(import.meta, 'measure', async (ctx, words: Receiver<string>, out: Sender<string>) => {
  let count = 0
  for await (const word of words) {
    await ctx.sleep(word.length)
    await out.send(`${word} ${word.length}`)
    count++
  }
  out.close()
  return count
})
const merge = goroutine(import.meta, 'merge', async (_ctx, inputs: Receiver<string>[], out: Sender<string>) => {
  const copy = async (input: Receiver<string>): Promise<void> => {
    for await (const line of input) await out.send(line)
  }
  await Promise.all(inputs.map(copy))
  out.close()
})

const measurer = behavior(import.meta, {
  name: 'measurer',
  state: () => ({ task: null as Task<number> | null }),
  handlers: {
    read(ctx, words: Receiver<string>) {
      const out = ctx.channel<string>()
      ctx.state.task = ctx.go(measure(words, out))
      return out.receiver
    },
    count: ctx => ctx.state.task!.done,
  },
})
const merger = behavior(import.meta, {
  name: 'merger',
  state: () => ({ words: null as Channel<string> | null }),
  started: ctx => void (ctx.state.words ??= ctx.channel<string>({ capacity: 3 })),
  handlers: {
    words: ctx => ctx.state.words!.receiver,
    add: (ctx, word: string) => ctx.state.words!.send(word),
    end: ctx => ctx.state.words!.close(),
    merge(ctx, inputs: Receiver<string>[]) {
      const out = ctx.channel<string>({ capacity: 1 })
      ctx.go(merge(inputs, out))
      return out.receiver
    },
  },
})

export async function fanOutAndIn(system: System): Promise<{ lines: string[]; count: number }> {
  const center = await system.spawn(merger)
  const team = await Promise.all([1, 2, 3].map(() => system.spawn(measurer)))
  const words = await center.ask.words()
  const outputs = await Promise.all(team.map(member => member.ask.read(words)))
  const lines = Array.fromAsync(await center.ask.merge(outputs))
  for (const word of 'do not communicate by sharing memory but share it'.split(' ')) await center.ask.add(word)
  await center.ask.end()
  const sorted = (await lines).toSorted()
  const counts = await Promise.all(team.map(member => member.ask.count()))
  return { lines: sorted, count: counts.reduce((sum, count) => sum + count) }
}
