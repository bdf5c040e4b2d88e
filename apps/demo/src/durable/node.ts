// A child process of the persistent cluster. It runs its share of the airports, and does what its parent requests.
//
// Invariants:
// - The child exits when its parent does, for any reason, because their IPC channel closes. It ignores Ctrl-C, which
//   the terminal sends to all processes.
// - The child exits when the other nodes go on without it.
import { rmSync } from 'node:fs'
import { thread } from '@troupe/actors'
import { setIsolated } from '../faults/isolation.ts'
import { type Readings, startCounting } from './counters.ts'
import { endlessLoop } from './endless-loop.ts'
import { type MemberTask, startMember, STORE_VARIABLE } from './member.ts'

export type Request =
  | { readonly do: 'count'; readonly replicas: readonly string[] }
  | { readonly do: 'hang'; readonly thread: number }
  | { readonly do: 'leave' | 'cut' | 'heal' }
/** The child sends `done` once it has started, and after each request. */
export type Report = { readonly kind: 'done' } | { readonly kind: 'counted'; readonly readings: Readings }

const task = JSON.parse(process.argv[2]!) as MemberTask
process.on('SIGINT', () => {})
process.once('disconnect', end)
if (!process.connected) end() // the parent exited while this module was loading

let counting: Promise<unknown> | undefined
const system = await startMember(task, process.env[STORE_VARIABLE])
system.on('expelled', () => process.exit())
process.on('message', request => void carryOut(request as Request).then(() => report({ kind: 'done' })))
report({ kind: 'done' })

async function carryOut(request: Request): Promise<unknown> {
  switch (request.do) {
    case 'count':
      return await (counting ??= startCounting(system, request.replicas, readings =>
        report({ kind: 'counted', readings }),
      ))
    case 'hang':
      // the goroutine never returns, and ends when the watchdog has ended its thread
      return await Promise.allSettled([system.go(endlessLoop(), { on: thread(request.thread) }).done])
    case 'leave':
      return await system.leave()
    case 'cut':
    case 'heal':
      return setIsolated(request.do === 'cut')
  }
}

function report(what: Report): void {
  // ignores errors: if the parent has exited, this process is about to exit too
  process.send!(what, undefined, undefined, () => {})
}

function end(): never {
  rmSync(task.folder, { recursive: true, force: true, maxRetries: 5 })
  process.exit()
}
