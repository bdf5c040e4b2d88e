// A setup file of Vitest. It fails a test file that starts a thread or a process although its name does not say so.
// Otherwise `pnpm test` would grow slow unnoticed.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { afterAll } from 'vitest'

const KINDS = { worker_threads: 'threads', child_process: 'processes' }

const started = new Set<string>()
const listeners = Object.entries(KINDS).map(([channel, kind]) => [channel, () => void started.add(kind)] as const)
for (const [channel, listener] of listeners) subscribe(channel, listener)

afterAll(() => {
  for (const [channel, listener] of listeners) unsubscribe(channel, listener)
  const kind = started.has('processes') ? 'processes' : 'threads'
  if (started.size > 0) throw new Error(`this file starts ${kind}, so call it NAME.${kind}.test.ts`)
})
