// The MessagePorts by which the first thread and each host thread wake each other. A port message is cheaper than
// resolving an `Atomics.waitAsync`, and is late less often. Other pairs of threads use that wait.
//
// No wake-up is lost, because a port only replaces the last step of `ThreadTable.signal`:
// - A thread listens to its ports before it first sleeps, and a port queues messages while the thread is busy.
// - A port belongs to a thread id, which is never reused. A replacement in the same slot has its own port before it
//   starts.
// - A port closes only when one of its threads ends. A sender that ends may lose a wake-up, but its end nudges every
//   slot, and a sleeping thread always has a wait pending for that.
import type { MessagePort } from 'node:worker_threads'

export class WakePorts {
  /** Called when another thread wakes this thread, which may already be awake. */
  onWake: () => void = () => {}
  /** The port to each other thread, by thread id. */
  readonly #ports = new Map<number, MessagePort>()

  /** Adds this thread's end of a MessageChannel for waking `thread`. The port does not keep the process alive. */
  add(thread: number, port: MessagePort): this {
    this.#ports.set(thread, port)
    port.on('message', () => this.onWake())
    port.once('close', () => this.#ports.delete(thread))
    port.unref()
    return this
  }

  /** Wakes a thread through its port. Returns false if there is no port to that thread. */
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
