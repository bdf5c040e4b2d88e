// The names of this process's actors, claimed by the hub while the first thread computes.
//
// Whichever node begins to keep the names of the cluster can say that one is free only once the first threads of all
// others have claimed what their processes have (core/cluster/names.ts). One that computes would keep everybody
// waiting.
//
// Invariants: what is claimed here is what the threads have told the hub (core/cluster/names-at-hub.ts), and only while
// the first thread has left something unread. That claims the same once it goes on, which changes nothing. No answer is
// waited for: a registry that misses the claims asks again.
import type { Standstill } from './standstill.ts'

/** ms between two claims, and how many there are: a node may not know yet that it keeps the names. */
const AGAIN = 500
const TRIES = 4
/** Of an ask that nobody has: so that who answers answers nobody. */
export const NO_ASK = 2 ** 31 - 1
/** The word of a frame that has the number of its ask (core/frames/frame.ts). */
const ASK_WORD = 5

export interface ClaimsParts {
  now(): number
  /** Sends a frame in the name of the first thread to that of another node. */
  send(node: string, frame: Uint8Array): void
  /** Says there that these were all. */
  done(node: string): void
}

export class Claims {
  readonly #first: Standstill
  readonly #parts: ClaimsParts
  /** By actor: the claim as the first thread would send it. */
  readonly #claims = new Map<string, Uint8Array>()
  /** The other node that keeps the names, if there is one. */
  #registry: string | undefined
  #keeper: { readonly id: string; left: number; next: number } | undefined

  constructor(first: Standstill, parts: ClaimsParts) {
    this.#first = first
    this.#parts = parts
  }

  keep(actor: string, claim: Uint8Array): void {
    new Int32Array(claim.buffer)[ASK_WORD] = NO_ASK
    this.#claims.set(actor, claim)
  }
  forget(actor: string): void {
    this.#claims.delete(actor)
  }
  /** That node keeps the names from now on; undefined if this one does. */
  keptBy(id: string | undefined): void {
    this.#registry = id
    this.#keeper = id === undefined ? undefined : { id, left: TRIES, next: 0 }
  }
  /** The registry still waits for the names of this process. */
  requested(): void {
    if (this.#registry !== undefined) this.#keeper ??= { id: this.#registry, left: 1, next: 0 }
  }
  get isWaiting(): boolean {
    return this.#keeper !== undefined
  }
  look(): void {
    const keeper = this.#keeper
    if (keeper === undefined) return
    if (!this.#first.hasUnread) this.#keeper = undefined // it has heard of it
    const { now, send, done } = this.#parts
    if (!this.#first.stands || now() < keeper.next) return
    for (const frame of this.#claims.values()) send(keeper.id, frame.slice())
    done(keeper.id)
    keeper.next = now() + AGAIN
    if (--keeper.left === 0) this.#keeper = undefined
  }
}
