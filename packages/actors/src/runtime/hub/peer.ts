// Another node, as the hub sees it: its link, what its numbers mean, and what has been said to it about flow.
//
// Invariants: frames for it that come before there is a link wait, in order, with what is said of threads that are gone
// between them; from the link's first record on the peer has been told of every number that a frame holds (`told`).
// Once it is over nothing is sent or taken any more, for ever.
import { NO_HISTORY } from '../../core/peers/release.ts'
import { FIRST_FAR } from '../../core/platform.ts'
import { Backlog } from '../lanes/backlog.ts'
import { MARK } from '../lanes/far-lanes.ts'
import { FRAMES, TABLE, THREADS } from './records.ts'
import type { HubLink } from './hub.ts'
import type { PeerTables, ToldTables } from '../codec/wire-tables.ts'

export class HubPeer {
  /** `name~incarnation` */
  readonly id: string
  readonly tables: PeerTables
  readonly #told: ToldTables
  readonly #stops: Int32Array
  /** Its threads, by the numbers that they have here; and which of them take no more user frames. */
  readonly #threads = new Set<number>()
  readonly #stopped = new Set<number>()
  readonly #waiting = new Backlog()
  /** THREADS records that wait, too; `behind`: how many of the frames go first. */
  readonly #words: { readonly behind: number; readonly record: Uint8Array }[] = []
  link: HubLink | undefined
  /** Too much waits for it. */
  #full = false
  touched = false
  over = false
  /** Why it is over; and which threads here have been told so again, for which of its threads. */
  why = ''
  readonly #reminded = new Set<number>()
  /**
   * When something for it was first found to wait, ms, as membership has the time; -1 once it has been known as a
   * member.
   */
  since: number | undefined

  constructor(id: string, tables: PeerTables, told: ToldTables, stops: Int32Array) {
    this.id = id
    this.tables = tables
    this.#told = told
    this.#stops = stops
  }

  /** Sends a frame with the word behind it. */
  send(bytes: Uint8Array, words: Int32Array, start: number, length: number): void {
    const { link } = this
    if (link === undefined) {
      const own = bytes.slice(start, start + length)
      return this.#waiting.push(new Int32Array(own.buffer), own, length)
    }
    const news = length <= MARK ? this.#told.news() : this.#told.newsFor(words, start >> 2)
    for (const record of news) link.send(TABLE, record)
    link.join(FRAMES, bytes, start, start + length)
    if (link.full && !this.#full) this.#setFull(true)
  }
  /** Threads here are gone: it hears of that behind what they had sent. */
  tellGone(record: Uint8Array): void {
    if (this.link === undefined) this.#words.push({ behind: this.#waiting.messages, record })
    else this.link.send(THREADS, record)
  }
  /** It has a link: what has waited goes. */
  linked(link: HubLink): void {
    this.link = link
    if (link.peer.release >= NO_HISTORY) this.#told.tellUsedOnly()
    let sent = 0
    const say = (): void => {
      while (this.#words[0]?.behind === sent) link.send(THREADS, this.#words.shift()!.record)
    }
    say()
    this.takeWaiting((bytes, at, length, words) => {
      this.send(bytes, words, at, length)
      sent++
      say()
    })
  }
  takeWaiting(take: (bytes: Uint8Array, at: number, length: number, words: Int32Array) => void): void {
    const waiting = this.#waiting
    while (waiting.messages > 0) {
      const { frontBytes, frontWords, frontAt, frontLength } = waiting
      take(frontBytes, frontAt, frontLength, frontWords)
      waiting.shift()
    }
  }
  /** Bytes for it that it has not confirmed. */
  get unconfirmed(): number {
    return this.#waiting.bytes + (this.link?.pending ?? 0)
  }
  get waits(): boolean {
    return this.#waiting.messages > 0
  }

  // ── flow ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /** A thread of it has been met. */
  meet(thread: number): void {
    this.#threads.add(thread)
    this.#show(thread)
  }
  room(): void {
    this.#setFull(false)
  }
  flow(thread: number, stopped: boolean): void {
    if (stopped) this.#stopped.add(thread)
    else this.#stopped.delete(thread)
    this.#show(thread)
  }
  #setFull(full: boolean): void {
    this.#full = full
    for (const thread of this.#threads) this.#show(thread)
  }
  #show(thread: number): void {
    const stopped = !this.over && (this.#full || this.#stopped.has(thread))
    Atomics.store(this.#stops, thread - FIRST_FAR, stopped ? 1 : 0)
  }
  /** From here on nothing waits for it. */
  end(why: string): void {
    this.over = true
    this.why = why
    for (const thread of this.#threads) this.#show(thread)
  }
  /** Whether a thread here, which has sent to one of these, is to hear again that it is over. True once. */
  reminds(from: number, to: number): boolean {
    const pair = to * FIRST_FAR + from
    if (this.#reminded.has(pair)) return false
    this.#reminded.add(pair)
    return true
  }
}
