// Gives the application's modules on a worker thread the orderly end that they would have on the main thread.
//
// Troupe terminates its workers, and a terminated worker emits no `exit` event. Buffered loggers write their last lines
// on that event, or count on the event loop to finish their writes.
import { subscribe } from 'node:diagnostics_channel'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/errors.ts'

/** How long a thread waits for writes that are under way. A module that always writes must not delay its end. */
const WRITES_TIMEOUT_MS = 500
const WRITE_REQUEST = /^(FSReq|WriteWrap|SimpleWriteWrap)/

interface Destination {
  readonly destroyed?: boolean
  flushSync?(): void
  once?(event: 'close', listener: () => void): unknown
}
const destinations = new Set<Destination>()

/** Notes the streams to which pino writes on this thread. It flushes them itself only on the main thread. */
export function watchLoggers(): void {
  let key: symbol | undefined
  subscribe('tracing:pino_asJson:start', message => {
    const logger = (message as { instance: Record<symbol, Destination | undefined> }).instance
    // Each copy of pino has a symbol of its own.
    if (key === undefined || logger[key] === undefined) key = streamKeyOf(logger)
    const stream = key && logger[key]
    if (stream === undefined || destinations.has(stream)) return
    destinations.add(stream)
    stream.once?.('close', () => destinations.delete(stream))
  })
}

function streamKeyOf(logger: object | null): symbol | undefined {
  if (logger === null) return undefined
  const key = Object.getOwnPropertySymbols(logger).find(({ description }) => description === 'pino.stream')
  return key ?? streamKeyOf(Object.getPrototypeOf(logger) as object | null)
}

/** Runs the listeners of `beforeExit` and `exit`, and resolves when the thread may be terminated. Never rejects. */
export async function prepareThreadExit(): Promise<void> {
  runListeners('beforeExit')
  const until = performance.now() + WRITES_TIMEOUT_MS
  while (isWriting() && performance.now() < until) await sleep(1)
  for (const stream of destinations)
    if (stream.destroyed !== true) attempt('flushing a logger', () => stream.flushSync?.())
  runListeners('exit')
  await flushOutput()
}

/** Resolves when the main thread has taken what this thread has printed. */
export async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise(done => stream.write('', done))
}

const isWriting = (): boolean => process.getActiveResourcesInfo?.().some(kind => WRITE_REQUEST.test(kind)) === true

function runListeners(event: string): void {
  const emitter: NodeJS.EventEmitter = process
  for (const listener of emitter.listeners(event)) {
    emitter.off(event, listener as () => void)
    attempt(`a listener of '${event}'`, () => listener.call(process, 0))
  }
}

function attempt(what: string, work: () => unknown): void {
  try {
    work()
  } catch (error) {
    console.error(`Troupe: ${what} on a worker thread has failed: ${messageOf(error)}`)
  }
}
