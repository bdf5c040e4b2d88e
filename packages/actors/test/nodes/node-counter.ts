// An actor that remembers how many nodes its thread knew when its `started` hook last ran.
import { behavior } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'

export const nodeCounter = behavior(import.meta, {
  name: 'node counter',
  state: () => ({ nodes: 0 }),
  started(ctx) {
    ctx.state.nodes = sites(ctx).length
  },
  handlers: { nodesAtStart: (ctx): number => ctx.state.nodes },
})
