// Claims the names of this process's actors on behalf of a blocked main thread.
//
// A new name registry reports a name as free only after all main threads have claimed their names
// (core/cluster/names.ts). So one blocked main thread would stall the whole cluster.
//
// Invariants:
// - The hub claims only the names that threads have reported to it (core/cluster/names-at-hub.ts), and only while the
//   main thread has unread frames. The main thread repeats the claims later, which is harmless.
// - The hub waits for no answer. A registry that misses the claims asks again.
import type { StallDetector } from './stall-detector.ts'

/**
 * The delay before the hub (the networking thread) registers actor names again for a blocked main thread: the target
 * node may not know yet that it hosts the name registry.
 */
const RETRY_DELAY_MS = 500
const MAX_ATTEMPTS = 4
/**
 * A request id that no caller uses. The hub (the networking thread) puts it in the name registrations that it sends for
 * a blocked main thread, so that their replies are dropped.
 */
export const NO_ASK = 2 ** 31 - 1
/** The index of the word that holds a frame's ask number (core/frames/frame.ts). */
const ASK_WORD = 5

export interface ClaimsDeps {
  now(): number
  /** Sends a frame to the main thread of `node`, with this process's main thread as its sender. */
  send(node: string, frame: Uint8Array): void
  /** Notifies the name registry on `node` that this process has registered all its actors' names again. */
  done(node: string): void
}

export class HubClaims {
  readonly #mainThread: StallDetector
  readonly #deps: ClaimsDeps
  /**
   * By actor id: the frame that registers its name, kept to be sent to a new registry if the main thread is blocked.
   */
  readonly #claims = new Map<string, Uint8Array>()
  /** The node that hosts the name registry, if it is another node. */
  #registry: string | undefined
  #pending: { readonly id: string; left: number; next: number } | undefined

  constructor(mainThread: StallDetector, deps: ClaimsDeps) {
    this.#mainThread = mainThread
    this.#deps = deps
  }

  keep(actor: string, claim: Uint8Array): void {
    new Int32Array(claim.buffer)[ASK_WORD] = NO_ASK
    this.#claims.set(actor, claim)
  }
  forget(actor: string): void {
    this.#claims.delete(actor)
  }
  /** Notes that the name registry moved to node `id` (undefined: this node), where names must be claimed again. */
  registryMovedTo(id: string | undefined): void {
    this.#registry = id
    this.#pending = id === undefined ? undefined : { id, left: MAX_ATTEMPTS, next: 0 }
  }
  /** Handles the registry's reminder that it is still waiting for the names of this process. */
  requested(): void {
    if (this.#registry !== undefined) this.#pending ??= { id: this.#registry, left: 1, next: 0 }
  }
  get isWaiting(): boolean {
    return this.#pending !== undefined
  }
  poll(): void {
    const pending = this.#pending
    if (pending === undefined) return
    // The main thread has read that the registry moved, and registers the names itself.
    if (!this.#mainThread.hasUnread) this.#pending = undefined
    const { now, send, done } = this.#deps
    if (!this.#mainThread.isStalled || now() < pending.next) return
    for (const frame of this.#claims.values()) send(pending.id, frame.slice())
    done(pending.id)
    pending.next = now() + RETRY_DELAY_MS
    if (--pending.left === 0) this.#pending = undefined
  }
}
