// An actor with an endless goroutine, which moves between two nodes.
import { behavior, goroutine, node, type Sender, type System } from '@troupe/actors'

export const poll = goroutine(import.meta, 'mixed.poll', async (ctx, events: Sender<string>) => {
  await events.send('start')
  while (!ctx.signal.aborted) await ctx.sleep(10)
  await events.send('end')
})
export const poller = behavior(import.meta, {
  name: 'mixed.poller',
  state: (init: { events: Sender<string>; hasKind: boolean }) => ({ ...init, task: undefined as unknown }),
  started(ctx) {
    if (ctx.state.hasKind) ctx.state.task = ctx.go(poll(ctx.state.events), { localName: 'poll', kind: 'service' })
  },
  handlers: {
    /** Only 0.8.0 accepts a `localName` without a `kind`. */
    startWithoutKind: ctx => void (ctx.state.task = ctx.go(poll(ctx.state.events), { localName: 'poll' } as never)),
  },
})

/**
 * Returns the two events that follow each move, from the node `older` to `newer` and back: first for a service, and then for
 * a goroutine without a kind.
 */
export async function movePoller(system: System, older: string, newer: string): Promise<unknown[][]> {
  const afterMoves = []
  for (const hasKind of [true, false]) {
    const events = system.channel<string>()
    const next = async (): Promise<unknown> => (await events.receive()).value
    const ref = await system.spawn(poller, { events: events.sender, hasKind }, { on: node(older) })
    if (!hasKind) await ref.ask.startWithoutKind()
    await next()
    for (const to of [newer, older]) {
      await ref.move(node(to))
      afterMoves.push([await next(), await next()])
    }
  }
  return afterMoves
}
