// A node of recovery.processes.long.test.ts. It starts the runs that the test names, and leaves on SIGTERM.
import { createSystem, type SystemOptions } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { job } from './job.ts'

process.on('disconnect', () => process.exit())
const [options, world] = JSON.parse(process.argv[2]!) as [SystemOptions, string]
const system = await createSystem(options)
for (const event of ['nodeChanged', 'storeChanged', 'deadLetter'] as const) system.on(event, () => {})
const jobs = await system.spawn(sharded(job, { shards: 8 }))
process.on('message', (key: string) => jobs.at(key).tell.start(world))
process.on('SIGTERM', () => void system.leave().then(() => process.exit()))
process.send!('ready')
