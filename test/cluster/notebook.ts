// The behavior that both nodes of move.processes.quick.test.ts have.
import { behavior } from '@troupe/actors'

export const notebook = behavior(import.meta, {
  name: 'notebook',
  state: (): number[] => [],
  handlers: {
    write: (ctx, n: number) => void ctx.state.push(n),
    read: ctx => ({ pid: process.pid, written: ctx.state }),
  },
})
