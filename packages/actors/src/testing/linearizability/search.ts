// Searches for a valid sequential order of operations, by Wing and Gong's algorithm as improved by Lowe ("Testing for
// linearizability", 2017). Calls and returns form a linked list in time order. An operation may come next if its call
// precedes the first return. Taking it unlinks both events, and backtracking links them again. Each configuration (the
// operations taken and the resulting state) is explored once.
//
// Operations of unknown outcome are not in the list. They are optional, and are tried last. A configuration is also
// skipped if an equal one was reached with a subset of them.
//
// Invariant: completed operations are numbered in the order of their calls, and those of unknown outcome after them.
import { type Operation, same, type SequentialModel } from './model.ts'

/** The result of a search. */
export interface SearchResult<State> {
  verdict: 'linearizable' | 'refused' | 'undecided'
  /** The longest valid order found. If the history is linearizable, it has all completed operations. */
  order: Operation[]
  /** The model's state after the last operation of `order`. */
  state: State
  /** The completed operations that could come next by their times, but that the model rejects in this state. */
  stuck: Operation[]
}

/**
 * Searches the operations of one key, which must not include failed ones, in at most `maxSteps` steps and comparisons.
 */
export function search<State>(
  ops: readonly Operation[],
  model: SequentialModel<State>,
  maxSteps: number,
): SearchResult<State> {
  return new Search(ops, model, maxSteps).run()
}

/**
 * A doubly linked list of calls and returns in time order. At equal times calls come first, as the operations may
 * overlap.
 */
class EventList {
  readonly #next: Int32Array
  readonly #previous: Int32Array
  readonly #times: number[]
  /**
   * The number of operations. Node n is the call of operation n, node `count + n` its return, and the last node the
   * sentinel.
   */
  readonly count: number

  constructor(ops: readonly Operation[]) {
    this.count = ops.length
    this.#times = [...ops.map(op => op.call), ...ops.map(op => op.return!)]
    const end = 2 * this.count
    const nodes = Array.from({ length: end }, (_, node) => node).sort(
      (a, b) => this.timeOf(a) - this.timeOf(b) || a - b,
    )
    this.#next = new Int32Array(end + 1)
    this.#previous = new Int32Array(end + 1)
    for (const [at, node] of [...nodes, end].entries()) {
      const before = at === 0 ? end : nodes[at - 1]!
      this.#next[before] = node
      this.#previous[node] = before
    }
  }
  timeOf(node: number): number {
    return this.#times[node] ?? Infinity
  }
  get first(): number {
    return this.#next[2 * this.count]!
  }
  after(node: number): number {
    return this.#next[node]!
  }
  isCall(node: number): boolean {
    return node < this.count
  }
  lift(op: number): void {
    for (const node of [op, this.count + op]) {
      this.#next[this.#previous[node]!] = this.#next[node]!
      this.#previous[this.#next[node]!] = this.#previous[node]!
    }
  }
  unlift(op: number): void {
    for (const node of [this.count + op, op]) {
      this.#next[this.#previous[node]!] = node
      this.#previous[this.#next[node]!] = node
    }
  }
}

/** An operation that the search has appended to its candidate order, with the values to restore on backtracking. */
interface Taken<State> {
  op: number
  state: State
  latest: number
  unknown: bigint
  /** True if the operation is read-only and valid here, so backtracking need not try alternatives. */
  settled: boolean
}

class Search<State> {
  readonly #model: SequentialModel<State>
  readonly #ops: readonly Operation[]
  readonly #events: EventList
  readonly #equal: (a: State, b: State) => boolean
  readonly #seen = new Map<string, { state: State; unknown: bigint }[]>()
  readonly #trail: Taken<State>[] = []
  #state: State
  /** The number of completed operations in the candidate order. `#latest` is the highest index among them. */
  #known = 0
  #latest = -1
  /** The operations of unknown outcome that are in the candidate order, as a bit set. */
  #unknown = 0n
  /** The remaining budget of steps and comparisons. */
  #stepsLeft: number
  #best: { known: number; order: Operation[]; state: State; stuck: Operation[] }

  constructor(ops: readonly Operation[], model: SequentialModel<State>, maxSteps: number) {
    const known = ops.filter(op => op.status === 'ok').sort((a, b) => a.call - b.call)
    const unknown = ops
      .filter(op => op.status === 'info')
      .map(op => ({ ...op, output: undefined }))
      .filter(op => model.readonly?.(op) !== true) // A read-only operation of unknown outcome constrains nothing.
    this.#model = model
    this.#stepsLeft = maxSteps
    this.#equal = model.equal?.bind(model) ?? same
    this.#events = new EventList(known)
    this.#ops = [...known, ...unknown.sort((a, b) => a.call - b.call)]
    this.#state = model.init
    this.#best = { known: -1, order: [], state: model.init, stuck: [] }
  }

