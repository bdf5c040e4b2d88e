// Delivers a system's events to the program's listeners, or prints them on standard error if there are none.
//
// Invariants:
// - Events are delivered in the order in which they happened.
// - Events between `hold` and `open` are buffered. A node receives membership events while it joins, before the program
//   has a system to listen on.
// - An error of a listener belongs to the program, not to the actor whose turn is running.
import type { Events } from '../../api/events.ts'
import { Printer } from './printer.ts'

/**
 * The key of a system's method that observes all events, and returns a function to unsubscribe. An observer does not
 * count as a listener, so events without a listener are still printed.
 */
export const observeEvents: unique symbol = Symbol('observeEvents')
export type ObserveEvents = (observer: (event: string, data: unknown) => void) => () => void

/** The part of an EventEmitter that this file needs. */
interface Emitter {
  emit: (event: string, data: unknown) => boolean
}

export class Announcements {
  readonly #emitter: Emitter
  readonly #printer = new Printer()
  /**
   * The system events that are buffered during startup, until the program can add listeners; undefined if events are
   * delivered at once.
   */
  #held: [event: string, data: unknown][] | undefined
  #holdCount = 0
  readonly #observers = new Set<(event: string, data: unknown) => void>()

  constructor(emitter: Emitter) {
    this.#emitter = emitter
  }

  announce(event: string, data: unknown): void {
    if (this.#held === undefined) this.#deliver(event, data)
    else this.#held.push([event, data])
  }

  readonly observe: ObserveEvents = observer => {
    this.#observers.add(observer)
    return () => void this.#observers.delete(observer)
  }

  /** Buffers events until `open`, because the program cannot listen yet. */
  hold(): void {
    this.#held ??= []
    this.#holdCount++
  }

  /** Ends one `hold`. After the last one, delivers the buffered events, and from then on each event at once. */
  open(): void {
    if (this.#holdCount > 0 && --this.#holdCount > 0) return
    // The loop also delivers events that listeners cause meanwhile.
    for (const [event, data] of this.#held ?? []) this.#deliver(event, data)
    this.#held = undefined
  }

  #deliver(event: string, data: unknown): void {
    for (const observer of this.#observers) observer(event, data)
    try {
      if (!this.#emitter.emit(event, data)) this.#printer.print(event as keyof Events, data)
    } catch (error) {
      queueMicrotask(() => {
        throw error
      })
    }
  }
}
