// A group's state machine that notices when it does not repeat what the leader has answered: after a restart with other
// code, on a replica with other code, or with a handler that is not deterministic.
//
//   leader:  apply ─▶ record() ─▶ a checksum in the log
//   others, and each replay:  expect(checksum) ─▶ apply ─▶ the same hashes, or `divergence`
//
// Invariants: a checksum describes decided slots, so it is valid before its own entry is decided. A diverged machine
// gives no snapshot, so the stored state and log stay as they were. Only `restore` and `acceptReplay` end a divergence.
import type { Sealed } from '@troupe/actors/hosting'
import type { Machine } from '../log/state-machine.ts'
import { Budget } from './budget.ts'
import type { Checksum } from './command.ts'
import type { GroupMachine } from './machine.ts'
import { ReportQueue } from './reports.ts'

/** Why a replica's state is not the group's. `slot`: a snapshot must cover it to help. */
export type Divergence =
  /** `handlers`: one of these is the cause. `version`: of the behavior that answered. */
  | { readonly kind: 'result' | 'state'; readonly slot: number; readonly handlers: string[]; readonly version: number }
  /** The replay repeats what an earlier version has answered, but `upgrade` would change that state. */
  | { readonly kind: 'upgrade'; readonly slot: number; readonly version: number }
  /** The code cannot take the state over: it is older than the state, or a hook has thrown. */
  | { readonly kind: 'unreadable'; readonly slot: number; readonly reason: string; readonly version?: number }

interface Turn {
  readonly slot: number
  readonly handler: string
  readonly hash: number
}

/** A state of so many values costs little beside a write, so each checksum covers it. */
const SMALL_STATE_VALUES = 500
/** Larger states are hashed during 2 % of the time at most, after a burst of 50 ms. */
const [HASHING_MS_PER_MS, HASHING_MS_BURST] = [0.02, 50]
/** The least that a value is taken to cost, as a simulated clock stands still meanwhile. */
const MIN_MS_PER_VALUE = 0.000_05
/** Limits of the two queues. The first fills under a leader of an earlier release, the second during a divergence. */
const [MAX_UNCHECKED_TURNS, MAX_EXPECTED_CHECKSUMS] = [20_000, 10_000]

export class CheckedMachine implements Machine<Sealed, Sealed> {
  readonly #group: GroupMachine
  readonly #timed: Machine<Sealed, Sealed>
  readonly #now: () => number
  divergence: Divergence | undefined = undefined
  /** The slot of the latest turn that may have changed the state. */
  lastTurn = 0
  /** Whether this replica leads and has caught up: then its results are the answers, and others compare with them. */
  isAuthor = false
  readonly reports = new ReportQueue(() => this.isAuthor)
  /** Why the state cannot be stored, as a checksum behind the last snapshot says. */
  unstorable: string | undefined = undefined
  /** Gets the reason of the first snapshot that fails. */
  onUnstorable: ((reason: string) => void) | undefined = undefined
  /** Why the last snapshot has failed here, and whether a checksum has said so. */
  #snapshotError: string | undefined = undefined
  #isSnapshotErrorRecorded = false
  /** What the last checksum of a large state has cost. */
  hashingMs = 0
  /** The last slot that was applied, and the one that the last restored snapshot covers. */
  #slot = 0
  #restored = 0
  /** The turns that no checksum covers yet. They are complete from slot `#from` on. */
  #turns: Turn[] = []
  #from = 1
  /** Turns up to this slot match a checksum, or were this replica's own answers. */
  #trusted = 0
  /** Checksums of slots that are not applied yet, in the order of the slots. */
  #expected: Checksum[] = []
  /** Leaders of earlier releases record no checksums, so nobody must wait for one. */
  #expectsChecksums = false
  /** The hash of the state, once it has been computed after the last turn. */
  #stateHash: number | undefined = undefined
  /** The handlers that have run since the last checksum of the state. */
  readonly #unhashed = new Set<string>()
  /** The handlers whose effect on the state a checksum has covered since the group was last idle. */
  readonly #covered = new Set<string>()
  #hasNewHandler = false
  readonly #hashing = new Budget(HASHING_MS_PER_MS, HASHING_MS_BURST)

