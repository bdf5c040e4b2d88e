// Simulated sockets for direct connections between threads of different nodes (runtime/paths). The seed chooses the
// size and delay of each chunk.
//
// Invariants, as for a real socket:
// - Bytes arrive in order. When the connection breaks, a prefix of the bytes in transit still arrives.
// - The end of the connection is a side's last event. A side that has closed it gets no such event.
// - A blocked thread receives nothing.
import type { Connection, ConnectionEnd, ConnectionEvents } from '../../runtime/net/transport.ts'
import type { PathTransport } from '../../runtime/paths/paths.ts'
import type { SimScheduler, Stepper } from './scheduler.ts'
import type { SimThread } from './thread.ts'

const NO_EVENTS: ConnectionEvents = { opened() {}, data() {}, drained() {}, ended() {} }
const CLOSED: ConnectionEnd = { reason: 'closed', message: 'the connection is over' }
/** One in this many connections never breaks. The others break within `MAX_BYTES_BEFORE_BREAK`. */
const UNBREAKABLE_ONE_IN = 3
const MAX_BYTES_BEFORE_BREAK = 6_000
/** The longest delay of a chunk. */
const MAX_LATENCY_MS = 2

class SimPipe implements Connection, Stepper {
  events = NO_EVENTS
  readonly credentials = { by: 'user', names: [] } as const
  readonly thread: SimThread
  other!: SimPipe
  readonly #scheduler: SimScheduler
  readonly #incoming: { readonly bytes: Uint8Array | undefined; readonly at: number }[] = []
  #last = 0
  /** The number of bytes that can be written before the connection breaks. */
  #bytesUntilBreak: number
  #isClosed = false

  constructor(scheduler: SimScheduler, thread: SimThread, left: number) {
    this.#scheduler = scheduler
    this.thread = thread
    this.#bytesUntilBreak = left
    thread.pipes.add(this)
    scheduler.addStepper(this)
  }

  write(bytes: Uint8Array): boolean {
    const { random } = this.#scheduler
    for (let from = 0; from < bytes.length && !this.#isClosed && this.#bytesUntilBreak > 0;) {
      const count = Math.min(1 + random.below(400), bytes.length - from, this.#bytesUntilBreak)
      this.other.#enqueue(bytes.slice(from, from + count))
      from += count
      this.#bytesUntilBreak -= count
      if (this.#bytesUntilBreak <= 0) this.break()
    }
    return true
  }
  cork(): void {}
  uncork(): void {}
  #enqueue(bytes: Uint8Array | undefined): void {
    this.#last = Math.max(this.#last, this.#scheduler.now + this.#scheduler.random.delay(MAX_LATENCY_MS))
    this.#incoming.push({ bytes, at: this.#last })
  }
  opens(): void {
    this.#enqueue(new Uint8Array(0))
  }
  /** Breaks the connection. In each direction, a random prefix of the bytes in transit still arrives. */
  break(): void {
    for (const end of [this, this.other]) {
      end.#incoming.length -= this.#scheduler.random.below(end.#incoming.length + 1)
      end.#enqueue(undefined)
      end.#bytesUntilBreak = 0
    }
  }
  /** Closes this end. The other side can still read all that was written. */
  destroy(): void {
    if (!this.#isClosed) this.other.#enqueue(undefined)
    this.#close()
  }
  finish(): void {
    this.destroy()
  }
  part(): void {
    this.destroy()
  }
  #close(): void {
    this.#isClosed = true
    this.#incoming.length = 0
    this.thread.pipes.delete(this)
  }

  get next(): number {
    const { state, hangs } = this.thread
    return this.#isClosed || state !== 'running' || hangs ? Infinity : (this.#incoming[0]?.at ?? Infinity)
  }
  step(): void {
    const { bytes } = this.#incoming.shift()!
    if (bytes === undefined) {
      const { events } = this
      this.#close()
      events.ended(CLOSED)
    } else if (bytes.length === 0) this.events.opened()
    // A pooled Buffer, because a real socket also delivers views of shared memory.
    else this.events.data(Buffer.from(bytes))
  }
}

/** The simulated network: the listening threads, and the connections between them. */
export class SimPipes {
  readonly #scheduler: SimScheduler
  /**
   * True if threads also advertise addresses that lead nowhere or to other threads, like local addresses of another
   * machine.
   */
  readonly #advertisesWrongAddresses: boolean
  readonly #listeners = new Map<string, { readonly thread: SimThread; accept(connection: Connection): void }>()

  constructor(scheduler: SimScheduler, advertisesWrongAddresses: boolean) {
    this.#scheduler = scheduler
    this.#advertisesWrongAddresses = advertisesWrongAddresses
  }
  of(thread: SimThread): PathTransport {
    const address = `sim:${thread.world.node!.id}/${thread.thread}`
    return {
      listen: async accept => {
        const wrongAddresses = this.#advertisesWrongAddresses
          ? ['sim:nowhere', ...this.#listeners.keys()].slice(0, 2)
          : []
        this.#listeners.set(address, { thread, accept })
        return [...wrongAddresses, address]
      },
      connect: (to, events) => {
        const { random } = this.#scheduler
        const left = random.below(UNBREAKABLE_ONE_IN) === 0 ? Infinity : 1 + random.below(MAX_BYTES_BEFORE_BREAK)
        const listener = this.#listeners.get(to)
        if (listener === undefined || listener.thread.gone) throw new Error(`nobody listens at ${to}`)
        const local = new SimPipe(this.#scheduler, thread, left)
        local.events = events
        const remote = new SimPipe(this.#scheduler, listener.thread, left)
        local.other = remote
        remote.other = local
        listener.accept(remote)
        local.opens()
        return local
      },
      close: () => void this.#listeners.delete(address),
    }
  }
}
export type { SimPipe }
