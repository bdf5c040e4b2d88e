// Carries what host threads and offload threads print to the first thread's `process.stdout` and `process.stderr`.
//
// Node.js sends a worker's next chunk only when the last one has been acknowledged, so replies would overtake output.
// Here a thread posts each chunk at once, and then counts it in shared memory. The first thread compares that count
// before it handles a frame or the outcome of a run.
//
// Invariant: a chunk is written before all frames and chunks that follow from it, whichever threads they pass through.
import { writeSync } from 'node:fs'
import { setImmediate } from 'node:timers'
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'

/** After this much output, `write` returns false until the first thread has written it. */
const HIGH_WATER_MARK = 64 * 1024
const STREAMS = ['stdout', 'stderr'] as const

/** A worker thread's end of the connection. */
export interface OutputAccess {
  readonly port: MessagePort
  readonly posted: Int32Array
}

interface Chunk {
  readonly stream: (typeof STREAMS)[number]
  readonly data: string | Uint8Array
  readonly encoding: BufferEncoding
  /** How many chunks all threads had posted before this one. It wraps around. */
  readonly position: number
  readonly awaitsDrain: boolean
}

/** On a worker thread: sends its standard streams through `access` from now on. */
export function redirectOutput({ port, posted }: OutputAccess): void {
  // The workers of Deno print without the first thread.
  if ('deno' in process.versions) return
  for (const name of STREAMS) {
    const stream = process[name]
    const write = stream.write.bind(stream) as (...args: unknown[]) => boolean
    let unconfirmed = 0
    const hasRoom = (): boolean => unconfirmed < HIGH_WATER_MARK
    stream._writev = (chunks: { chunk: Chunk['data']; encoding: BufferEncoding }[], done) => {
      for (const { chunk, encoding } of chunks) {
        if (chunk.length === 0) continue
        // A port copies the whole ArrayBuffer behind a view, such as the pool of a small Buffer.
        const data = typeof chunk === 'string' ? chunk : new Uint8Array(chunk)
        const awaitsDrain = hasRoom() && (unconfirmed += data.length) >= HIGH_WATER_MARK
        const position = Atomics.load(posted, 0)
        port.postMessage({ stream: name, data, encoding, position, awaitsDrain } satisfies Chunk)
        Atomics.add(posted, 0, 1)
      }
      done()
    }
    // A late `done` would also slow a pipe down, but the stream would then hold back the lines of `console.log`.
    stream.write = (...args: unknown[]) => write(...args) && hasRoom()
    port.on('message', (drained: Chunk['stream']) => {
      if (drained !== name) return
      unconfirmed = 0
      stream.emit('drain')
    })
  }
}

/** On a worker thread: resolves when the first thread has taken what Node's own streams hold. */
export async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise(done => stream.write('', done))
}

/** On a worker thread: writes to the file descriptors from now on. While the process exits, nobody reads the port. */
export function printDirectly(): void {
  for (const [index, name] of STREAMS.entries()) {
    process[name].write = (chunk: Chunk['data'], encoding?: unknown) => {
      const named = typeof encoding === 'string' ? (encoding as BufferEncoding) : undefined
      const bytes = typeof chunk === 'string' ? Buffer.from(chunk, named) : chunk
      for (let at = 0; at < bytes.length;) {
        try {
          at += writeSync(index + 1, bytes, at)
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return false
        }
      }
      return true
    }
  }
}

/** The first thread's side. It does not keep the process alive. */
export class ThreadOutput {
  /** Output is waiting if `posted[0]` differs from `flushed`. */
  readonly posted: Int32Array = new Int32Array(new SharedArrayBuffer(4))
  flushed = 0
  readonly #ports = new Set<MessagePort>()
  #received: [Chunk, MessagePort][] = []
  #isFlushQueued = false

  /** Connects one more thread. */
  access(): OutputAccess {
    const { port1: port, port2 } = new MessageChannel()
    this.#ports.add(port)
    port.on('message', (chunk: Chunk) => {
      this.#received.push([chunk, port])
      this.#flushSoon()
    })
    port.once('close', () => this.#ports.delete(port))
    port.unref()
    return { port: port2, posted: this.posted }
  }

  /** Writes all chunks that were posted before this call. A later one waits, as its predecessor may not be here yet. */
  flush(): void {
    const end = (this.flushed = Atomics.load(this.posted, 0))
    const offsetOf = ({ position }: Chunk): number => (position - end) | 0
    const received = this.#received
    for (const port of this.#ports) {
      for (let entry = receiveMessageOnPort(port); entry !== undefined; entry = receiveMessageOnPort(port)) {
        received.push([entry.message as Chunk, port])
        if (offsetOf(entry.message as Chunk) > 0) break
      }
    }
    this.#received = received.filter(([chunk]) => offsetOf(chunk) > 0)
    if (this.#received.length > 0) this.#flushSoon()
    received.sort(([a], [b]) => offsetOf(a) - offsetOf(b))
    for (const [chunk, port] of received) if (offsetOf(chunk) <= 0) writeChunk(chunk, port)
  }

  /** With a flush for each message, a thread that prints without a pause would keep this thread's timers from firing. */
  #flushSoon(): void {
    if (this.#isFlushQueued) return
    this.#isFlushQueued = true
    setImmediate(() => {
      this.#isFlushQueued = false
      this.flush()
    })
  }

  close(): void {
    this.flush()
    for (const port of this.#ports) port.close()
    this.#ports.clear()
  }
}

function writeChunk({ stream, data, encoding, awaitsDrain }: Chunk, port: MessagePort): void {
  process[stream].write(typeof data === 'string' ? Buffer.from(data, encoding) : Buffer.from(data))
  if (!awaitsDrain) return
  if (process[stream].writableNeedDrain) process[stream].write('', () => port.postMessage(stream))
  else port.postMessage(stream)
}
