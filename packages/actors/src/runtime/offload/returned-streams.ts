// Makes the web streams that a function returns fail when its thread ends. Their source or sink stays on that thread, and
// Node.js would let a reader or a writer wait for ever.

export class ReturnedStreams {
  /** The functions that reject the reads and writes that are under way. */
  readonly #pending = new Set<(error: Error) => void>()
  #error: Error | undefined = undefined

  /** Returns a stream that forwards to `object`, or `object` itself if it is no stream. */
  guard(object: object): object {
    if (object instanceof ReadableStream) return this.#readable(object)
    if (object instanceof WritableStream) return this.#writable(object)
    return object instanceof TransformStream ? this.#transform(object) : object
  }
  fail(error: Error): void {
    this.#error = error
    for (const reject of this.#pending) reject(error)
  }

  #readable(stream: ReadableStream): ReadableStream {
    const reader = stream.getReader()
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
  #transform({ readable, writable }: TransformStream): TransformStream {
    const writer = this.#writable(writable).getWriter()
    let forwarded: Promise<void>
    return new TransformStream({
      start: output => {
        const sink = new WritableStream({ write: chunk => output.enqueue(chunk) })
        forwarded = this.#readable(readable)
          .pipeTo(sink)
          .catch((error: unknown) => output.error(error))
      },
      transform: chunk => writer.write(chunk),
      flush: () => writer.close().then(() => forwarded),
      cancel: reason => writer.abort(reason),
    })
  }
  #unlessFailed<T>(operation: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#error === undefined) this.#pending.add(reject)
      else reject(this.#error)
      void operation.then(resolve, reject).then(() => this.#pending.delete(reject))
    })
  }
}
