// Keeps a thread's stored keys within its heap, and their calls within what the store can do. `AwakeKeys` and `StoreGate`
// decide; this applies their decisions to keys and messages.
//
// Invariants:
// - Only asks are refused, and before their turn. The sender of a tell could not try again.
// - A key leaves through its router, like an idle one, so that no message is lost.
import type { ActorRef } from '../core/actors/ref.ts'
import { FLUSH, PASSIVATE_IF_IDLE } from '../core/behaviors/built-in.ts'
import { hasWork } from '../core/supervision/idle.ts'
import type { Turn } from '../core/turns/turn.ts'
import type { AwakeKeys } from '../hosting/overload/awake-keys.ts'
import { KeyMemory } from '../hosting/overload/key-memory.ts'
import { type KeyGuard, keyGuards } from '../hosting/overload/key-load.ts'
import type { Activation } from './activation.ts'
import { shedsAtRouter } from './overload/gated-key.ts'
import type { StoreGate } from './overload/store-gate.ts'
import type { StoringThread } from './thread.ts'

export class OverloadGuard implements KeyGuard {
  readonly awake: AwakeKeys
  readonly #core: StoringThread
  readonly #gate: StoreGate

  constructor(core: StoringThread, gate: StoreGate) {
    this.#core = core
    this.#gate = gate
    keyGuards.set(core, this)
    this.awake = KeyMemory.of(core).awake
  }

  add(activation: Activation): void {
    this.awake.add(activation)
  }

  sheds(turn: Turn, group: string, key: string, actor: ActorRef | undefined): boolean {
    return this.#gate.isActive && shedsAtRouter(this.#gate, turn, group, key, actor)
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
