import { createSystem } from '@troupe/actors'
import '@troupe/lock' // a node runs only the behaviors that it has imported
import '@troupe/paxos'
import '@troupe/ring'
import './tally.ts'

process.on('disconnect', () => process.exit()) // ends with its parent
await createSystem({ threads: 1, node: { name: process.argv[2]!, cluster: 'tour', join: ['a'], within: 60_000 } })
process.send!('joined')
