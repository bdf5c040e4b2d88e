// The broadcast recipe of the guide to sharding: devices that follow a configuration.
import { behavior, event, type Ref } from '@troupe/actors'

const changed = event<number>('changed')
export const counts = { starts: 0, stops: 0 }

export const config = behavior(import.meta, {
  name: 'config',
  state: () => ({}),
  handlers: { set: (ctx, ...values: number[]) => values.forEach(value => changed.emit(ctx, value)) },
  checkpoint: 'turn',
})

export const device = behavior(import.meta, {
  name: 'device',
  state: (publisher: Ref<typeof config>) => ({ publisher, values: [] as number[] }),
  started(ctx, why) {
    if (why === 'moved') return
    counts.starts++
    changed.follow(ctx, ctx.state.publisher, 'note')
  },
  stopping: () => void counts.stops++,
  handlers: { note: (ctx, value: number) => void ctx.state.values.push(value), read: ctx => ctx.state.values.join() },
})
