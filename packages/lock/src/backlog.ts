// Holds back the requests of a large fan-out. Each request that waits at the server is repeated every few seconds, so
// tens of thousands would leave the server no time to grant any.
//
// Invariant: requests are sent in order, except that one whose wait is over or aborted goes on at once, to fail as usual.
import type { LockPlatform } from './client-platform.ts'

/** How many requests for one lock, made through one ref, wait at the server. */
const MAX_SENT = 1_000

const backlogs = new WeakMap<object, Map<string, Backlog>>()

export class Backlog {
  readonly #forget: () => void
  /** The functions that let the held-back requests go on. */
  #heldBack: Set<() => void> | undefined
  #sent = 0

  private constructor(forget: () => void) {
    this.#forget = forget
  }
  static of(locks: object, name: string): Backlog {
    const byName = backlogs.get(locks) ?? new Map<string, Backlog>()
    const backlog = byName.get(name) ?? new Backlog(() => byName.delete(name))
    backlogs.set(locks, byName.set(name, backlog))
    return backlog
  }

  /** Adds a request. Returns undefined if it may be sent now, or else a promise for that moment. */
  enter(wait: number, signal: AbortSignal | undefined, platform: LockPlatform): Promise<void> | undefined {
    if (this.#sent < MAX_SENT || !(wait > 0) || signal?.aborted === true) return void this.#sent++
    const heldBack = (this.#heldBack ??= new Set())
    return new Promise(resolve => {
      const send = (): void => {
        heldBack.delete(send)
        this.#sent++
        clearTimer?.()
        signal?.removeEventListener('abort', send)
        resolve()
      }
      const clearTimer = wait === Infinity ? undefined : platform.after(wait, send)
      signal?.addEventListener('abort', send)
      heldBack.add(send)
    })
  }
  /** Removes a request that has been granted or has failed. */
  leave(): void {
    if (--this.#sent < MAX_SENT) this.#heldBack?.values().next().value?.()
    if (this.#sent === 0) this.#forget()
  }
}
