// One of the three processes of `pnpm demo cap`: it asks both hostings again and again, and tells the first process
// what came of each call.
//
// Invariant: it ends with the first process, or when the others have declared it down.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type NodeOptions, type Ref, TroupeError } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { available } from '@troupe/ring'
import { board } from './board.ts'
import type { Hosting } from './time-line.ts'

/** What is told to it, as JSON on its command line. */
export interface CapTask {
  readonly node: NodeOptions
  readonly dataDir: string
}
export type FromCapNode =
  | { readonly kind: 'open' }
  | {
      readonly kind: 'called'
      readonly hosting: Hosting
      /** When it was asked, and answered or refused: ms since 1970. */
      readonly at: number
      readonly until: number
      readonly id: string
      readonly refused: string | undefined
    }
  | { readonly kind: 'shows'; readonly shown: Readonly<Record<Hosting, readonly string[]>> }

/** ms between two calls; and for which an answer of each hosting is waited for. */
const PACE = 100
const PATIENCE = { consistent: 1_000, available: 60_000 }

const { node, dataDir } = JSON.parse(process.argv[2]!) as CapTask
process.on('SIGINT', () => {})
process.once('disconnect', () => process.exit())
if (!process.connected) process.exit()
const tell = (news: FromCapNode): void => void process.send?.(news)

const system = await createSystem({ threads: 0, dataDir, node })
system.on('expelled', () => process.exit())
for (const event of ['nodeChanged', 'minority', 'majority', 'deadLetter', 'log'] as const) system.on(event, () => {})
const refs = {
  consistent: await opened(),
  available: await system.spawn(available(board, { name: 'available', copies: 'all' })),
}
tell({ kind: 'open' })
let isOver = false
const callers = [call('consistent'), call('available')]
process.once('message', () => void show())

/** Its replicas need three nodes, and some may take long to start. */
async function opened(): Promise<Ref<typeof board>> {
  for (;;) {
    try {
      return await system.spawn(replicated(board, { name: 'consistent' }))
    } catch (error) {
      if (!(error instanceof TroupeError)) throw error
      await sleep(PACE)
    }
  }
}
async function call(hosting: Hosting): Promise<void> {
  const ref = refs[hosting].with({ deadline: PATIENCE[hosting] })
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
    await sleep(PACE)
  }
}
async function show(): Promise<void> {
  isOver = true
  await Promise.all(callers)
  await sleep(3_000) // all copies have the last changes by then
  const shown = { consistent: await refs.consistent.ask.show(), available: await refs.available.ask.show() }
  tell({ kind: 'shows', shown })
}
