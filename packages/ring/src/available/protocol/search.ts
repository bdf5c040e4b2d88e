// What a session has seen, and a copy lacks: whether it may still come.
//
// Invariant: it is lost only if nobody who may have a copy is out of reach, and all of them lack it twice, one after the
// other. What one hands over to another between two answers is there the second time.
import type { Seen } from '../../mergeable/seen.ts'
import type { Copy } from './copy.ts'

export class Search {
  readonly #copy: Copy<object>
  readonly #seen: Seen
  #asked: number
  #isSecond = false

  constructor(copy: Copy<object>, seen: Seen) {
    this.#copy = copy
    this.#seen = seen
    this.#asked = copy.inquire()
  }
  look(): 'here' | 'awaited' | 'lost' {
    if (this.#copy.has(this.#seen)) return 'here'
    if (!this.#copy.isNowhere(this.#seen, this.#asked)) return 'awaited'
    if (this.#isSecond) return 'lost'
    this.#isSecond = true
    this.#asked = this.#copy.inquire()
    return 'awaited'
  }
}
