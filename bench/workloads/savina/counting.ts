// One actor tells another 1,000,000 times to count, and then asks for the sum.
// The throughput of one mailbox. Without `ready()` the mailbox would overflow.
//
// Checked: the counter has counted every message.
import { behavior, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const TIMES = size(1_000_000, 2_000)

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: {
    up(ctx) {
      ctx.state.count++
    },
    count: ctx => ctx.state.count,
  },
})
const producer = behavior(import.meta, {
  name: 'producer',
  state: (to: Ref<typeof counter>) => ({ to }),
  handlers: {
    async run(ctx) {
      const { to } = ctx.state
      for (let n = 1; n <= TIMES; n++) {
        to.tell.up()
        if (n % 1_000 === 0) await to.ready()
      }
      return await to.ask.count()
    },
  },
})

export async function run(system: System): Promise<void> {
  const to = await system.spawn(counter)
  const from = await system.spawn(producer, to)
  check('count', await from.with(PATIENT).ask.run(), TIMES)
  await Promise.all([from.stop(), to.stop()])
}
