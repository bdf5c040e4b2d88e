// Makes the web streams that were passed to or from an offload thread fail when that thread ends. Node.js would let their
// other ends wait for ever. The arguments of a call also fail with that call.

export class StreamGuard {
  /** The functions that reject the reads and writes that are under way, and the waits for open streams. */
  readonly #pending = new Set<(error: Error) => void>()
  /** The functions that fail the streams among the latest arguments. */
  #argumentEnds: ((error: Error) => Promise<void>)[] = []
  #error: Error | undefined = undefined

  /** Returns a stream that forwards to `object`, or `object` itself if it needs no guard. */
  guardResult(object: object): object {
    if (object instanceof ReadableStream) return this.#readable(object)
    return object instanceof TransformStream ? this.#transform(object) : object
  }
  /** Like `guardResult`. A TransformStream leaves no end behind, and a locked stream is for the port to refuse. */
  guardArguments(objects: readonly object[]): object[] {
    this.#argumentEnds = []
    return objects.map(object => {
      if (object instanceof ReadableStream && !object.locked) return this.#readable(object, true)
      return object instanceof WritableStream && !object.locked ? this.#sink(object) : object
    })
  }
  failArguments(error: Error): void {
    // The microtask keeps the callbacks of a user's stream from running inside the pool's code.
    void Promise.allSettled(this.#argumentEnds.splice(0).map(end => Promise.resolve(error).then(end)))
  }
  fail(error: Error): void {
    this.#error = error
    for (const reject of this.#pending) reject(error)
  }

  #readable(stream: ReadableStream, isArgument = false): ReadableStream {
    const reader = stream.getReader()
    this.#onFailure(reader.closed, error => reader.cancel(error))
    const start = (controller: ReadableStreamDefaultController): void => {
      if (!isArgument) return
      this.#argumentEnds.push(error => {
        controller.error(error) // or the function's reader would take the cancellation for the end of the data
        return reader.cancel(error)
      })
    }
    const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
      const { done, value } = await this.#unlessFailed(reader.read())
      if (done) controller.close()
      else controller.enqueue(value)
    }
    return new ReadableStream({ start, pull, cancel: reason => reader.cancel(reason) }, { highWaterMark: 0 })
  }
  #writable(stream: WritableStream): WritableStream {
    const writer = stream.getWriter()
    return new WritableStream({
      write: chunk => this.#unlessFailed(writer.write(chunk)),
      close: () => this.#unlessFailed(writer.close()),
      abort: reason => this.#unlessFailed(writer.abort(reason)),
    })
  }
  /** Unlike `#writable`, the thread is the writer. */
  #sink(stream: WritableStream): WritableStream {
    const writer = stream.getWriter()
    this.#argumentEnds.push(error => writer.abort(error))
    return new WritableStream({
      start: controller => void writer.closed.catch((error: unknown) => controller.error(error)),
      write: chunk => writer.write(chunk),
      close: () => writer.close(),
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
