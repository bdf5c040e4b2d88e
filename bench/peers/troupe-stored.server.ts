// The node that troupe-stored.ts asks over HTTP: a door to the counters, and one to the runs of the workflow.
//
// It is set as for production, except that one caller may make any number of calls, to any number of keys. It sends its
// port to the process that has started it, and ends with that process.
import { createSystem } from '@troupe/actors'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { persistent, type StoreDescription } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { counter, steps } from './troupe-stored.actors.ts'

process.on('disconnect', () => process.exit())
const system = await createSystem({ store: JSON.parse(process.argv[2]!) as StoreDescription })
const doors = {
  counter: door(await system.spawn(sharded(persistent(counter))), { calls: ['add'], allow: anyone }),
  steps: door(await system.spawn(sharded(steps)), { calls: ['run'], allow: anyone }),
}
const server = await serve(gateway(system, doors, { limits: { rate: Infinity, keys: Infinity } }), 0)
process.send!(Number(new URL(server.url).port))