  run(): SearchResult<State> {
    let after = -1
    while (this.#known < this.#events.count) {
      if (this.#stepsLeft < 0) return this.#outcome('undecided')
      const settled = after < 0 ? this.#findReadonly() : -1
      if (settled >= 0 ? this.#take(settled, true) : this.#takeNext(after)) {
        after = -1
      } else {
        this.#saveIfLongest()
        after = this.#backtrack()
        if (after < 0) return this.#outcome('refused')
      }
    }
    this.#saveIfLongest()
    return this.#outcome('linearizable')
  }

  /**
   * Returns a read-only operation that may come next and is valid now, or -1. Taking it at once excludes no solution.
   */
  #findReadonly(): number {
    if (this.#model.readonly === undefined) return -1
    for (let op = this.#events.first; this.#events.isCall(op); op = this.#events.after(op)) {
      if (this.#model.readonly(this.#ops[op]!) && this.#model.step(this.#state, this.#ops[op]!) !== undefined) return op
    }
    return -1
  }

  /** Takes the next valid operation after `after` (-1 to start), in call order. Those of unknown outcome come last. */
  #takeNext(after: number): boolean {
    const { count } = this.#events
    let node = after < 0 || after >= count ? this.#events.first : this.#events.after(after)
    for (; this.#events.isCall(node); node = this.#events.after(node)) {
      if (after < count && this.#take(node, false)) return true
    }
    const until = this.#events.timeOf(node)
    for (let op = Math.max(after + 1, count); op < this.#ops.length && this.#ops[op]!.call <= until; op++) {
      if ((this.#unknown & this.#bit(op)) === 0n && this.#take(op, false)) return true
    }
    return false
  }
  #bit(op: number): bigint {
    return 1n << BigInt(op - this.#events.count)
  }

  /**
   * Appends an operation to the candidate order, if the model accepts it and the resulting configuration is unexplored.
   */
  #take(op: number, settled: boolean): boolean {
    this.#stepsLeft--
    const step = this.#model.step(this.#state, this.#ops[op]!)
    if (step === undefined) return false
    const before = { op, state: this.#state, latest: this.#latest, unknown: this.#unknown, settled }
    if (op >= this.#events.count) {
      if (this.#equal(step.state, this.#state)) return false
      this.#unknown |= this.#bit(op)
    } else {
      this.#events.lift(op)
      this.#latest = Math.max(this.#latest, op)
      this.#known++
    }
    this.#state = step.state
    this.#trail.push(before)
    if (!this.#isTooLate() && this.#isNew()) return true
    this.#undo()
    return false
  }
  /**
   * True if a remaining operation returned before the model state's time, so the current candidate order is a dead end.
   */
  #isTooLate(): boolean {
    const time = this.#model.time?.(this.#state) ?? -Infinity
    if (time === -Infinity) return false
    let node = this.#events.first
    while (this.#events.isCall(node)) node = this.#events.after(node)
    return this.#events.timeOf(node) < time
  }
  #undo(): Taken<State> {
    const taken = this.#trail.pop()!
    if (taken.op < this.#events.count) {
      this.#events.unlift(taken.op)
      this.#known--
    }
    this.#state = taken.state
    this.#latest = taken.latest
    this.#unknown = taken.unknown
    return taken
  }
  /** Backtracks to the last choice, and returns the operation chosen there, or -1 if there is none. */
  #backtrack(): number {
    while (this.#trail.length > 0) {
      const { op, settled } = this.#undo()
      if (!settled) return op
    }
    return -1
  }

  /**
   * Records the current configuration, and returns false if it was already explored. Its key is the latest operation
   * taken and the earlier ones not yet taken. Those overlap its call, so they are few.
   */
  #isNew(): boolean {
    let name = String(this.#latest)
    for (let op = this.#events.first; op < this.#latest; op = this.#events.after(op)) name += ` ${op}`
    if (this.#model.hash !== undefined) name += `:${this.#model.hash(this.#state)}`
    const [state, unknown] = [this.#state, this.#unknown]
    const seen = this.#seen.get(name) ?? []
    if (seen.length === 0) this.#seen.set(name, seen)
    for (const other of seen) {
      this.#stepsLeft--
      if ((other.unknown & unknown) === other.unknown && this.#equal(other.state, state)) return false
    }
    seen.push({ state, unknown })
    return true
  }

  /** Saves the current order if it is the longest so far. */
  #saveIfLongest(): void {
    if (this.#known <= this.#best.known) return
    const stuck: Operation[] = []
    for (let op = this.#events.first; this.#events.isCall(op); op = this.#events.after(op)) stuck.push(this.#ops[op]!)
    this.#best = { known: this.#known, order: this.#trail.map(({ op }) => this.#ops[op]!), state: this.#state, stuck }
  }
  #outcome(verdict: SearchResult<State>['verdict']): SearchResult<State> {
    this.#saveIfLongest()
    const { order, state, stuck } = this.#best
    return { verdict, order, state, stuck }
  }
}