  /** `timed`: the same machine as `group`, through which calls go so that their cost is measured. */
  constructor(group: GroupMachine, timed: Machine<Sealed, Sealed>, now: () => number) {
    this.#now = now
    this.#group = group
    this.#timed = timed
    group.onTurn = (handler, hash) => this.#noteTurn(handler, hash)
    group.onReport = (report, isChecked) => {
      // without a checksum, nothing shows whether an earlier leader has reported it
      if (this.isAuthor || (isChecked && this.divergence === undefined)) this.reports.add(this.#slot, report)
    }
  }

  apply(command: Sealed, at: { readonly slot: number; readonly time: number }): Sealed {
    this.#slot = at.slot
    // without a state there is nothing to apply it to; the reply never leaves the replica
    if (this.divergence?.kind === 'unreadable') return command
    const reply = this.#timed.apply(command, at)
    if (this.#group.logged.length > 0 && !this.isAuthor && this.reports.wasReported(at.slot)) this.#group.logged = []
    if (this.#expected.length > 0) this.#verify()
    return reply
  }
  query(command: Sealed): Sealed {
    return this.divergence === undefined ? this.#timed.query(command) : command
  }
  snapshot(): unknown {
    const state = this.#timed.snapshot()
    this.#snapshotError = this.unstorable = undefined
    return state
  }
  snapshotFailed(error: unknown): void {
    if (this.#snapshotError !== undefined) return
    this.#snapshotError = error instanceof Error ? error.message : String(error)
    this.#isSnapshotErrorRecorded = false
    this.onUnstorable?.(this.#snapshotError)
  }
  canSnapshot(): boolean {
    return this.isVerified
  }
  restore(state: unknown, slot = 0): void {
    this.#restart(slot)
    try {
      this.#timed.restore(state)
      const methods = this.#group.missingHandlers
      if (methods.length > 0) this.reports.add(Infinity, { kind: 'missingHandlers', methods })
    } catch (error) {
      this.divergence = { kind: 'unreadable', slot, reason: error instanceof Error ? error.message : String(error) }
    }
  }
  /** Takes the state that the replay has made for the group's. */
  acceptReplay(): void {
    this.#restart(this.#slot)
  }
  #restart(slot: number): void {
    this.divergence = undefined
    this.#slot = this.#restored = this.#trusted = this.lastTurn = slot
    this.reports.clear()
    this.#turns = []
    this.#from = slot + 1
    this.#expected = this.#expected.filter(({ to }) => to > slot)
    this.unstorable = this.#expected.findLast(({ unstorable }) => unstorable !== undefined)?.unstorable
    this.#stateHash = undefined
    this.#unhashed.clear()
    this.forgetHandlers()
  }
  #noteTurn(handler: string, hash: number): void {
    const slot = (this.lastTurn = this.#slot)
    this.#stateHash = undefined
    if (this.divergence !== undefined) return
    if (this.isAuthor) this.#trusted = slot
    if (this.#turns.length >= MAX_UNCHECKED_TURNS && this.#turns.at(-1)!.slot < slot) this.#dropTurns(slot - 1)
    this.#turns.push({ slot, handler, hash })
    this.#unhashed.add(handler)
    if (!this.#covered.has(handler)) this.#hasNewHandler = true
  }
  #dropTurns(upTo: number): void {
    this.#turns = this.lastTurn <= upTo ? [] : this.#turns.filter(({ slot }) => slot > upTo)
    this.#from = Math.max(this.#from, upTo + 1)
  }

  // ── the leader's part ─────────────────────────────────────────────────────────────────────────────────────────
  get hasUnrecordedTurns(): boolean {
    return this.#turns.length > 0 || (this.#snapshotError !== undefined && !this.#isSnapshotErrorRecorded)
  }
  get hasUnrecordedState(): boolean {
    return this.#unhashed.size > 0
  }
  /** Whether a handler has run that no checksum of the state has covered since the group was last idle. */
  get hasNewHandler(): boolean {
    return this.#hasNewHandler
  }
  /** From here on, each handler counts as new once more. */
  forgetHandlers(): void {
    this.#covered.clear()
    this.#hasNewHandler = false
  }
  /**
   * The checksum of the turns since the last one. It covers the state if the budget allows that, if a handler is new,
   * or if `isFinal`: a changed handler mostly shows in its first call.
   */
  record(isFinal = false): Checksum {
    const to = this.lastTurn
    const from = this.#turns[0]?.slot ?? to + 1
    const handlers = [...this.#sums(from, to)]
    this.#dropTurns(to)
    this.#trusted = to
    const unstorable = this.#snapshotError
    this.#isSnapshotErrorRecorded = true
    const checksum = {
      from,
      to,
      handlers,
      version: this.#group.version,
      ...(unstorable !== undefined && { unstorable }),
    }
    const since = this.#now()
    if (!(isFinal || this.#hasNewHandler || this.#hashing.allows(since))) return checksum
    const { hash, size } = this.#hashState()
    if (size > SMALL_STATE_VALUES) {
      const now = this.#now()
      this.hashingMs = Math.max(now - since, size * MIN_MS_PER_VALUE)
      this.#hashing.spend(this.hashingMs, now)
    }
    for (const handler of this.#unhashed) this.#covered.add(handler)
    this.#hasNewHandler = false
    this.#unhashed.clear()
    return { ...checksum, state: hash }
  }
  /** For each handler, the sum of the hashes of its turns in these slots. */
  #sums(from: number, to: number): Map<string, number> {
    const sums = new Map<string, number>()
    for (const { slot, handler, hash } of this.#turns) {
      // an odd factor for each slot, so that two results cannot trade places
      if (slot >= from && slot <= to) sums.set(handler, ((sums.get(handler) ?? 0) + Math.imul(hash, slot * 2 + 1)) | 0)
    }
    return sums
  }
  #hashState(): { readonly hash: number; readonly size: number } {
    if (this.#stateHash !== undefined) return { hash: this.#stateHash, size: 0 }
    try {
      const hashed = this.#group.hashState()
      this.#stateHash = hashed.hash
      return hashed
    } catch {
      return { hash: 0, size: 0 } // the `snapshot` hook throws: on each replica alike, and the next snapshot reports it
    }
  }

  // ── everybody else's part ─────────────────────────────────────────────────────────────────────────────────────
  /** Whether the state is the one that was answered, as far as checksums can tell. */
  get isVerified(): boolean {
    if (this.divergence !== undefined || this.#expected.length > 0) return false
    return this.isAuthor || !this.#expectsChecksums || this.lastTurn <= this.#trusted
  }
  /** No checksum has come for long: the leader is out of reach, or of an earlier release. */
  stopWaiting(): void {
    this.#expectsChecksums = false
  }
  /** A checksum has arrived, or was read from the disk. The same one may come again. */
  expect(checksum: Checksum): void {
    this.#expectsChecksums = true
    this.reports.markReported(checksum.to)
    if (checksum.to <= this.#restored) return
    this.unstorable = checksum.unstorable ?? this.unstorable
    const expected = this.#expected
    expected.splice(expected.findLastIndex(({ to }) => to <= checksum.to) + 1, 0, checksum)
    if (expected.length > MAX_EXPECTED_CHECKSUMS && this.divergence !== undefined) expected.shift()
    this.#verify()
  }
  #verify(): void {
    while (this.divergence === undefined && (this.#expected[0]?.to ?? Infinity) <= this.#slot) {
      const checksum = this.#expected.shift()!
      this.divergence =
        this.#compareVersions(checksum) ?? this.#compareResults(checksum) ?? this.#compareState(checksum)
      this.#dropTurns(checksum.to)
      this.#trusted = Math.max(this.#trusted, checksum.to)
    }
  }
  #compareVersions({ to, version }: Checksum): Divergence | undefined {
    const own = this.#group.version
    if (version <= own) return undefined
    const reason = `it was written by version ${version} of its behavior, and this node runs version ${own}. State does not go back to older code: run version ${version} or later`
    return { kind: 'unreadable', slot: to, reason, version }
  }
  #compareResults({ from, to, handlers, version }: Checksum): Divergence | undefined {
    if (from < this.#from) return undefined // a snapshot or another checksum covers a part of it
    const sums = this.#sums(from, to)
    const differing = handlers.filter(([name, sum]) => sums.get(name) !== sum && !this.#group.isReadonly(name))
    return differing.length === 0
      ? undefined
      : { kind: 'result', slot: to, handlers: differing.map(([name]) => name), version }
  }
  #compareState({ to, state, version }: Checksum): Divergence | undefined {
    if (state === undefined || this.lastTurn > to) return undefined
    if (this.#hashState().hash !== state) return { kind: 'state', slot: to, handlers: [...this.#unhashed], version }
    // an earlier version's state must go through `upgrade`, also if this code's replay has made the very same
    if (version !== this.#group.version && !this.#group.survivesUpgrade(version))
      return { kind: 'upgrade', slot: to, version }
    this.#unhashed.clear()
    return undefined
  }
}
