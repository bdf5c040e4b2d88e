// Claims ensure that a select that waits on several threads is chosen exactly once. The select has one word in shared
// memory. A channel's home, or the select's own thread on a timeout, must change that word atomically to choose a case.
// This follows Parallel Concurrent ML (Reppy, Russo, Xiao, ICFP 2009).
//
// Invariants:
// - Only the select's thread opens and closes its word.
// - Of two words, the one with the lower index is claimed first, so two homes cannot deadlock.
// - No thread blocks on a claimed word. The word counts as busy, and the thread retries later.
// - A claimed or chosen word names the thread that changed it. If that thread is lost before it notifies the select,
//   the select fails, so the word needs no repair.

// State transitions of a claim word:
// - waiting → done: the select is chosen alone.
// - waiting → claimed: a home wants to match the select with a second select.
// - claimed → done if the second select is chosen too. claimed → waiting if the second is not available.
//
// A word holds the generation (18 bits), the thread that claimed or chose it (12 bits), and the state (2 bits). The
// generation distinguishes reuses of a word. It wraps after 2^18 uses and words are used in rotation, so a stale claim
// would have to be 2^34 selects old to match.

/** The maximum number of selects per thread that can wait on other threads at the same time. */
export const CLAIMS_PER_THREAD = 65_536

const WAITING = 1
const CLAIMED = 2
const DONE = 3
const STATE = 3
const THREAD_SHIFT = 2
const THREAD = 4095 << THREAD_SHIFT
const GENERATION_SHIFT = 14
const GENERATIONS = 2 ** 18

export type ClaimOutcome = 'won' | 'gone' | 'busy'
/**
 * The result of atomically committing two matching selects, one sending and one receiving. 'gone': that select had
 * already completed. 'busy': another thread has locked one of them, so retry.
 */
export type PairOutcome = 'won' | 'first gone' | 'second gone' | 'busy'

const claimed = (waiting: number, by: number): number => (waiting & ~STATE) | CLAIMED | (by << THREAD_SHIFT)
const done = (waiting: number, by: number): number => (waiting & ~STATE) | DONE | (by << THREAD_SHIFT)
const isBusy = (observed: number, waiting: number): boolean => (observed & ~THREAD) === ((waiting & ~STATE) | CLAIMED)

/**
 * Commits a waiting select to one case, by a compare-and-swap on its claim word (its state in shared memory). The word
 * is at index `at`, and holds the value `waiting` while the select is undecided.
 */
function chooseOne(words: Int32Array, at: number, waiting: number, by: number): ClaimOutcome {
  const observed = Atomics.compareExchange(words, at, waiting, done(waiting, by))
  if (observed === waiting) return 'won'
  return isBusy(observed, waiting) ? 'busy' : 'gone'
}

/** The state of an attempt to choose two matching selects atomically: its next step, or its result. */
export type PairPhase = 'claim' | 'choose' | 'finish' | 'release: busy' | 'release: gone' | PairOutcome

/** Atomically chooses two selects that match (one sends, one receives), in steps. `first` has the lower word index. */
export class PairChoice {
  readonly #words: Int32Array
  readonly #by: number
  first = 0
  firstWaiting = 0
  second = 0
  secondWaiting = 0

  constructor(words: Int32Array, by: number) {
    this.#words = words
    this.#by = by
  }

