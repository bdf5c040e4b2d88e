// A feed from the side of whoever follows it, outside of actors: a program, or a gateway, which has one for all that
// follow an actor by way of it.
//
// Invariants: what it has heard last goes along with each question, so a lost message, thread or node costs no event
// that is still kept; what is missing is said. Each renewal also compares who is here and whether a change is awaited, so
// the same holds for these.
import type { ActorRef } from '../actors/ref.ts'
import type { Identity } from '../actors/caller.ts'
import { FOLLOW, UNFOLLOW } from '../behaviors/built-in.ts'
import { checksumOf, type News, type Wish } from './feed.ts'
import { type After, History, KEPT, parts, type Said } from './history.ts'

/** What is new. */
export interface Heard {
  readonly events: readonly Said[]
  /** Events are missing in front of these. */
  readonly missed: boolean
  /** Something may have changed: said once after each `arm`. */
  readonly changed: boolean
  /** Numbers of those who have been dismissed. */
  readonly out: readonly number[]
  /** Set after a dismissal: those with higher numbers came too late for its test. */
  readonly testedUpTo: number | undefined
}

export class Following {
  /** Whom it follows. */
  readonly #to: ActorRef
  readonly #self: ActorRef
  readonly token: number
  readonly #heard: (news: Heard) => void
  /** The actor cannot be followed: why. */
  readonly #failed: (error: Error) => void
  readonly #first: After
  readonly #here = new Map<number, Identity | undefined>()
  #isArmed = false
  #isBeginning = false
  /** The first question is on its way: what is said from now on comes behind it. */
  #hasBegun = false
  #isOver = false
  /** The actor has ended, and all its events have come. All events of the next actor of its key are new. */
  #awaitsSuccessor = false
  /** The actor did not know this follower, so changes may have gone unreported. */
  #wasLost = false
  /** What it has heard; undefined until the actor has answered. */
  history: History | undefined

  /** `first`: how many past events to begin with. */
  constructor(
    { to, self, token }: { readonly to: ActorRef; readonly self: ActorRef; readonly token: number },
    first: After,
    heard: (news: Heard) => void,
    failed: (error: Error) => void,
  ) {
    this.#to = to
    this.#self = self
    this.token = token
    this.#first = first
    this.#heard = heard
    this.#failed = failed
  }

  /** Settles when the actor knows of this follower; what it says may come later. */
  async begin(): Promise<void> {
    if (this.#isBeginning || this.#isOver) return
    this.#isBeginning = this.#hasBegun = true
    try {
      const after = this.#awaitsSuccessor ? KEPT : (this.history?.id ?? this.#first)
      const wish: Wish = { begin: true, after, here: [...this.#here], armed: this.#isArmed }
      await this.#to.askUnknown(FOLLOW, [this.#self, this.token, wish])
    } catch (error) {
      if (!this.#isOver) this.#failed(error as Error)
    } finally {
      this.#isBeginning = false
    }
  }
  /** Asks whether there is more than has come. */
  renew(): void {
    if (this.history === undefined || this.#wasLost) void this.begin()
    else this.#wish({ after: this.history.id, checksum: checksumOf(this.#here), ...(this.#isArmed && { armed: true }) })
  }
  /** To hear once when something may have changed from now on. */
  arm(): void {
    if (this.#isArmed) return
    this.#isArmed = true
    this.#wish({ armed: true })
  }
  /** Somebody follows by way of this one. */
  come(number: number, who: Identity | undefined): void {
    this.#here.set(number, who)
    this.#wish({ here: [[number, who]] })
  }
  go(number: number): void {
    if (this.#here.delete(number)) this.#wish({ gone: [number] })
  }
  /** Resolves when the actor knows. */
  async end(): Promise<void> {
    this.#isOver = true
    await this.#to.askUnknown(UNFOLLOW, [this.#self, this.token])
  }
  #wish(wish: Wish): void {
    if (!this.#isOver && this.#hasBegun) this.#to.tellUnknown(FOLLOW, [this.#self, this.token, wish])
  }

  take(news: News): void {
    if (this.#isOver) return
    const { lost, ended, events } = news
    try {
      if (lost !== true || events.length > 0) this.#apply(news)
    } finally {
      if (ended === true) this.#awaitsSuccessor = this.history?.id === news.at
      if (lost === true) {
        this.#wasLost = true
        void this.begin()
      }
    }
  }
  #apply({ at, events, missed = false, changed = false, out = [], testedUpTo }: News): void {
    const [born, last] = parts(at)
    const first = last - events.length
    const known = this.history
    // the actor's own `missed` can be wrong: it may be about events that were on their way when this one asked
    const continues = known?.born === born && first <= known.last
    const isComplete = known === undefined ? !missed : continues || (this.#awaitsSuccessor && first === 0)
    if (!continues) this.history = new History(born, first)
    const history = this.history!
    const fresh = events.slice(history.last - first)
    for (const said of fresh) history.add(said)
    const mayHaveChanged = changed || this.#wasLost
    this.#awaitsSuccessor = this.#wasLost = false
    if (mayHaveChanged) this.#isArmed = false
    for (const number of out) this.#here.delete(number)
    this.#heard({ events: fresh, missed: !isComplete, changed: mayHaveChanged, out, testedUpTo })
  }
}
