// The process that hosts the actor under test. It leaves the cluster with the deadline that it is sent.
import { createSystem, type SystemOptions } from '@troupe/actors'
import './subject.ts'

const system = await createSystem(JSON.parse(process.argv[2]!) as SystemOptions)
system.on('log', () => {})
process.once('message', (deadline: number) => void system.leave({ deadline }).then(result => process.send!(result)))
process.once('disconnect', () => process.exit())
process.send!('ready')