  step(phase: PairPhase): PairPhase {
    const words = this.#words
    const { first, firstWaiting, second, secondWaiting } = this
    const mine = claimed(firstWaiting, this.#by)
    switch (phase) {
      case 'claim': {
        const observed = Atomics.compareExchange(words, first, firstWaiting, mine)
        if (observed === firstWaiting) return 'choose'
        return isBusy(observed, firstWaiting) ? 'busy' : 'first gone'
      }
      case 'choose': {
        const outcome = chooseOne(words, second, secondWaiting, this.#by)
        if (outcome === 'won') return 'finish'
        return outcome === 'busy' ? 'release: busy' : 'release: gone'
      }
      case 'finish':
        Atomics.compareExchange(words, first, mine, done(firstWaiting, this.#by))
        return 'won'
      case 'release: busy':
        Atomics.compareExchange(words, first, mine, firstWaiting)
        return 'busy'
      case 'release: gone':
        Atomics.compareExchange(words, first, mine, firstWaiting)
        return 'second gone'
      default:
        return phase
    }
  }
}

export class Claims {
  readonly #words: Int32Array
  readonly #thread: number
  readonly #base: number
  readonly #pair: PairChoice
  /**
   * The offset of the first never-used claim word (the shared-memory cell on which threads race to complete a select).
   * Released words wait in `#free`, oldest first.
   */
  #fresh = 0
  #free: Int32Array | undefined = undefined
  #first = 0
  #count = 0

  /**
   * `words` is the shared memory in which threads race to complete selects, one word per waiting select, initially
   * zero. This thread uses the CLAIMS_PER_THREAD words of `slot`, which a later thread may reuse.
   */
  constructor(words: Int32Array, thread: number, slot: number) {
    this.#words = words
    this.#thread = thread
    this.#base = slot * CLAIMS_PER_THREAD
    this.#pair = new PairChoice(words, thread)
  }

  /**
   * Allocates a claim word: the shared-memory cell on which threads race to complete a waiting select. Returns its
   * index, or -1 if all words are in use.
   */
  open(): number {
    const at = this.#take()
    if (at < 0) return -1
    const generation = ((this.#words[at]! >>> GENERATION_SHIFT) + 1) % GENERATIONS
    Atomics.store(this.#words, at, (generation << GENERATION_SHIFT) | WAITING)
    return at
  }
  #take(): number {
    // Take the word that was unused longest, so that a late compare-and-swap for its previous select cannot match.
    if (this.#fresh < CLAIMS_PER_THREAD) return this.#base + this.#fresh++
    if (this.#count === 0) return -1
    const at = this.#free![this.#first]!
    this.#first = (this.#first + 1) % CLAIMS_PER_THREAD
    this.#count--
    return at
  }

  /**
   * Returns the value that a select's shared state word holds while the select is undecided. Other threads use it as
   * the expected value of the compare-and-swap that completes the select.
   */
  waiting(at: number): number {
    return Atomics.load(this.#words, at)
  }

  /** Frees the shared-memory state word of a completed select for reuse. */
  close(at: number): void {
    Atomics.store(this.#words, at, Atomics.load(this.#words, at) | STATE)
    this.#free ??= new Int32Array(CLAIMS_PER_THREAD)
    this.#free[(this.#first + this.#count) % CLAIMS_PER_THREAD] = at
    this.#count++
  }

  choose(at: number, waiting: number): ClaimOutcome {
    return chooseOne(this.#words, at, waiting, this.#thread)
  }

  /**
   * Locks a select while a ring is tried for it, or on behalf of a channel on another node, which cannot reach shared
   * memory (remote-waiter.ts). No other channel can complete the select until `release`.
   */
  hold(at: number, waiting: number): ClaimOutcome {
    const observed = Atomics.compareExchange(this.#words, at, waiting, claimed(waiting, this.#thread))
    if (observed === waiting) return 'won'
    return isBusy(observed, waiting) ? 'busy' : 'gone'
  }
  /** Chooses a select that this thread holds. */
  chooseHeld(at: number, waiting: number): void {
    Atomics.compareExchange(this.#words, at, claimed(waiting, this.#thread), done(waiting, this.#thread))
  }
  release(at: number, waiting: number): void {
    Atomics.compareExchange(this.#words, at, claimed(waiting, this.#thread), waiting)
  }

  /** Atomically chooses two selects that match each other: both or neither. */
  choosePair(a: number, aWaiting: number, b: number, bWaiting: number): PairOutcome {
    const pair = this.#pair
    const inOrder = a < b
    pair.first = inOrder ? a : b
    pair.firstWaiting = inOrder ? aWaiting : bWaiting
    pair.second = inOrder ? b : a
    pair.secondWaiting = inOrder ? bWaiting : aWaiting
    let phase: PairPhase = 'claim'
    for (;;) {
      phase = pair.step(phase)
      if (phase === 'won' || phase === 'busy') return phase
      if (phase === 'first gone') return inOrder ? 'first gone' : 'second gone'
      if (phase === 'second gone') return inOrder ? 'second gone' : 'first gone'
    }
  }

  /** True if `thread` has locked or completed the select whose shared state word is at index `at`. */
  isBy(thread: number, at: number, waiting: number): boolean {
    const observed = Atomics.load(this.#words, at)
    return observed === done(waiting, thread) || observed === claimed(waiting, thread)
  }

  /**
   * Completes a local select after thread `lost` has died, so that it can be failed. This overrides a claim or choice
   * by the lost thread, which will never send the outcome.
   */
  chooseAfterLoss(at: number, waiting: number, lost: number): ClaimOutcome {
    const outcome = this.choose(at, waiting)
    if (outcome === 'won') return outcome
    const observed = Atomics.load(this.#words, at)
    if (observed === done(waiting, lost)) return 'won'
    if (observed !== claimed(waiting, lost)) return outcome
    return Atomics.compareExchange(this.#words, at, observed, done(waiting, this.#thread)) === observed ? 'won' : 'busy'
  }
}
