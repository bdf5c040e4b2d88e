// A long poll whose reply races its caller's abort or deadline.
import { behavior, type Channel, node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const ROUNDS = 40
const inbox = behavior(import.meta, {
  name: 'lateReplies.inbox',
  state: (values: Channel<number>) => ({ values }),
  handlers: {
    async poll(ctx, workMs: number) {
      const { value } = await ctx.state.values.receive()
      await pause(workMs)
      return value
    },
  },
  options: { poll: { cancellable: true } },
})
let pause: (ms: number) => Promise<unknown>

describe.each(['a', 'b'])('with the handler on node %s', name => {
  test.each(['abort', 'deadline'])('each value is returned, kept or reported in spite of the %s', how =>
    simulateNodes(
      1,
      async cluster => {
        const sim = cluster.system('a')
        pause = ms => cluster.system(name).sleep(ms)
        const values = sim.channel<number>({ capacity: 1 })
        const ref = await sim.spawn(inbox, values, { on: node(name) })
        const counts = { returned: 0, kept: 0, reported: 0 }
        sim.on('deadLetter', ({ method, reason, count }) => {
          if (method === 'poll' && reason === 'expired') counts.reported += count
        })
        for (let round = 0; round < ROUNDS; round++) {
          const abort = new AbortController()
          const polled = ref.with(how === 'abort' ? { signal: abort.signal } : { deadline: 200 }).ask.poll(10)
          polled.then(
            () => counts.returned++,
            () => {},
          )
          void sim.sleep(200).then(() => abort.abort())
          await sim.sleep(100 + 4 * round)
          await values.send(round)
          await sim.sleep(400)
          if (values.tryReceive() !== undefined) counts.kept++
        }
        expect(counts.returned + counts.kept + counts.reported).toBe(ROUNDS)
        expect(Object.values(counts)).not.toContain(0)
      },
      { nodes: 2, threads: 0 },
    ),
  )
})
