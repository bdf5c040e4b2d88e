// Runs one cluster row of `pnpm bench scale` at any size, and prints each phase when it ends.
import { parseArgs } from 'node:util'
import { ensureBuilt } from '../harness/built.ts'
import { runPhases } from './run.ts'
import { NODES, ROW_TITLES, type RowName } from './settings.ts'

const USAGE = `node bench/cluster-scale/main.ts ROW SIZE [options]

rows: ${Object.keys(ROW_TITLES).join(', ')}

  --idle MS      the option idle of sharded()
  --awake N      create all items, but call only N of them afterwards
  --restart      also kill and restart all nodes
  --victim NODE  the node to kill: ${NODES.join(', ')}
  --verbose      print the logs, faults and dead letters of the nodes`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    idle: { type: 'string' },
    awake: { type: 'string' },
    restart: { type: 'boolean' },
    victim: { type: 'string' },
    verbose: { type: 'boolean' },
  },
})
const [row, size] = [positionals[0] as RowName, Number(positionals[1])]
if (!Object.hasOwn(ROW_TITLES, row) || !(size > 0)) {
  console.error(USAGE)
  process.exit(2)
}
const [idle, awake] = [values.idle, values.awake].map(text => (text === undefined ? undefined : Number(text)))
const print = (...cells: (string | number)[]): void =>
  console.log(cells.map(cell => (typeof cell === 'number' ? cell.toFixed(0) : cell).padStart(14)).join(''))

Object.assign(process.env, ensureBuilt())
process.once('SIGTERM', () => process.exit(1)) // so that the nodes' folder is deleted
print('phase', 'failed calls', 'ms', 'CPU ms', 'memory MB', 'unrelated ms')
for await (const phase of runPhases({ ...values, row, size, idle, awake }))
  print(phase.name, phase.failed, phase.ms, phase.cpuMs, phase.residentBytes / 1e6, phase.unrelatedMs)
