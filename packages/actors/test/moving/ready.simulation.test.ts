// `ready()` slows a sender down also just after a move has brought it and its receiver onto one thread. Its messages are
// then held back for a moment, and the mailbox is empty although many wait.
//
// SEEDS in the environment sets the number of seeds.
import { behavior, type Ref, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const SEEDS = Number(process.env['SEEDS'] ?? 6)
const MESSAGES = 200

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  mailbox: { capacity: 40 },
  handlers: { up: ctx => void ctx.state.count++, count: ctx => ctx.state.count },
})
const producer = behavior(import.meta, {
  name: 'producer',
  state: (to: Ref<typeof counter>) => ({ to }),
  handlers: {
    async run({ state: { to } }) {
      for (let sent = 1; sent <= MESSAGES; sent++) {
        to.tell.up()
        if (sent % 10 === 0) await to.ready()
      }
      return to.ask.count()
    },
  },
  started: (ctx, why) => (why === 'moved' ? ctx.self.tell.run() : undefined),
})

test.each(['receiver', 'sender'])('no message is refused when the %s has moved', async mover => {
  for (let seed = 0; seed < SEEDS; seed++) {
    await simulate(
      seed,
      async sim => {
        const dead: unknown[] = []
        sim.on('deadLetter', letter => dead.push(letter))
        const receiver = await sim.spawn(counter, undefined, { on: thread(1) })
        const sender = await sim.spawn(producer, receiver, { on: thread(2) })
        if (mover === 'sender') await sender.move(thread(1))
        else await Promise.all([sender.ask.run(), receiver.move(thread(2))])
        await sim.sleep(1_000)
        expect([await receiver.ask.count(), dead]).toEqual([MESSAGES, []])
      },
      { threads: 2 },
    )
  }
})
