// Prepares the web streams of a job or an outcome for a port, and restores them on the other side.
//
// A WritableStream that Node.js transfers confirms a write, and its close, before the sink has seen them. So it is sent as a
// port of its own here, on which the sink answers each operation.
//
// Invariants:
// - A write or a close settles when that of the sink has, and with its error, unless the sink seems to wait for a reader.
// - A chunk that is a view is sent without the rest of its buffer.
import { MessageChannel, MessagePort } from 'node:worker_threads'
import { ThreadLost } from '../../core/errors.ts'
import { type Job, type JobOutcome, type PackedBytes, packedError, transferListOf } from '../../core/offload/job.ts'
import { closeTransfers } from '../../core/offload/platform-objects.ts'
import type { FrameCodec } from '../../core/platform.ts'
import { copiedBytes, restoreView } from '../../core/values/transfer.ts'

/**
 * A TransformStream takes no chunk until somebody reads, and a program may read a short output only after the run. So if
 * the first write takes this long, a few operations are confirmed without it.
 */
const FIRST_WRITE_MS = 2_000
const MAX_EARLY_OPERATIONS = 8
const CLOSED_EARLY = `run: a WritableStream has taken no chunk for ${FIRST_WRITE_MS} ms, so the call waits neither for it nor for its errors. Start to read before you await the call`

/** Either side may send this. It ends the stream. */
type Failure = { readonly kind: 'error'; readonly packed: PackedBytes }
type SinkRequest = { readonly kind: 'write'; readonly chunk: unknown } | { readonly kind: 'close' } | Failure
type SinkReply = { readonly kind: 'done' } | Failure
/** `sinks` lists the ports among the transfers that stand for WritableStreams. */
type Message = (Job | JobOutcome) & { readonly sinks?: readonly object[] | undefined }

/** The ports that runs have brought to this thread, until they close or are passed on. */
export const openPorts: Set<MessagePort> = new Set()
function track(port: MessagePort): void {
  openPorts.add(port.once('close', () => openPorts.delete(port)))
}

/** Calls `post` with what a port can take. If that throws, the message's transfers are closed. */
export function postWithStreams<T extends Message, Result>(
  message: T,
  codec: FrameCodec,
  post: (sent: T, transferList: ArrayBuffer[]) => Result,
): Result {
  if (message.transfers === undefined) return post(message, transferListOf(message))
  const sinks: MessagePort[] = []
  // A locked stream is for the port to refuse.
  const transfers = message.transfers.map(object => {
    if (object instanceof ReadableStream && !object.locked) return withTrimmedChunks(object.getReader())
    if (!(object instanceof WritableStream) || object.locked) return object
    sinks.push(serveSink(object.getWriter(), codec))
    return sinks.at(-1)!
  })
  const sent = { ...message, transfers, sinks }
  try {
    return post(sent, transferListOf(sent))
  } catch (error) {
    closeTransfers(restoreStreams(sent, codec).transfers, error)
    throw error
  }
}

export function restoreStreams<T extends Message>(message: T, codec: FrameCodec): T {
  const { transfers, sinks } = message
  if (transfers === undefined) return message
  for (const object of transfers) if (object instanceof MessagePort) track(object)
  const restored = transfers.map(object =>
    sinks!.includes(object) ? writableOf(object as MessagePort, codec) : object,
  )
  return { ...message, transfers: restored, sinks: undefined }
}

/** Returns the port through which another thread uses the writer. */
function serveSink(writer: WritableStreamDefaultWriter, codec: FrameCodec): MessagePort {
  const { port1: port, port2 } = new MessageChannel()
  const confirm = (): void => port.postMessage({ kind: 'done' } satisfies SinkReply)
  const fail = (error: unknown): void => sendFailure(port, error, codec)
  let operations = 0
  let hasWritten = false
  /** The latest operation that was confirmed early. An abort would discard it. */
  let early: Promise<unknown> | undefined
  const abort = (error: unknown): void =>
    void Promise.resolve(early)
      .then(() => writer.abort(error))
      .catch(fail)
  port.on('message', (request: SinkRequest) => {
    if (request.kind === 'error') return abort(errorOf(request, codec))
    const done = request.kind === 'write' ? writer.write(request.chunk) : writer.close()
    let isConfirmed = false
    const confirmEarly = (): void => {
      if (hasWritten) return
      if (request.kind === 'close') process.emitWarning(CLOSED_EARLY, 'TroupeWarning')
      ;[early, isConfirmed] = [done, true]
      confirm()
    }
    if (++operations === 1 && request.kind === 'write') setTimeout(confirmEarly, FIRST_WRITE_MS).unref()
    else if (early !== undefined && operations <= MAX_EARLY_OPERATIONS) confirmEarly()
    done.then(() => {
      hasWritten = true
      if (!isConfirmed) confirm()
    }, fail)
  })
  port.once('close', () => abort(lostError()))
  port.unref()
  track(port)
  writer.closed.catch(fail)
  return port2
}

function writableOf(port: MessagePort, codec: FrameCodec): WritableStream {
  let reply: PromiseWithResolvers<void> | undefined
  const ask = async (request: SinkRequest): Promise<void> => {
    try {
      port.postMessage(request)
    } catch (error) {
      sendFailure(port, error, codec)
      throw error
    }
    port.ref()
    await (reply = Promise.withResolvers()).promise
    port.unref()
  }
  const start = (controller: WritableStreamDefaultController): void => {
    const fail = (error: unknown): void => {
      controller.error(error)
      reply?.reject(error)
    }
    port.on('message', (sent: SinkReply) => (sent.kind === 'done' ? reply!.resolve() : fail(errorOf(sent, codec))))
    port.once('close', () => fail(lostError()))
    port.unref()
  }
  return new WritableStream({
    start,
    write: chunk => ask({ kind: 'write', chunk: trimmed(chunk) }),
    close: () => ask({ kind: 'close' }).then(() => port.close()),
    abort: reason => sendFailure(port, reason, codec),
  })
}

/** The codec keeps an error's class and fields, such as `code`, which a port would drop. */
function sendFailure(port: MessagePort, error: unknown, codec: FrameCodec): void {
  port.postMessage({ kind: 'error', packed: packedError(error, codec) } satisfies Failure)
  port.close()
}
function errorOf({ packed }: Failure, codec: FrameCodec): unknown {
  try {
    return codec.decode(packed, 0, packed.length, undefined)
  } catch (error) {
    return error
  }
}
const lostError = (): Error =>
  new ThreadLost('run: the thread that had the other end of this stream has ended', { ran: 'yes' })

function withTrimmedChunks(reader: ReadableStreamDefaultReader): ReadableStream {
  const start = (controller: ReadableStreamDefaultController): void =>
    void reader.closed.catch((error: unknown) => controller.error(error))
  const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
    const { done, value } = await reader.read()
    if (done) controller.close()
    else controller.enqueue(trimmed(value))
  }
  return new ReadableStream({ start, pull, cancel: reason => reader.cancel(reason) }, { highWaterMark: 0 })
}

/** A port copies the whole ArrayBuffer behind a view, such as the pool of a small Buffer. */
function trimmed(chunk: unknown): unknown {
  const isPart =
    ArrayBuffer.isView(chunk) && chunk.buffer instanceof ArrayBuffer && chunk.byteLength < chunk.buffer.byteLength
  const copy = isPart ? copiedBytes(chunk) : undefined
  return copy === undefined ? chunk : restoreView(copy)
}
