// The actors that the recipes call. Every node loads this file, and nothing in it starts anything.
import { behavior, event, type Ref } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { keyOf } from '@troupe/ring'

export const person = behavior(import.meta, {
  name: 'person',
  state: () => ({ visits: 0, follower: '' }),
  handlers: {
    exists: ctx => ctx.state.visits > 0,
    followedBy: (ctx, key: string) => void (ctx.state.follower = key),
    visit(ctx, neighbour?: string): { visits: number; node: string } {
      if (neighbour !== undefined) ctx.group(person).at(neighbour).tell.followedBy(keyOf(ctx))
      return { visits: ++ctx.state.visits, node: environmentOf(ctx).node! }
    },
  },
  options: { exists: { readonly: true } },
  checkpoint: 'turn',
})

const changed = event('changed')

export const config = behavior(import.meta, {
  name: 'config',
  state: () => ({}),
  handlers: { change: ctx => changed.emit(ctx), ping: () => {} },
})

export const device = behavior(import.meta, {
  name: 'device',
  state: (publisher: Ref<typeof config>) => ({ publisher, events: 0 }),
  started(ctx, why) {
    if (why !== 'moved') changed.follow(ctx, ctx.state.publisher, 'count')
  },
  handlers: {
    /** Resolves once the publisher has this key's subscription. */
    confirm: ctx => ctx.state.publisher.ask.ping(),
    count: ctx => void ctx.state.events++,
    read: ctx => ({ events: ctx.state.events, node: environmentOf(ctx).node! }),
  },
})
