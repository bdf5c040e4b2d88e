// How the threads of a large cluster learn that all have heard of a node's end, without a word from each to each.
//
//   each thread ── whom it has told itself ──▶ the chair ── whose words are still to come ──▶ each thread
//
// A thread has to hear from another one itself only if that one has ever sent it something: the word comes behind that
// (node-down.ts). For all others it is enough that the chair has heard them: the thread whose name comes first.
//
// Invariants: the chair speaks only when all threads that it knows have answered, and each of them knows the same ones.
// So whoever is waited for anywhere has answered. A roll call decides nothing by itself: where it does not end, as
// a thread computes, comes or is lost meanwhile, each thread asks all others after all.
import { NO_HISTORY } from '../peers/release.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import type { ClusterThread } from './thread.ts'

/** From so many threads on. Below, a word from each to each is cheap, and takes one way in place of two. */
const MANY = 64
/** ms after which nobody counts on a roll call any more. */
export const ROLL_CALL_WITHIN = 1_000

/** Who is to answer, as one thread knows. */
export interface Roll {
  readonly chair: number
  readonly others: readonly number[]
  /** The same for all that know the same threads. */
  readonly sum: string
}
interface Answer {
  readonly sum: string
  /** Whom it has told itself. */
  readonly told: readonly number[]
}
/** At the chair, of one node's end. */
interface Call {
  /** Once the chair has heard of the end itself. */
  roll: Roll | undefined
  readonly answers: Map<number, Answer>
}

export class RollCalls {
  readonly #core: ClusterThread
  readonly #ends: (id: string, others: readonly number[]) => void
  readonly #calls = new Map<string, Call>()

  /** `ends`: all have answered, and are about to be told so. */
  constructor(core: ClusterThread, ends: (id: string, others: readonly number[]) => void) {
    this.#core = core
    this.#ends = ends
  }

  isMany(threads: number): boolean {
    return threads >= MANY
  }
  /** Undefined where they are few, where some leave, or where a node is of an earlier release. */
  rollOf(others: readonly number[]): Roll | undefined {
    const { nodes, places, platform } = this.#core
    if (!this.isMany(others.length + 1) || nodes.retired.length > 0) return undefined
    if (nodes.others.some(({ state, release }) => state === 'leaving' || release < NO_HISTORY)) return undefined
    const names = [platform.thread, ...others].map(thread => places.text(thread))
    const first = names.reduce((least, name) => (name < least ? name : least))
    return { chair: places.number(first), others, sum: sumOf(names) }
  }
  /** This thread has heard of a node's end, and has told these threads so. */
  answer(id: string, roll: Roll, told: Iterable<number>): void {
    const { calls, platform } = this.#core
    if (roll.chair !== platform.thread) return calls.send(roll.chair, 'present', [id, roll.sum, threadNumbers(told)])
    this.#callOf(id).roll = roll
    this.#check(id)
  }

  // ── at the chair ──────────────────────────────────────────────────────────────────────────────────────────────

  answered(id: string, from: number, sum: string, told: readonly number[]): void {
    this.#callOf(id).answers.set(from, { sum, told })
    this.#check(id)
  }
  #callOf(id: string): Call {
    const known = this.#calls.get(id)
    if (known !== undefined) return known
    const call: Call = { roll: undefined, answers: new Map() }
    this.#calls.set(id, call)
    this.#core.later(ROLL_CALL_WITHIN, () => this.#calls.delete(id))
    return call
  }
  #check(id: string): void {
    const { roll, answers } = this.#callOf(id)
    if (roll === undefined || answers.size < roll.others.length) return
    if (roll.others.some(thread => answers.get(thread)?.sum !== roll.sum)) return
    this.#calls.delete(id)
    this.#ends(id, roll.others)
    const tellers = new Map(roll.others.map(thread => [thread, [] as number[]]))
    for (const [from, { told }] of answers) for (const thread of told) tellers.get(thread)?.push(from)
    for (const [thread, some] of tellers) this.#core.calls.send(thread, 'allPresent', [id, threadNumbers(some)])
  }
}

/** 64 bits that do not depend on the order. */
export function sumOf(names: readonly string[]): string {
  let [high, low] = [0, 0]
  for (const name of names) {
    let [one, two] = [0x811c9dc5, 0x9e3779b9]
    for (let at = 0; at < name.length; at++) {
      one = Math.imul(one ^ name.charCodeAt(at), 0x01000193)
      two = Math.imul(two ^ (two >>> 15) ^ name.charCodeAt(at), 0x85ebca6b)
    }
    high = (high + Math.imul(one ^ (one >>> 16), 0xc2b2ae35)) | 0
    low = (low + Math.imul(two ^ (two >>> 13), 0x27d4eb2f)) | 0
  }
  return `${names.length} ${high} ${low}`
}
