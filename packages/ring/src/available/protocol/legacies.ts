// What others leave who end, as it comes in parts.
//
// Invariant: half of it is nothing, and is not kept for ever: whoever left it may have ended before the rest.
import { type AnswerPart, gather, type Gathered, type News } from './messages.ts'

/** ms after which nothing more comes of what somebody leaves: that one has ended meanwhile. */
const LEFT_OFF = 60_000

export class Legacies {
  readonly #parts = new Map<string, { readonly got: Gathered; readonly at: number }>()

  /** All of what somebody leaves, once this was its last part. */
  take(from: string, part: AnswerPart, now: number): readonly News[] | undefined {
    const known = this.#parts.get(from)?.got
    const got: Gathered = known?.has(part.answer) === true ? known : new Map()
    const news = gather(got, part)
    if (news === undefined) this.#parts.set(from, { got, at: now })
    else this.#parts.delete(from)
    return news
  }
  /** From time to time. */
  tidy(now: number): void {
    for (const [from, { at }] of this.#parts) if (now - at > LEFT_OFF) this.#parts.delete(from)
  }
}
