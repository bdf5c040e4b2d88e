// A goroutine that has the name of one in supervised.simulation.test.ts.
import { goroutine, type Sender } from '@troupe/actors'

export const namesake = goroutine(import.meta, 'twin', async (ctx, starts: Sender<string>) => {
  await starts.send('namesake')
  await ctx.sleep(1e9, { signal: ctx.signal })
})
