// The MessagePorts by which the first thread and each host thread wake each other. A port message is cheaper than
// resolving an `Atomics.waitAsync`, and is late less often. Other pairs of threads use that wait.
//
// No wake-up is lost, because a port only replaces the last step of `ThreadTable.signal`:
// - A thread listens to its ports before it first sleeps, and a port queues messages while the thread is busy.
// - A port belongs to a thread id, which is never reused. A replacement in the same slot has its own port before it
//   starts.
// - A port closes only when one of its threads ends. A sender that ends may lose a wake-up, but its end nudges every
//   slot, and a sleeping thread always has a wait pending for that.
//
// The ports also carry the values of `run` that are large, or that a frame cannot hold, such as shared memory.
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { ThreadLost } from '../../core/errors.ts'
import type { ThreadPost } from '../../core/offload/attachments.ts'
import { closeTransfers } from '../../core/offload/platform-objects.ts'

/** A value with its ticket, or null for a wake-up. Deno would deliver undefined as null. */
type PortMessage = [ticket: number, value: unknown] | null

/** The ticket of a notice about shared buffers (threads/shared-buffers.ts), which no frame asks for. */
const NOTICE = 0

export class WakePorts implements ThreadPost {
  /** Called when another thread wakes this thread, which may already be awake. */
  onWake: () => void = () => {}
  /** Called with each notice that the thread `from` has sent with `notify`. */
  onNotice: (notice: unknown, from: number) => void = () => {}
  /** Returns the notices for a thread that is added. */
  firstNotices: () => unknown[] = () => []
  /** The port to each other thread, by thread id. */
  readonly #ports = new Map<number, MessagePort>()
  /** The values that have arrived ahead of their frames, by thread id and ticket. */
  readonly #arrived = new Map<string, unknown>()
  #lastTicket = 0

  /** Adds this thread's end of a MessageChannel for waking `thread`. The port does not keep the process alive. */
  add(thread: number, port: MessagePort): this {
    this.#ports.set(thread, port)
    port.on('message', (message: PortMessage) => {
      if (message === null) this.onWake()
      else this.#accept(thread, message)
    })
    port.once('close', () => this.#ports.delete(thread))
    port.unref()
    for (const notice of this.firstNotices()) port.postMessage([NOTICE, notice])
    return this
  }

  /** Wakes a thread through its port. Returns false if there is no port to that thread. */
  wake(thread: number): boolean {
    const port = this.#ports.get(thread)
    port?.postMessage(null)
    return port !== undefined
  }

  send(to: number, value: unknown, transfer: readonly object[]): number {
    const message: PortMessage = [++this.#lastTicket, value]
    const port = this.#ports.get(to)
    if (port === undefined) closeTransfers(transfer)
    else port.postMessage(message, transfer as ArrayBuffer[])
    return this.#lastTicket
  }
  take(from: number, ticket: number): unknown {
    const key = `${from} ${ticket}`
    const port = this.#ports.get(from)
    while (!this.#arrived.has(key)) {
      const entry = port && receiveMessageOnPort(port)
      if (entry === undefined)
        throw new ThreadLost('run: the thread that passed the value has ended', { ran: 'unknown' })
      const message = entry.message as PortMessage
      if (message === null) setImmediate(() => this.onWake())
      else this.#accept(from, message)
    }
    const value = this.#arrived.get(key)
    this.#arrived.delete(key)
    return value
  }

  /** Sends a notice through all ports but that to the thread `except`. */
  notify(notice: unknown, except?: number): void {
    for (const [thread, port] of this.#ports) if (thread !== except) port.postMessage([NOTICE, notice])
  }
  /** Reads the waiting messages of all ports, without a turn of the event loop. */
  drain(): void {
    for (const [from, port] of this.#ports) {
      for (let entry; (entry = receiveMessageOnPort(port));) {
        const message = entry.message as PortMessage
        if (message === null) setImmediate(() => this.onWake())
        else this.#accept(from, message)
      }
    }
  }
  #accept(from: number, [ticket, value]: NonNullable<PortMessage>): void {
    if (ticket === NOTICE) this.onNotice(value, from)
    else this.#arrived.set(`${from} ${ticket}`, value)
  }

  close(): void {
    for (const port of this.#ports.values()) port.close()
    this.#ports.clear()
  }
}
