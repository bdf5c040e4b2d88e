// A child process of `--nodes`: a cluster member that imports the behaviors to be spawned on it. It reports moves and
// losses to its parent, since only the parent prints.
//
// Invariant: the child exits when its parent does, for any reason, because their IPC channel closes. It ignores Ctrl-C,
// which the terminal sends to all processes.
import { rmSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import { createSystem, type NodeOptions } from '@troupe/actors'
import '@troupe/paxos'
import '@troupe/ring'
import '../airport.ts'
import { firstLossOf, type Loss } from './losses.ts'

/** The settings of a child process, passed as JSON on its command line. */
export interface NodeTask {
  readonly threads: number
  readonly node: NodeOptions
  /** The folder that holds the sockets of all nodes. */
  readonly folder: string
}
/** A child's message to its parent. `ms` is how long an airport that moved to the child handled no messages. */
export type FromNode =
  | { readonly kind: 'moved'; readonly ms: number }
  | { readonly kind: 'lost'; readonly loss: Loss }
  | { readonly kind: 'left'; readonly moved: number; readonly stayed: number }

const { threads, node, folder } = JSON.parse(process.argv[2]!) as NodeTask
process.on('SIGINT', () => {})
process.once('disconnect', end)
process.once('message', () => void leave())
if (!process.connected) end() // the parent exited while this module was loading

enableCompileCache()
const system = await createSystem({ threads, node })
// the parent observes and reports membership changes itself
for (const event of ['nodeChanged', 'minority', 'expelled'] as const) system.on(event, () => {})
system.on('moved', ({ ms }) => tell({ kind: 'moved', ms }))
firstLossOf(system)
  .receive()
  .then(({ value: loss }) => {
    if (loss !== undefined) tell({ kind: 'lost', loss: { ...loss, text: `${node.name}: ${loss.text}` } })
  })
  .catch(() => {}) // the node left without any loss

/** Leaves the cluster, for `--leave`. This node's airports move to the other nodes. */
async function leave(): Promise<void> {
  const { moved, left } = await system.leave()
  process.off('disconnect', end).once('disconnect', () => process.exit()) // keep the other nodes' sockets
  tell({ kind: 'left', moved, stayed: left.length })
}

function tell(what: FromNode): void {
  // ignores errors: if the parent has exited, this process is about to exit too
  process.send!(what, undefined, undefined, () => {})
}

function end(): never {
  rmSync(folder, { recursive: true, force: true })
  process.exit()
}
