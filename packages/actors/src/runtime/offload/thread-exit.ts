// Flushes the logs of a worker thread before it ends. Troupe terminates its workers, which would drop buffered lines.
//
// Invariant: a thread calls its `exit` listeners only if the process is certain to exit. A module adds them for the end
// of the process, and they may remove what other threads still use.
import { subscribe } from 'node:diagnostics_channel'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/errors.ts'
import { isExitAnnounced } from '../modules/host-mark.ts'

/** How long a thread waits for writes that are under way. A module that always writes must not delay its end. */
const WRITES_TIMEOUT_MS = 500
const WRITE_REQUEST = /^(FSReq|WriteWrap|SimpleWriteWrap)/

interface Destination {
  readonly destroyed?: boolean
  readonly writableEnded?: boolean
  flushSync?(): void
  end?(): void
  once?(event: 'close', listener: () => void): unknown
}
const destinations = new Set<Destination>()
/** The streams of pino's transports. Each has a worker, which writes its own buffer only when the stream ends. */
const transports = new Set<Destination>()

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
  process.on('worker', worker => {
    const stream = (worker as { stream?: Partial<WeakRef<Destination>> }).stream?.deref?.()
    if (stream?.flushSync === undefined) return
    transports.add(stream)
    worker.once('exit', () => transports.delete(stream))
  })
  // Node.js itself emits `exit` on a worker that an exception ends.
  process.on('uncaughtExceptionMonitor', () => {
    if (process.listenerCount('uncaughtException') > 0 || process.hasUncaughtExceptionCaptureCallback()) return
    process.removeAllListeners('exit')
    flushLoggers()
  })
}

function streamKeyOf(logger: object | null): symbol | undefined {
  if (logger === null) return undefined
  const key = Object.getOwnPropertySymbols(logger).find(({ description }) => description === 'pino.stream')
  return key ?? streamKeyOf(Object.getPrototypeOf(logger) as object | null)
}

/** Resolves when the thread may be terminated. Never rejects. */
export async function prepareThreadExit(): Promise<void> {
  const until = performance.now() + WRITES_TIMEOUT_MS
  while (isWriting() && performance.now() < until) await sleep(1)
  flushLoggers(isExitAnnounced() ? process.listeners('exit') : [])
  await flushOutput()
}

/** Resolves when the main thread has taken what this thread has printed. */
async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise(done => stream.write('', done))
}

const isWriting = (): boolean => process.getActiveResourcesInfo?.().some(kind => WRITE_REQUEST.test(kind)) === true

function flushLoggers(exitListeners: readonly ((code: number) => void)[] = []): void {
  destinations.difference(transports).forEach(flush)
  for (const listener of exitListeners) attempt("a listener of 'exit'", () => listener.call(process, 0))
  // Transports come last, as a listener or another destination may write to one.
  transports.forEach(flush)
}

function flush(stream: Destination): void {
  if (stream.destroyed === true || stream.writableEnded === true) return
  attempt('flushing a logger', () => {
    stream.flushSync?.()
    if (transports.has(stream)) stream.end?.() // blocks until the transport has closed
  })
}

function attempt(what: string, work: () => unknown): void {
  try {
    work()
  } catch (error) {
    console.error(`Troupe: ${what} on a worker thread has failed: ${messageOf(error)}`)
  }
}
