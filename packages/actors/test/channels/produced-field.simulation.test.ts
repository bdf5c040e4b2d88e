// A channel of `produce` is known by a field of its ends, or by its epoch if a node of 0.8.0 has made it.
import { expect, test } from 'vitest'
import { End } from '../../src/core/channels/ends.ts'
import { PRODUCED_EPOCH } from '../../src/core/frames/channel-frame.ts'
import { behavior, goroutine, node, type Receiver, type Ref, type Sender } from '../../src/index.ts'
import { simulateNodes } from '../../src/testing/index.ts'

const chanOf = (end: Receiver<number>) => End.chanOf(end as unknown as End)
const entryOf = (end: Receiver<number>) => chanOf(end).core.channels.entries.get(chanOf(end).key!)!
const marksOf = (end: Receiver<number>): boolean[] => [
  chanOf(end).stream?.isProduced === true,
  entryOf(end).epoch >= PRODUCED_EPOCH,
]

const writeOne = goroutine(import.meta, 'write one', (_ctx, out: Sender<number>) => out.send(1))
const relay = behavior(import.meta, {
  name: 'relay',
  state: () => ({}),
  handlers: {
    marks: (_ctx, end: Receiver<number>) => marksOf(end),
    marksAt: (_ctx, next: Ref<{ marks(end: Receiver<number>): boolean[] }>, end: Receiver<number>) =>
      next.ask.marks(end),
  },
})

test('a channel of produce() is recognized on arrival at another thread, in the current encoding and in that of 0.8.0', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const b = await a.spawn(relay, undefined, { on: node('b') })
      const c = await a.spawn(relay, undefined, { on: node('c') })
      const produced = a.produce(writeOne)
      expect(await b.ask.marksAt(c, produced)).toEqual([true, false])

      const { receiver } = a.channel<number>()
      expect(await b.ask.marksAt(c, receiver)).toEqual([false, false])
      entryOf(receiver).epoch = PRODUCED_EPOCH
      expect((await b.ask.marksAt(c, receiver))[0]).toBe(true)
    },
    { nodes: 3 },
  ))
