// A gate at which a handler keeps its whole thread, until the test opens it. Work of a fixed size or time may end too early.
//
// Worker threads load this module, so it imports nothing of a test runner.
import { setTimeout as sleep } from 'node:timers/promises'
import { shared } from '@troupe/actors'

const [UNREACHED, REACHED, OPEN] = [0, 1, 2]

export class ThreadGate {
  /** The argument for a handler that calls `blockAt`, or loops while the word is 0. */
  readonly word: Int32Array = shared(new Int32Array(new SharedArrayBuffer(4)))

  /** Resolves when a thread has arrived at the gate. */
  async reached(): Promise<void> {
    while (Atomics.load(this.word, 0) === UNREACHED) await sleep(1)
  }
  open(): void {
    Atomics.store(this.word, 0, OPEN)
    Atomics.notify(this.word, 0)
  }
}

/** Blocks this thread until the gate opens, and leaves the core to others. */
export function blockAt(word: Int32Array): void {
  Atomics.compareExchange(word, 0, UNREACHED, REACHED)
  Atomics.wait(word, 0, REACHED)
}
