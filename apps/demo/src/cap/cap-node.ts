// One of the three child processes of `pnpm demo cap`. It calls the consistent and the available actor in a loop, and
// reports the result of each call to its parent.
//
// Invariant: the process exits with its parent, or when the other nodes have declared it down.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type NodeOptions, type Ref, TroupeError } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { available } from '@troupe/ring'
import { setIsolated } from '../faults/isolation.ts'
import { board } from './board.ts'
import type { Hosting } from './time-line.ts'

/** The settings of a child process, passed as JSON on its command line. */
export interface CapTask {
  readonly node: NodeOptions
  readonly dataDir: string
}
export type FromCapNode =
  | { readonly kind: 'open' }
  | {
      readonly kind: 'called'
      readonly hosting: Hosting
      /** When the call started, in ms since 1970. `until` is when it was answered or refused. */
      readonly at: number
      readonly until: number
      readonly id: string
      readonly refused: string | undefined
    }
  | { readonly kind: 'shows'; readonly shown: Readonly<Record<Hosting, readonly string[]>> }

/** The pause between two calls. */
const CALL_PAUSE_MS = 100
/** The deadline of a call to the consistent actor, and of one to the available actor. */
const DEADLINES_MS = { consistent: 1_000, available: 60_000 }

const { node, dataDir } = JSON.parse(process.argv[2]!) as CapTask
process.on('SIGINT', () => {})
process.once('disconnect', () => process.exit())
if (!process.connected) process.exit()
const tell = (message: FromCapNode): void => void process.send?.(message)

const system = await createSystem({ threads: 0, dataDir, node })
system.on('expelled', () => process.exit())
for (const event of ['nodeChanged', 'minority', 'majority', 'deadLetter', 'log'] as const) system.on(event, () => {})
const refs = {
  consistent: await spawnConsistent(),
  available: await system.spawn(available(board, { name: 'available', copies: 'all' })),
}
tell({ kind: 'open' })
let isOver = false
const callers = [call('consistent'), call('available')]
process.on('message', order => (order === 'show' ? void show() : setIsolated(order === 'cut')))

/** Spawns the replicated actor. It retries, because the replicas need three nodes and some may be slow to start. */
async function spawnConsistent(): Promise<Ref<typeof board>> {
  for (;;) {
    try {
      return await system.spawn(replicated(board, { name: 'consistent' }))
    } catch (error) {
      if (!(error instanceof TroupeError)) throw error
      await sleep(CALL_PAUSE_MS)
    }
  }
}
async function call(hosting: Hosting): Promise<void> {
  const ref = refs[hosting].with({ deadline: DEADLINES_MS[hosting] })
  for (let n = 0; !isOver; n++) {
    const at = Date.now()
    const id = `${node.name} ${process.pid} ${n}`
    let refused: string | undefined
    try {
      await ref.ask.like(id)
    } catch (error) {
      refused = error instanceof TroupeError ? error.code : String(error)
    }
    tell({ kind: 'called', hosting, at, until: Date.now(), id, refused })
    await sleep(CALL_PAUSE_MS)
  }
}
async function show(): Promise<void> {
  isOver = true
  await Promise.all(callers)
  await sleep(3_000) // all replicas have the last changes by then
  const shown = { consistent: await refs.consistent.ask.show(), available: await refs.available.ask.show() }
  tell({ kind: 'shows', shown })
}
