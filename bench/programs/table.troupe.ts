// Searches a large table in shared memory, with Troupe.
import { createSystem, offload } from '@troupe/actors'
import { each, finish, size } from './program.ts'
import { add, loadTable, lookUp, requests, total } from './table.work.ts'

export const find = offload(import.meta, 'find', lookUp)

const system = await createSystem()
const table = loadTable()
await each(requests(size), 64, async addresses => add(await system.run(find, table, addresses)))
finish(total())
await system.close()
