// Keeps a thread's stored keys within its heap. `AwakeKeys` decides which keys must leave; this makes them leave.
//
// Invariant: a key leaves through its router, like an idle one, so that no message is lost.
import { FLUSH, PASSIVATE_IF_IDLE } from '../core/behaviors/built-in.ts'
import { hasWork } from '../core/supervision/idle.ts'
import type { AwakeKeys } from '../hosting/overload/awake-keys.ts'
import { KeyMemory } from '../hosting/overload/key-memory.ts'
import type { Activation } from './activation.ts'
import type { StoringThread } from './thread.ts'

export class OverloadGuard {
  readonly awake: AwakeKeys
  readonly #core: StoringThread

  constructor(core: StoringThread) {
    this.#core = core
    this.awake = KeyMemory.of(core).awake
  }

  add(activation: Activation): void {
    this.awake.add(activation)
  }

  /** Asks the key's router to passivate it. Returns false if the key must stay. */
  evict({ cell, thread, group, key }: Activation): boolean {
    if (!this.#isEvictable(group) || hasWork(cell)) return false
    const asked = thread.refs.group(group).at(key).askUnknown(FLUSH, [PASSIVATE_IF_IDLE])
    asked.catch(() => {}) // The key then stays, and is asked again later.
    return true
  }
  #isEvictable(group: string): boolean {
    return !this.#core.phase.isStopping && KeyMemory.of(this.#core).queueOf(group).isEvictable
  }
}
