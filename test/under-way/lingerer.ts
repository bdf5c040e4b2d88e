// An actor whose work keeps its thread alive for ever, and that can end that thread.
import { behavior } from '@troupe/actors'

export const lingerer = behavior(import.meta, {
  name: 'lingerer',
  checkpoint: 'turn',
  state: () => ({ count: 0 }),
  handlers: {
    add: ctx => ++ctx.state.count,
    hang: ctx => ctx.pipe(new Promise(() => {}), 'add'),
    exit: () => void process.exit(3),
  },
})
