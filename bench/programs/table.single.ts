// Searches a large table in shared memory, without worker threads.
import { finish, size } from './program.ts'
import { add, loadTable, lookUp, requests, total } from './table.work.ts'

const table = loadTable()
for (const addresses of requests(size)) add(lookUp(table, addresses))
finish(total())
