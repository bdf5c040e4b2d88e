// `handOver`: an actor gets its router's own arguments, and sees no difference to `ctx.forward`.
import { MailboxFull, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { desk, listener, router } from './fixtures/hand-over.ts'

type Simulation = Parameters<Parameters<typeof simulate>[1]>[0]

describe.each([
  ['the same thread', 0],
  ['another thread', 1],
])('from a sender on %s', (_, place) => {
  async function open(sim: Simulation) {
    const to = await sim.spawn(desk, undefined, { on: thread(place) })
    return { to, routed: await sim.spawn(router, to, { on: thread(place) }) }
  }
  const run = (program: (sim: Simulation) => Promise<void>): Promise<void> => simulate(1, program, { threads: 1 })

  test("plain data is not copied again, and is not the sender's", () =>
    run(async sim => {
      const { routed } = await open(sim)
      const order = { lines: ['lamp'], at: new Date(5) }
      const reply = routed.ask.place(order)
      order.lines.push('later')
      expect(await reply).toEqual({ order: { lines: ['lamp'], at: new Date(5) }, isCopy: false })
    }))

  test("a ref in the message sends in the receiver's name", () =>
    run(async sim => {
      const { to, routed } = await open(sim)
      const notify = await sim.spawn(listener)
      expect(await routed.ask.place({ lines: [], notify })).toMatchObject({ isCopy: true })
      expect(await notify.ask.sender()).toBe(to.id)
    }))

  test("the message counts against the bytes of the receiver's mailbox", () =>
    run(async sim => {
      const { to, routed } = await open(sim)
      const order = { lines: ['x'.repeat(10_000)] }
      to.tell.block()
      await sim.sleep(10)
      routed.tell.place(order)
      routed.tell.place(order)
      await expect(routed.ask.place(order)).rejects.toBeInstanceOf(MailboxFull)
    }))
})
