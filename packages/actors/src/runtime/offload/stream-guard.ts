// Makes the web streams that were passed to or from an offload thread fail when that thread ends. Node.js would let their
// other ends wait for ever.
import { setImmediate } from 'node:timers/promises'

export class StreamGuard {
  /** The functions that reject the reads and writes that are under way, and the waits for open streams. */
  readonly #pending = new Set<(error: Error) => void>()
  #error: Error | undefined = undefined

  /** Returns a stream that forwards to `object`, or `object` itself if it is no stream. */
  guardResult(object: object): object {
    if (object instanceof ReadableStream) return this.#readable(object)
    if (object instanceof WritableStream) return this.#writable(object)
    return object instanceof TransformStream ? this.#transform(object) : object
  }
  /** Like `guardResult`. A TransformStream leaves no end behind, and a locked stream is for the port to refuse. */
  guardArgument(object: object): object {
    if (object instanceof ReadableStream && !object.locked) return this.#readable(object)
    return object instanceof WritableStream && !object.locked ? this.#sink(object) : object
  }
  fail(error: Error): void {
    this.#error = error
    for (const reject of this.#pending) reject(error)
  }

  #readable(stream: ReadableStream): ReadableStream {
    const reader = stream.getReader()
    this.#onFailure(reader.closed, error => reader.cancel(error))
    const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
      const { done, value } = await this.#unlessFailed(reader.read())
      if (done) controller.close()
      else controller.enqueue(value)
    }
    return new ReadableStream({ pull, cancel: reason => reader.cancel(reason) }, { highWaterMark: 0 })
  }
  #writable(stream: WritableStream): WritableStream {
    const writer = stream.getWriter()
    return new WritableStream({
      write: chunk => this.#unlessFailed(writer.write(chunk)),
      close: () => this.#unlessFailed(writer.close()),
      abort: reason => this.#unlessFailed(writer.abort(reason)),
    })
  }
  /** Unlike `#writable`, the thread is the writer. What it has sent before its end still arrives, including a close. */
  #sink(stream: WritableStream): WritableStream {
    const writer = stream.getWriter()
    let latest = Promise.resolve()
    this.#onFailure(writer.closed, async error => {
      for (let awaited; awaited !== latest;) {
        await (awaited = latest)
        // The event loop reads the stream's port between two immediates.
        await setImmediate()
        await setImmediate()
      }
      await writer.abort(error)
    })
    return new WritableStream({
      start: controller => void writer.closed.catch((error: unknown) => controller.error(error)),
      write: chunk => (latest = writer.write(chunk)),
      close: () => (latest = writer.close()),
      abort: reason => writer.abort(reason),
    })
  }
  #transform({ readable, writable }: TransformStream): TransformStream {
    const writer = this.#writable(writable).getWriter()
    let forwarded: Promise<void>
    // The DOM's types lack `cancel`, and would refuse it in the literal below.
    const cancelling = { cancel: (reason: unknown) => writer.abort(reason) }
    return new TransformStream({
      start: output => {
        const sink = new WritableStream({ write: chunk => output.enqueue(chunk) })
        forwarded = this.#readable(readable)
          .pipeTo(sink)
          .catch((error: unknown) => output.error(error))
      },
      transform: chunk => writer.write(chunk),
      flush: () => writer.close().then(() => forwarded),
      ...cancelling,
    })
  }
  /** Calls `end` if the thread ends, or the stream fails, before it has closed. Nobody is left to hear if `end` rejects. */
  #onFailure(closed: Promise<unknown>, end: (error: unknown) => Promise<void>): void {
    this.#unlessFailed(closed)
      .catch(end)
      .catch(() => {})
  }
  #unlessFailed<T>(operation: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#error === undefined) this.#pending.add(reject)
      else reject(this.#error)
      void operation.then(resolve, reject).then(() => this.#pending.delete(reject))
    })
  }
}
