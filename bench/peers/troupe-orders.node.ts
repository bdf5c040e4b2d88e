// The second process of the orders between processes: a node that can host the desk.
//
// Invariant: it ends with the trial that has started it, as the channel between the two closes then.
import { createSystem } from '@troupe/actors'
import './troupe-orders.actors.ts'

process.once('disconnect', () => process.exit())
await createSystem({ threads: 1, node: { name: 'b', cluster: process.argv[2]!, join: ['a'] } })
process.send!('up')
