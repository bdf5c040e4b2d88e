// The workflow of recovery.processes.long.test.ts. Its second step is under way until the test opens the gate.
import { workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { World } from './world.ts'

export const job = workflow(import.meta, {
  name: 'job',
  async run(ctx: WorkflowContext, folder: string) {
    const world = new World(folder)
    await ctx.step('prepare', () => world.record(`prepare ${ctx.key}`))
    await ctx.step('work', async step => {
      world.record(`work ${ctx.key} ${process.pid}`)
      await world.arriveAt('gate', step.signal)
    })
    await ctx.step('finish', () => world.record(`finish ${ctx.key}`))
  },
})
