// Collects the parts of the handoff data that stopping replicas send.
//
// Invariant: incomplete data is never merged, and eventually expires, since its sender may have stopped halfway.
import { type AnswerPart, gather, type Gathered, type KeyStateWire } from './messages.ts'

/** Incomplete handoff data is dropped after this long without a new part. */
const EXPIRY_MS = 60_000

export class IncomingHandoffs {
  readonly #parts = new Map<string, { readonly got: Gathered; readonly at: number }>()

  /** Records one part, and returns the keys of the whole handoff once it is complete. */
  take(from: string, part: AnswerPart, now: number): readonly KeyStateWire[] | undefined {
    const known = this.#parts.get(from)?.got
    const got: Gathered = known?.has(part.answer) === true ? known : new Map()
    const news = gather(got, part)
    if (news === undefined) this.#parts.set(from, { got, at: now })
    else this.#parts.delete(from)
    return news
  }
  /** Drops expired incomplete data. Called periodically. */
  tidy(now: number): void {
    for (const [from, { at }] of this.#parts) if (now - at > EXPIRY_MS) this.#parts.delete(from)
  }
}
