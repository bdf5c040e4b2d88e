// Numbers the sources of the behaviors that a thread spawns on other threads of its process. A module's URL costs more to
// send than all the rest of a spawn.
//
// Invariant: a number travels alone only to a thread where a spawn that carried its source has succeeded. So a spawn that
// is refused or lost on its way affects no other.
import type { Source } from '../behaviors/definition.ts'

export type NumberedSource = Source & { readonly sourceNumber: number }

interface SentSource {
  readonly source: NumberedSource
  /** By thread: true once it knows the number, and false while a spawn is under way that will show that. */
  readonly isKnownBy: Map<number, boolean>
}

export class SourceNumbers {
  readonly #sent = new Map<Source, SentSource>()
  /** By sending thread, and by its number for the source. */
  readonly #received = new Map<number, Source[]>()

  encode(source: Source, thread: number): NumberedSource | number {
    let sent = this.#sent.get(source)
    if (sent === undefined) {
      sent = { source: { ...source, sourceNumber: this.#sent.size }, isKnownBy: new Map() }
      this.#sent.set(source, sent)
    }
    return sent.isKnownBy.get(thread) === true ? sent.source.sourceNumber : sent.source
  }

  /** Notes that the thread knows the source's number, if the spawn with this outcome succeeds. */
  confirm(source: Source, thread: number, outcome: Promise<unknown>): void {
    const { isKnownBy } = this.#sent.get(source)!
    if (isKnownBy.has(thread)) return
    isKnownBy.set(thread, false)
    outcome.then(
      () => isKnownBy.set(thread, true),
      () => isKnownBy.delete(thread),
    )
  }

  decode(encoded: NumberedSource | number, sender: number): Source {
    let sources = this.#received.get(sender)
    if (sources === undefined) this.#received.set(sender, (sources = []))
    if (typeof encoded === 'number') return sources[encoded]!
    const { sourceNumber, ...source } = encoded
    return (sources[sourceNumber] ??= source)
  }
}
