// Flushes the logs of a worker thread before it ends. Troupe terminates its workers, which would drop buffered lines.
import { subscribe } from 'node:diagnostics_channel'
import { messageOf } from '../../core/errors.ts'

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
}

function streamKeyOf(logger: object | null): symbol | undefined {
  if (logger === null) return undefined
  const key = Object.getOwnPropertySymbols(logger).find(({ description }) => description === 'pino.stream')
  return key ?? streamKeyOf(Object.getPrototypeOf(logger) as object | null)
}

export const hasTransports = (): boolean => transports.size > 0

export function flushLoggers(callExitListeners?: () => unknown): void {
  destinations.difference(transports).forEach(flush)
  callExitListeners?.()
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

export function attempt(what: string, work: () => unknown): void {
  try {
    work()
  } catch (error) {
    console.error(`Troupe: ${what} on a worker thread has failed: ${messageOf(error)}`)
  }
}
