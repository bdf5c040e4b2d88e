// A group's state machine that detects when its results differ from the leader's. Causes are a restart with other code,
// a replica with other code, or a nondeterministic handler.
//
// The leader applies calls and puts a checksum into the log (`record`). Followers and replays read the checksum
// (`expect`), apply the same calls, and get either the same hashes or a `divergence`.
//
// Invariants:
// - A checksum describes decided slots, so it is valid before its own entry is decided.
// - A diverged machine gives no snapshot, so the stored state and log stay unchanged.
// - A leader gives added fields their defaults before any entry whose result no checksum has fixed.
// - Only `restore` and `acceptReplay` end a divergence.
import type { Sealed } from '@troupe/actors/hosting'
import type { Machine } from '../../log/state-machine.ts'
import { Budget } from './budget.ts'
import type { Checksum } from './command.ts'
import { FIELD_DEFAULTS_LOG_ENTRY_NAME, type GroupMachine } from './machine.ts'
import { ReportQueue } from '../effects/reports.ts'

/** Why a replica's state differs from the group's. A snapshot must cover `slot` to repair it. */
export type Divergence =
  /**
   * This replica's hash of the results or the state differs from the leader's, caused by one of `handlers`. `version`
   * is that of the behavior that the leader ran.
   */
  | { readonly kind: 'result' | 'state'; readonly slot: number; readonly handlers: string[]; readonly version: number }
  /**
   * Replaying the log reproduces the replies of an earlier `version` of the behavior, but the `upgrade` hook would
   * change that state, and has no snapshot to run on.
   */
  | { readonly kind: 'upgrade'; readonly slot: number; readonly version: number }
  /** This code cannot load the state: the code is older than the state, or a hook has thrown. */
  | { readonly kind: 'unreadable'; readonly slot: number; readonly reason: string; readonly version?: number }

interface Turn {
  readonly slot: number
  readonly handler: string
  readonly hash: number
}

/** The name under which checksums list an entry that sets the clock. */
const CLOCK_TURN = '~clock'
/** A state with at most this many values is cheap to hash, so every checksum covers it. */
const SMALL_STATE_VALUES = 500
/** The fraction of elapsed time that a leader may spend hashing a large state for checksums. */
const HASHING_MS_PER_MS = 0.02
/** The ms that a leader may spend hashing its state in one burst, before the rate limit HASHING_MS_PER_MS applies. */
const HASHING_MS_BURST = 50
/** The minimum hashing cost charged per value, because a simulated clock does not advance during hashing. */
const MIN_MS_PER_VALUE = 0.000_05
/**
 * Limits the handler results kept for comparison with the leader's next checksum. They pile up while a log of
 * 0.1.0 is replayed, which has none.
 */
const MAX_UNCHECKED_TURNS = 20_000
/** Limits the leader's checksums that wait for verification. They pile up while this replica's state has diverged. */
const MAX_EXPECTED_CHECKSUMS = 10_000

export class CheckedMachine implements Machine<Sealed, Sealed> {
  readonly #group: GroupMachine
  readonly #timed: Machine<Sealed, Sealed>
  readonly #now: () => number
  divergence: Divergence | undefined = undefined
  /** The log slot of the latest handler run that may have changed the state. The next checksum ends there. */
  lastTurn = 0
  /**
   * True if this replica leads and has caught up. Its results then go to callers, and other replicas check theirs
   * against them.
   */
  isAuthor = false
  /** Returns true while this replica is a new leader that is still applying the entries of earlier leaders. */
  isTakingOver = (): boolean => false
  /** True from when new state fields get their defaults until a snapshot of the result has been taken. */
  needsSnapshotOfNewStateFields = false
  /** The log slot and command by which new state fields get their defaults, as the leader or its checksum says. */
  #expectedFieldDefaultsCommand: Checksum['fill'] = undefined
  readonly reports = new ReportQueue(() => this.isAuthor)
  /**
   * Why the leader could not snapshot the state, as reported by a checksum after the last snapshot. Quoted when the
   * group refuses to open.
   */
  unstorable: string | undefined = undefined
  /** Called with the reason when a snapshot first fails. */
  onUnstorable: ((reason: string) => void) | undefined = undefined
  /**
   * Why the last snapshot failed on this replica. The next field is true once a checksum has put that reason into the
   * log.
   */
  #snapshotError: string | undefined = undefined
  #isSnapshotErrorRecorded = false
  /** The time in ms that the last hash of a large state took. */
  hashingMs = 0
  /** The last applied slot. `#restored` is the last slot that the latest restored snapshot covers. */
  #slot = 0
  #restored = 0
  /**
   * The hashed handler results that no checksum of the leader covers yet. The list is complete from slot `#from` on.
   */
  #turns: Turn[] = []
  #from = 1
  /**
   * Handler results up to this slot match the leader's checksum, or were produced while this replica was the leader.
   */
  #trusted = 0
  /** Checksums of slots that are not applied yet, in slot order. */
  #expected: Checksum[] = []
  /** False until a checksum arrives. A log of 0.1.0 has none, so replicas must not wait for one. */
  #expectsChecksums = false
  /** The cached hash of the state. Each turn clears it. */
  #stateHash: number | undefined = undefined
  /** The handlers that have run since the last checksum of the state. */
  readonly #unhashed = new Set<string>()
  /**
   * The handlers after which the state has been hashed since the group was last idle. The first run of any other
   * handler forces a hash, to detect diverging replicas early.
   */
  readonly #covered = new Set<string>()
  #hasNewHandler = false
  readonly #hashing = new Budget(HASHING_MS_PER_MS, HASHING_MS_BURST)

