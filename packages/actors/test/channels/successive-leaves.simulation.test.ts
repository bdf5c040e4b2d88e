// A thread checks 5 s after a node's leave that what it sent through that node has arrived. The next leave may be under way.
import { behavior, type Channel, node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const CHANNELS = 40
type Slots = Channel<number>

const keeper = behavior(import.meta, {
  name: 'successive.keeper',
  state: (): Slots[] => [],
  handlers: {
    async create(ctx, inboxes: Channel<Slots>[]) {
      const slots = ctx.channel<number>({ capacity: 2 })
      for (const inbox of inboxes) await inbox.send(slots)
    },
    keep: async (ctx, inbox: Channel<Slots>) => void ctx.state.push((await inbox.receive()).value!),
  },
})

test.for([1, 2, 3, 4])('a busy channel survives the leave of its next node 5 s later: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      const [ownInbox, otherInbox] = [a.channel<Slots>({ capacity: CHANNELS }), a.channel<Slots>({ capacity: 1 })]
      const onB = await a.spawn(keeper, undefined, { on: node('b') })
      const onC = await a.spawn(keeper, undefined, { on: node('c') })
      for (let n = 0; n < CHANNELS; n++)
        await Promise.all([onB.ask.create([ownInbox, otherInbox]), onC.ask.keep(otherInbox)])
      await onB.stop()
      await cluster.leave('b')
      await a.sleep(1_000)

      // Each end in the inbox still names node b, so its check is due 5 s after it is received.
      const use = async (_: unknown, index: number): Promise<void> => {
        await a.sleep(index * 15)
        const slots = (await ownInbox.receive()).value!
        await a.sleep(4_900)
        for (const until = a.now() + 300; a.now() < until;)
          await Promise.all([slots.send(1), slots.receive(), a.sleep(1)])
      }
      const uses = Promise.allSettled(Array.from({ length: CHANNELS }, use))
      await a.sleep(5_000)
      await cluster.leave('c')
      expect((await uses).filter(({ status }) => status === 'rejected')).toEqual([])
    },
    { nodes: 3, threads: 0 },
  ),
)
