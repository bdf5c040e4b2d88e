// What a run in memory waits for, and what has come: timers, receivers and signals. It chooses the next event.
//
// Invariants:
// - Events come in the order of their times. So a signal that was sent before a timeout wins, even if the run wakes
//   after both, and one that was sent after it does not.
// - Signals are taken in the order in which they came, and not by a receive that has lost a race.
import type { Call } from '../execution.ts'
import type { Notice } from '../journal/journal.ts'
import { hasLostRace } from './races.ts'

export type Signal = Extract<Notice, { kind: 'signal' }> & { readonly number: number }

interface Receiver<T> {
  readonly task: T
  readonly names: readonly string[]
  /** The round of the execution in which the receive was called. */
  readonly round: number
  readonly promise: Promise<unknown>
}

export class Agenda<T> {
  /** The tasks that wait for a time, the latest first, and of equal times the newest first. */
  readonly #timers: { readonly task: T; readonly at: number }[] = []
  readonly #timed = new Set<T>()
  readonly #receivers = new Map<T, Receiver<T>>()
  /** The signals that have not been received, by name, each list in the order of arrival. */
  readonly #signals = new Map<string, Signal[]>()

  /** The earliest time for which a task waits, or Infinity. */
  get nextTime(): number {
    return this.#timers.at(-1)?.at ?? Infinity
  }

  addTimer(task: T, at: number): void {
    const timers = this.#timers
    let [low, high] = [0, timers.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (timers[middle]!.at > at) low = middle + 1
      else high = middle
    }
    timers.splice(low, 0, { task, at })
    this.#timed.add(task)
  }

  addReceiver(task: T, names: readonly string[], { round, promise }: Call): void {
    this.#receivers.set(task, { task, names, round, promise: promise!.promise })
  }

  addSignal(signal: Signal): void {
    const queue = this.#signals.get(signal.name)
    if (queue === undefined) this.#signals.set(signal.name, [signal])
    else queue.push(signal)
  }

  remove(task: T): void {
    this.#receivers.delete(task)
    if (!this.#timed.delete(task)) return
    this.#timers.splice(
      this.#timers.findLastIndex(timer => timer.task === task),
      1,
    )
  }

  /** Removes and returns the earliest event that has happened: a task whose time has come, or one with its signal. */
  take(now: number): { readonly task: T; readonly signal?: Signal } | undefined {
    const match = this.#oldestMatch()
    const { nextTime } = this
    if (nextTime <= now && (match === undefined || nextTime < match.signal.at)) {
      const { task } = this.#timers.at(-1)!
      this.remove(task)
      return { task }
    }
    if (match === undefined) return undefined
    const queue = this.#signals.get(match.signal.name)!
    queue.shift()
    if (queue.length === 0) this.#signals.delete(match.signal.name)
    this.remove(match.task)
    return match
  }

  /**
   * Finds the oldest signal that has a receiver. Of several receivers it takes the first of the latest round, because
   * those of earlier rounds may have lost a race that an async function hides.
   */
  #oldestMatch(): { readonly task: T; readonly signal: Signal } | undefined {
    if (this.#signals.size === 0) return undefined
    let best: { receiver: Receiver<T>; signal: Signal } | undefined
    for (const receiver of this.#receivers.values()) {
      for (const name of receiver.names) {
        const signal = this.#signals.get(name)?.[0]
        if (signal === undefined || hasLostRace(receiver.promise)) continue
        const isOlder = best === undefined || signal.number < best.signal.number
        if (isOlder || (signal === best!.signal && receiver.round > best!.receiver.round)) best = { receiver, signal }
      }
    }
    return best && { task: best.receiver.task, signal: best.signal }
  }
}
