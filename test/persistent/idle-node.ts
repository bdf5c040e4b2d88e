// A node without actors, for fencing.processes.long.test.ts. Its argument is the option `node`. It sends its id.
import { createSystem, type NodeOptions } from '@troupe/actors'

const system = await createSystem({ threads: 0, node: JSON.parse(process.argv[2]!) as NodeOptions })
process.once('disconnect', () => process.exit())
process.send!(system.nodes()[0]!.id)
