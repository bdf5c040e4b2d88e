// The MessagePorts by which the first thread and each host thread wake each other. A message on a port costs less
// than the end of an `Atomics.waitAsync`, and is late less often. Other pairs of threads have no port, and use that wait.
//
// No wake-up is lost, because a port only replaces the last step of `ThreadBoard.signal`:
// - A thread listens to its ports before it first sleeps, and a port queues what comes while the thread is busy.
// - A port belongs to a thread's number, which is given once. So a successor in the same slot is never woken by the
//   port of the thread that it replaces. It has its own port before it starts.
// - A port closes only when one of its threads ends. A sender that ends may leave a wake-up undone or undelivered. But
//   its end nudges every slot, and a sleeping thread always has a wait pending for that.
import type { MessagePort } from 'node:worker_threads'

export class WakePorts {
  /** Called when another thread has woken this one. It may have been awake by then. */
  onWake: () => void = () => {}
  /** By the other thread's number. */
  readonly #ports = new Map<number, MessagePort>()

  /** Takes this thread's end of a channel to another one. The port does not keep the process alive. */
  add(thread: number, port: MessagePort): this {
    this.#ports.set(thread, port)
    port.on('message', () => this.onWake())
    port.once('close', () => this.#ports.delete(thread))
    port.unref()
    return this
  }

  /** False if there is no port to that thread. */
  wake(thread: number): boolean {
    const port = this.#ports.get(thread)
    port?.postMessage(undefined)
    return port !== undefined
  }

  close(): void {
    for (const port of this.#ports.values()) port.close()
    this.#ports.clear()
  }
}
