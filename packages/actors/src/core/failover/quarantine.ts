// Tracks actors that have crashed their threads so often that they are not revived. Pure: the caller passes the time.
//
// Invariant: an actor is quarantined for good when `MAX_CRASHES` threads are lost during its turns within
// `CRASH_WINDOW_MS`.
import type { ActorId } from '../errors.ts'

export const MAX_CRASHES = 3
export const CRASH_WINDOW_MS = 60_000

export class Quarantine {
  readonly #crashes = new Map<ActorId, number[]>()
  readonly #all = new Set<ActorId>()

  /** Records that a thread crashed during a turn of this actor, and quarantines the actor if that happens too often. */
  note(actor: ActorId, now: number): void {
    const recent = (this.#crashes.get(actor) ?? []).filter(at => now - at < CRASH_WINDOW_MS)
    recent.push(now)
    if (recent.length < MAX_CRASHES) return void this.#crashes.set(actor, recent)
    this.#crashes.delete(actor)
    this.#all.add(actor)
  }
  get all(): ActorId[] {
    return [...this.#all]
  }
}
