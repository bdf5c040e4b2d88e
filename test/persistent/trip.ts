// The workflow of crashes.processes.long.test.ts, with branches, a race, a step that fails once, a signal and undos.
//
// Each effect goes to the log of a `World`, with the idempotency key of its step.
import { refusal } from '@troupe/actors'
import { workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { setTimeout as sleep } from 'node:timers/promises'
import { crashPoint } from './crash-points.ts'
import { World } from './world.ts'

const Cancelled = refusal<unknown>('trip-cancelled')

export const trip = workflow(import.meta, {
  name: 'trip',
  async run(ctx: WorkflowContext<{ weather: string }>, folder: string) {
    const world = new World(folder)
    const effect = (what: string, step: { idempotencyKey: string }): string => {
      crashPoint()
      world.record(`${what} | ${step.idempotencyKey}`)
      crashPoint()
      return what
    }
    const book = (what: string): Promise<string> =>
      ctx.step('book', step => effect(`book ${what}`, step), { undo: (_, step) => void effect(`unbook ${what}`, step) })
    // both branches have steps of the same names, and the first branch reaches them last
    const findAndBook = async (what: string, ms: number): Promise<string> =>
      await book(await ctx.step('find', () => sleep(ms, what)))
    const booked = await Promise.all([findAndBook('hotel', 30), findAndBook('flight', 0)])
    const winner = await Promise.race([ctx.sleep(60_000), ctx.sleep(20).then(() => 'short')])
    const pay = (step: { idempotencyKey: string }): string => {
      if (world.effects.some(line => line.startsWith('declined'))) return effect('pay', step)
      throw new Error(effect('declined', step))
    }
    await ctx.step('pay', pay, { backoff: { first: 20, longest: 20 }, undo: (_, step) => void effect('refund', step) })
    throw Cancelled([booked, winner, await ctx.receive('weather')])
  },
})
