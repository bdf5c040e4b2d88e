// A check before a deployment, in a process that has no system open: prints how many runs are checked, and how many stuck.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, refusal } from '@troupe/actors'
import { sqlite, workflow } from '@troupe/actors/persistent'
import { replayRuns } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'

/** Its branches fail before they are awaited. */
export const order = workflow(import.meta, {
  name: 'order',
  async run(ctx) {
    const refused = ctx.step('mail', () => Promise.reject(refusal('no')())).then(() => 'sent')
    const broken = ctx.sleep(0).then(() => Promise.reject(new Error('bug')))
    await ctx.sleep(86_400_000)
    await Promise.allSettled([refused, broken])
  },
})

const store = sqlite(process.argv[2]!)
const system = await createSystem({ threads: 0, store })
const run = (await system.spawn(sharded(order))).at('a')
await run.ask.start()
while ((await run.ask.status()).finished < 2) await sleep(20)
await system.close()

const { checked, stuckCount } = await replayRuns(order, { store })
console.log(`${checked} checked, ${stuckCount} stuck`)
