// A process that hosts the actors of the classic programs. It leaves the cluster when it gets a message.
import { createSystem, type SystemOptions } from '@troupe/actors'
import { sqlite } from '@troupe/actors/persistent'
import './classics/all.ts'
import { problemsOf } from './play.ts'

const [options, file] = process.argv.slice(2) as [string, string]
const system = await createSystem({ ...(JSON.parse(options) as SystemOptions), store: sqlite(file) })
const problems = problemsOf(system)
process.once('message', () => void system.leave().then(({ moved }) => process.send!({ moved, problems })))
process.once('disconnect', () => process.exit())
process.send!('ready')
