// What all copies of a node have on disk, in one message to each other node. What has not changed is not said again.
//
//   a beat ── the word of each copy ─▶ Summaries ── those that have changed since ─▶ Heard ── all words ─▶ each copy there
//
// Invariant: who has heard up to a number knows exactly what was said up to there. If a summary builds on more than
// that, one was lost: nothing of it is taken, and whoever has sent it must begin again (`forget`).
import type { Word } from './messages.ts'

export interface Summary {
  /** Of its sender, whose clock begins with it. */
  readonly life: string
  /** ms by that clock. */
  readonly at: number
  /** The last `at` that has come from whoever gets it, and in which life. */
  readonly echo: number | undefined
  readonly of: string | undefined
  /** It says what has changed since that number; 0: these are all. */
  readonly after: number
  readonly number: number
  /** By shard. */
  readonly words: ReadonlyMap<number, Word>
}
interface Said {
  readonly word: Word
  readonly text: string
  /** The number that it was new in. */
  readonly since: number
}

/** What a node says. */
export class Summaries {
  readonly #life: string
  readonly #said = new Map<number, Said>()
  #number = 1
  /** Up to which number each node was told. */
  readonly #told = new Map<string, number>()

  constructor(life: string) {
    this.#life = life
  }
  /** What all copies say now, by shard. */
  take(words: ReadonlyMap<number, Word>): void {
    const next = this.#number + 1
    for (const [shard, word] of words) {
      const text = textOf(word)
      if (this.#said.get(shard)?.text === text) continue
      this.#said.set(shard, { word, text, since: next })
      this.#number = next
    }
    for (const shard of this.#said.keys()) {
      if (words.has(shard)) continue
      this.#said.delete(shard)
      this.#told.clear()
      this.#number = next
    }
  }
  /** `heard`: what has come from there. */
  next(to: string, at: number, heard: Heard | undefined): Summary {
    const after = this.#told.get(to) ?? 0
    this.#told.set(to, this.#number)
    const words = new Map([...this.#said].flatMap(([shard, { word, since }]) => (since > after ? [[shard, word]] : [])))
    return { life: this.#life, at, echo: heard?.at, of: heard?.life, after, number: this.#number, words }
  }
  /** That node knows nothing of what it was told. */
  forget(to: string): void {
    this.#told.delete(to)
  }
}

/** The same for two words that say the same. */
function textOf({ names, seen, tidied, life, isFull }: Word): string {
  return JSON.stringify([names, [...seen], tidied && [...tidied], life, isFull])
}

/** What has come from a node. */
export class Heard {
  life: string | undefined
  at: number | undefined
  #number = 0
  #words = new Map<number, Word>()

  /** What all copies there say, by shard; undefined if something in front of it was lost. */
  take({ life, at, after, number, words }: Summary): ReadonlyMap<number, Word> | undefined {
    const isKnown = life === this.life
    if (isKnown && number < this.#number) return new Map() // it was overtaken
    if (after > 0 && (!isKnown || after > this.#number)) return undefined
    this.#words = new Map([...(after > 0 ? this.#words : []), ...words])
    this.#number = number
    this.life = life
    this.at = at
    return this.#words
  }
}
