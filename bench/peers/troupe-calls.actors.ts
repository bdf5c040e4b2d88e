// The other end of troupe-calls.ts: what its threads load.

import { behavior, offload } from '@troupe/actors'
import { addBriefly } from '../workloads/busy-work.ts'

export const add = offload(import.meta, 'bench-calls-add', (n: number) => n + 1)
export const brief = offload(import.meta, 'bench-calls-brief', addBriefly)

export const adder = behavior(import.meta, {
  name: 'bench-adder',
  state: () => ({}),
  handlers: { add: (_ctx, n: number) => n + 1, addBriefly: (_ctx, n: number) => addBriefly(n) },
})
