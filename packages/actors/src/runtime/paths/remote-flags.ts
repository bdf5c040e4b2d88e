// One byte of flags for each remote thread, shared between the hub and the threads of a process.
//
// Invariants:
// - A flag is cleared only when the process has forgotten its thread.
// - Each side sets its flag before it reads the other's, so at least one sees the other. An actor that arrives on a
//   path while its node is declared down is therefore either known to the hub or refused.
import { FIRST_REMOTE_THREAD } from '../../core/platform.ts'

const ACTOR_ARRIVED = 1
const DOWN = 2

export class RemoteFlags {
  readonly #bytes: Uint8Array

  constructor(memory: SharedArrayBuffer) {
    this.#bytes = new Uint8Array(memory)
  }
  /**
   * Flags that an actor from this remote thread, or spawned there, moved here over a direct connection, so that the hub
   * takes it into account if that node fails.
   */
  setActorArrived(thread: number): void {
    this.#set(thread, ACTOR_ARRIVED)
  }
  hasActorArrived(thread: number): boolean {
    return this.#has(thread, ACTOR_ARRIVED)
  }
  /** Records that a remote thread's node is down, so that nothing more is sent to it. */
  setDown(thread: number): void {
    this.#set(thread, DOWN)
  }
  isDown(thread: number): boolean {
    return this.#has(thread, DOWN)
  }
  #set(thread: number, flag: number): void {
    if (thread >= FIRST_REMOTE_THREAD) Atomics.or(this.#bytes, thread - FIRST_REMOTE_THREAD, flag)
  }
  #has(thread: number, flag: number): boolean {
    return thread >= FIRST_REMOTE_THREAD && (Atomics.load(this.#bytes, thread - FIRST_REMOTE_THREAD) & flag) !== 0
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of threads) Atomics.store(this.#bytes, thread - FIRST_REMOTE_THREAD, 0)
  }
}
