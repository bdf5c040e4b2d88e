// An actor with an endless goroutine, which moves between two nodes.
import { behavior, goroutine, node, type Sender, type System } from '@troupe/actors'

export const poll = goroutine(import.meta, 'mixed.poll', async (ctx, events: Sender<string>) => {
  await events.send('start')
  while (!ctx.signal.aborted) await ctx.sleep(10)
  await events.send('end')
})
export const poller = behavior(import.meta, {
  name: 'mixed.poller',
  state: (events: Sender<string>) => ({ events, task: undefined as unknown }),
  started(ctx) {
    ctx.state.task = ctx.go(poll(ctx.state.events), { localName: 'poll' })
  },
  handlers: {},
})

/** Returns the two events that follow each move, from the node `older` to `newer` and back. */
export async function movePoller(system: System, older: string, newer: string): Promise<unknown[][]> {
  const events = system.channel<string>()
  const next = async (): Promise<unknown> => (await events.receive()).value
  const ref = await system.spawn(poller, events.sender, { on: node(older) })
  await next()
  const afterMoves = []
  for (const to of [newer, older]) {
    await ref.move(node(to))
    afterMoves.push([await next(), await next()])
  }
  return afterMoves
}
