// One process of the cluster that `pnpm chaos nodes` and `paxos` do things to: it hosts whatever is put there, and
// leaves when it is told to.
import { member, tell } from './member.ts'
import { LEFT } from './processes.ts'
import './node-actors.ts'
import './paxos-actors.ts'
import '@troupe/paxos'
import '@troupe/ring'

const { system } = await member()
process.once('message', () => void system.leave({ deadline: 2_000 }).then(() => process.exit(LEFT)))
tell('ready')
