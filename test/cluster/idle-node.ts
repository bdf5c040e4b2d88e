// The second node of move.processes.quick.test.ts. It hosts what comes to it, and leaves at a message from the test.
import { createTestSystem } from '../harness/system.ts'
import './notebook.ts'

const node = { name: 'b', cluster: process.argv[2]!, join: ['a'], within: 60_000 }
const system = await createTestSystem({ threads: 1, node })
system.on('nodeChanged', () => {})
process.once('message', () => void system.leave({ deadline: 60_000 }).then(() => process.disconnect!()))
process.send!('up')