  /** `timed` wraps `group` and measures the cost of each call. */
  constructor(group: GroupMachine, timed: Machine<Sealed, Sealed>, now: () => number) {
    this.#now = now
    this.#group = group
    this.#timed = timed
    group.onTurn = (handler, hash) => this.#noteTurn(handler, hash)
    group.onReport = (report, isChecked) => {
      // a follower queues a fault or dead letter only if the leader's checksum will cover the call; otherwise it could
      // not tell whether a leader has already published it
      if (this.isAuthor || (isChecked && this.divergence === undefined)) this.reports.add(this.#slot, report)
    }
  }

  apply(command: Sealed, at: { readonly slot: number; readonly time: number }): Sealed {
    this.#slot = at.slot
    // this code could not load the state, so return the command as a placeholder reply, which never leaves the replica
    if (this.divergence?.kind === 'unreadable') return command
    if (this.#nextCallNeedsFieldDefaults())
      this.#expectedFieldDefaultsCommand = [at.slot, this.#group.encodeSetFieldDefaultsCommand()]
    if (this.#expectedFieldDefaultsCommand?.[0] === at.slot)
      this.#group.apply(this.#expectedFieldDefaultsCommand[1], at)
    const reply = this.#timed.apply(command, at)
    if (this.#group.logged.length > 0 && !this.isAuthor && this.reports.wasReported(at.slot)) this.#group.logged = []
    if (this.#expected.length > 0) this.#verify()
    return reply
  }
  /** True if new state fields need defaults now, or the next call, logged by a former leader, would read undefined. */
  #nextCallNeedsFieldDefaults(): boolean {
    if (this.#group.actor.missingDefaults.length === 0 || this.divergence !== undefined) return false
    return this.#expected.length === 0 && this.#expectedFieldDefaultsCommand?.[0] !== this.#slot && this.isTakingOver()
  }
  /**
   * Marks a new leader's state invalid if it ran calls while new fields lacked defaults, for want of the init argument.
   */
  invalidateStateIfFieldsMissing(): void {
    if (this.#group.actor.missingInitArgumentReason === undefined || this.isVerified || this.divergence !== undefined)
      return
    const reason =
      'state() has gained a field, and calls of the old code are unfinished. Start that code, and end it with close()'
    this.divergence = { kind: 'unreadable', slot: this.#slot, reason }
  }
  query(command: Sealed, time?: number): Sealed {
    return this.divergence === undefined ? this.#timed.query(command, time) : command
  }
  /** Counts as a turn, since it changes the timers, which checksums cover. */
  shiftTime(ms: number, slot: number): void {
    this.#slot = slot
    if (this.divergence?.kind === 'unreadable') return
    this.#group.shiftTime(ms)
    this.#noteTurn(CLOCK_TURN, Math.round(ms) | 0)
    this.#verify()
  }
  mayHoldLeases(isComplete: boolean): boolean {
    return this.#group.actor.grantsLeases && (!isComplete || this.#group.due < Infinity)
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
  /** Accepts the state from replaying the log as correct, although it did not match the recorded checksums. */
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
    this.#expectedFieldDefaultsCommand = this.#expected.find(({ fill }) => fill !== undefined)?.fill
    this.unstorable = this.#expected.findLast(({ unstorable }) => unstorable !== undefined)?.unstorable
    this.#stateHash = undefined
    this.#unhashed.clear()
    this.forgetHandlers()
  }
  #noteTurn(handler: string, hash: number): void {
    const slot = (this.lastTurn = this.#slot)
    this.#stateHash = undefined
    if (handler === FIELD_DEFAULTS_LOG_ENTRY_NAME) this.needsSnapshotOfNewStateFields = true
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
  /**
   * True if a handler has run for the first time since the group was last idle, so the next checksum must include a
   * hash of the state.
   */
  get hasNewHandler(): boolean {
    return this.#hasNewHandler
  }
  /**
   * Forgets which handlers have run, so that the next turn of each forces a checksum with a hash of the state. Called
   * when the group is idle.
   */
  forgetHandlers(): void {
    this.#covered.clear()
    this.#hasNewHandler = false
  }
  /**
   * Returns the checksum of the turns since the previous checksum. It includes a hash of the state if the budget
   * allows, if `isFinal` is set, or if a handler is new, since a changed handler usually shows in its first call.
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
      ...(this.#expectedFieldDefaultsCommand !== undefined &&
        this.#expectedFieldDefaultsCommand[0] >= from && { fill: this.#expectedFieldDefaultsCommand }),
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
  /** Returns, for each handler, the sum of the hashes of its turns in the slots `from` to `to`. */
  #sums(from: number, to: number): Map<string, number> {
    const sums = new Map<string, number>()
    for (const { slot, handler, hash } of this.#turns) {
      // weight each hash by its slot, so that swapping two results changes the sum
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
      // a placeholder hash: the `snapshot` hook throws alike on every replica, and the next snapshot reports the error
      return { hash: 0, size: 0 }
    }
  }

  // ── followers and replays ─────────────────────────────────────────────────────────────────────────────────────
  /** True if the state matches the leader's, as far as checksums can show. */
  get isVerified(): boolean {
    if (this.divergence !== undefined || this.#expected.length > 0) return false
    return this.isAuthor || !this.#expectsChecksums || this.lastTurn <= this.#trusted
  }
  /**
   * Lets the state count as verified without the leader's checksums, when they are long overdue: the leader is
   * unreachable.
   */
  stopWaiting(): void {
    this.#expectsChecksums = false
  }
  /**
   * Registers a checksum from a message or from disk, and verifies it once its slots are applied. Duplicates are
   * harmless.
   */
  expect(checksum: Checksum): void {
    this.#expectsChecksums = true
    this.reports.markReported(checksum.to)
    if (checksum.to <= this.#restored) return
    this.unstorable = checksum.unstorable ?? this.unstorable
    this.#expectedFieldDefaultsCommand = checksum.fill ?? this.#expectedFieldDefaultsCommand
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
    const localVersion = this.#group.version
    if (version <= localVersion) return undefined
    const reason = `it was written by version ${version} of its behavior, and this node runs version ${localVersion}. State does not go back to older code: run version ${version} or later`
    return { kind: 'unreadable', slot: to, reason, version }
  }
  #compareResults({ from, to, handlers, version }: Checksum): Divergence | undefined {
    // skip the comparison: the results of part of these slots are gone, as a snapshot or another checksum covers them
    if (from < this.#from) return undefined
    const sums = this.#sums(from, to)
    const differing = handlers.filter(([name, sum]) => sums.get(name) !== sum && !this.#group.isReadonly(name))
    return differing.length === 0
      ? undefined
      : { kind: 'result', slot: to, handlers: differing.map(([name]) => name), version }
  }
  #compareState({ to, state, version }: Checksum): Divergence | undefined {
    if (state === undefined || this.lastTurn > to) return undefined
    if (this.#hashState().hash !== state) return { kind: 'state', slot: to, handlers: [...this.#unhashed], version }
    // an earlier version's state must pass through `upgrade`, even if this code's replay gives the same state
    if (version !== this.#group.version && !this.#group.survivesUpgrade(version))
      return { kind: 'upgrade', slot: to, version }
    this.#unhashed.clear()
    return undefined
  }
}
