import { createSystem } from '@troupe/actors'
import '@troupe/lock' // a node runs only the behaviors that it has imported
import '@troupe/paxos'
import '@troupe/ring'
import './tally.ts'

process.on('disconnect', () => process.exit()) // ends with its parent
const node = { name: process.argv[2]!, cluster: 'tour', join: ['a'], expect: 2, within: 60_000 }
await createSystem({ threads: 1, node })
process.send!('joined')
