// A child escalates a fault while its parent's thread is being replaced.
import { behavior, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const child = behavior(import.meta, {
  name: 'escalating child',
  state: () => 0,
  handlers: {
    fail() {
      throw new Error('broken')
    },
  },
  supervision: { onFault: 'escalate' },
})
const parent = behavior(import.meta, {
  name: 'revived parent',
  checkpoint: 'turn',
  state: () => 0,
  handlers: { spawnChild: ctx => ctx.spawn(child, undefined, { on: thread(2) }), read: ctx => ctx.state },
  supervision: { onFault: 'stop' },
})

test.for([1, 2, 3, 4])('the parent is revived first, and then stopped by the fault, seed %i', seed =>
  simulate(
    seed,
    async sim => {
      const ref = await sim.spawn(parent, undefined, { on: thread(1) })
      const failing = await ref.ask.spawnChild()
      const events: string[] = []
      sim.on('threadLost', () => {}).on('revived', () => events.push('revived'))
      sim.on('fault', ({ actor, decision }) => actor === ref.id && events.push(decision))
      await sim.sleep(100)
      sim.loseThread(1)
      failing.tell.fail()
      await sim.sleep(5_000)
      expect(events).toEqual(['revived', 'stop'])
      await expect(ref.ask.read()).rejects.toMatchObject({ ran: 'no' })
    },
    { threads: 2 },
  ),
)
