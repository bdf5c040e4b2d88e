// The actors and the goroutine that the rows call. Every node loads this file, and nothing in it starts anything.
import { behavior, goroutine, type Sender } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { mergeable, set } from '@troupe/ring/mergeable'

export const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

/** Counts the rounds in which it was called. A call that is lost with a node can be repeated. */
export const visits = behavior(import.meta, {
  name: 'visits',
  state: () => new Set<number>(),
  handlers: { visit: (ctx, round: number) => ({ count: ctx.state.add(round).size, node: environmentOf(ctx).node! }) },
  options: { visit: { idempotent: true } },
})

export const mergedVisits = behavior(import.meta, {
  name: 'merged visits',
  state: () => mergeable({ rounds: set<number>() }),
  handlers: {
    visit(ctx, round: number) {
      ctx.state.rounds.add(round)
      return ctx.state.rounds.size
    },
  },
  options: { visit: { idempotent: true } },
})

export type EchoReply = Sender<number> | number

/** Replies first with a channel for requests, whose home is this node, and then with each request. */
export const echo = goroutine(import.meta, 'echo', async (ctx, replies: Sender<EchoReply>) => {
  const requests = ctx.channel<number>({ capacity: 1 })
  await replies.send(requests)
  for await (const request of requests) await replies.send(request)
})
