// A node with a sharded actor for each device.
import { behavior, createSystem } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { nodeOptions } from './member.ts'
import { apply, newTwin, type Reading, takeReadings } from './twins.work.ts'

export const twin = behavior(import.meta, {
  name: 'twin',
  state: newTwin,
  handlers: { report: (ctx, reading: Reading) => apply(ctx.state, reading) },
})

const system = await createSystem({ node: nodeOptions() })
const twins = await system.spawn(sharded(twin))
takeReadings((device, reading) => twins.at(device).ask.report(reading))
