// The state machine that a group's log drives: the behavior's state with its timers and watches, and its outgoing
// messages until they are delivered.
//
// Invariants:
// - The state is the same on each replica after the same slot.
// - Outgoing messages are numbered, and stay until a command confirms their delivery, so the next leader resends them.
// - A deferred reply stays until its client acknowledges it, or for an hour of log time, as the client may be gone.
import type { AnyRef } from '@troupe/actors'
import type { RecordedActor, Outcome, Sealed, Wanted } from '@troupe/actors/hosting'
import type { Machine } from '../../log/state-machine.ts'
import type { CallResult, Checksum, Command } from './command.ts'
import { NotBegun } from '../group-errors.ts'
import { KeyedAnswers, type StoredAnswers } from './keyed-answers.ts'
import type { ActorReport } from '../effects/reports.ts'

/** A numbered tell or reply from the group to another actor; `wanted` is the effect. Stored, so the names are fixed. */
export interface Outgoing {
  readonly number: number
  readonly wanted: Extract<Wanted, { do: 'tell' | 'resolve' }>
}
/**
 * The machine's snapshot before serialization. The names are fixed. `last` is the last outgoing number, and `late` has
 * the unacknowledged deferred replies.
 */
interface SnapshotWire {
  readonly hasBegun: boolean
  readonly actor: unknown
  /**
   * The undelivered outgoing messages. They are serialized separately because their refs must really send when
   * restored, whereas refs in the actor's state only record tells for the leader to send.
   */
  readonly outgoing: Sealed
  readonly last: number
  readonly late: readonly (readonly [number, CallResult])[]
  /**
   * For each deferred reply, by number: the timestamp of the log entry in which the behavior gave it. Used for expiry.
   */
  readonly given?: readonly (readonly [number, number])[]
  /** For each sending group, the highest tell number applied. Used to drop duplicates. */
  readonly heard?: readonly (readonly [string, number])[]
  /** The actor's entity key in a sharded set. Absent if it has none, or no 'key' command has been applied. */
  readonly key?: string
  /** The answers to calls with an idempotency key. Absent if there are none. */
  readonly keyed?: StoredAnswers
  /** The version of the behavior. Release 8 leaves it out, and such a state counts as that of the running code. */
  readonly version?: number
  /**
   * The clock value and random seed of the last applied entry. Release 8 leaves it out.
   */
  readonly at?: { readonly time: number; readonly seed: number }
}
interface At {
  readonly slot: number
  readonly time: number
}

/**
 * How long a deferred reply is kept, from when the behavior gave it, if no client acknowledges it. Measured by the
 * timestamps of log entries.
 */
const DEFERRED_REPLY_RETENTION_MS = 3_600_000
/**
 * How far outgoing tell numbers jump in a backup or after a recovery, so that receivers do not drop new tells as
 * duplicates. It exceeds any count of tells that the saved state may have missed.
 */
const TELLS_SKIPPED = 2 ** 32
/** The name under which checksums list the log entry that gives new state fields their defaults. */
export const FIELD_DEFAULTS_LOG_ENTRY_NAME = '~fill'

export class GroupMachine implements Machine<Sealed, Sealed> {
  readonly #make: () => RecordedActor
  readonly #open: (sealed: Sealed) => unknown
  #actor: RecordedActor
  #hasBegun = false
  #key = ''
  /** The init argument of the latest spawn. It is kept when a snapshot without one arrives, as from 0.8.0. */
  #latestSpawnInit: { readonly init: unknown } | undefined = undefined
  outgoing: Outgoing[] = []
  #lastOutgoingNumber = 0
  /** A counter that grows with each change to the set of watched actors. */
  watchVersion = 0
  /** The deferred replies that the behavior has given and no client has acknowledged, by number. */
  deferredReplies = new Map<number, CallResult>()
  #repliedAt = new Map<number, number>()
  #lastTellNumbers = new Map<string, number>()
  readonly keyed = new KeyedAnswers()
  /** Cached serializations of the commonest answers: undefined, true and false. Sealed values are immutable. */
  readonly #commonAnswers = new Map<boolean | undefined, Sealed>()
  /** The commands that are known to hold only a checksum. They change nothing, so `apply` need not deserialize them. */
  readonly #checksums = new WeakSet<Sealed>()
  /** Pending lines for the system's log. Only the leader writes them. */
  logged: Extract<Wanted, { do: 'log' }>[] = []
  /** Called for each turn that a command runs, with the hash of its outcome. Not called for `readonly` handlers. */
  onTurn: ((handler: string, hash: number) => void) | undefined = undefined
  /**
   * Called with each fault or dead letter of a command. `isChecked` is true if a checksum covers the turn that caused
   * it.
   */
  onReport: ((report: ActorReport, isChecked: boolean) => void) | undefined = undefined
  /** The faults and dead letters of queries, which run on one replica only. */
  readonly queryReports: ActorReport[] = []

  /** `open` deserializes the outgoing messages of a snapshot, with refs that really send. */
  constructor(make: () => RecordedActor, open: (sealed: Sealed) => unknown) {
    this.#make = make
    this.#open = open
    this.#actor = make()
  }
  /** The time and seed of the last applied entry. Queries use that seed, too. */
  #at = { time: 0, seed: 0 }
  /** When the next timer is due, in ms since 1970 by log time; Infinity if no timer is set. */
  get due(): number {
    return this.#actor.due
  }
  get actor(): RecordedActor {
    return this.#actor
  }
  /** The actor's entity key in a sharded set; empty if the actor has none. */
  get key(): string {
    return this.#key
  }
  get recoveredAt(): number | undefined {
    return this.#actor.recoveredAt
  }
  get missingHandlers(): string[] {
    return this.#actor.missingHandlers
  }
  get watched(): AnyRef[] {
    return this.#actor.watched
  }
  get version(): number {
    return this.#actor.version
  }
  /** True if an upgrade from version `from` would leave the current state unchanged. */
  survivesUpgrade(from: number): boolean {
    try {
      return !this.#hasBegun || this.#actor.survivesUpgrade(from)
    } catch {
      return false
    }
  }
  isReadonly(handler: string): boolean {
    return this.#actor.isReadonly(handler)
  }
  seal(value: Command | CallResult): Sealed {
    return this.#actor.seal(value)
  }
  /** Returns the encoded log command that gives the state's missing fields their defaults. */
  encodeSetFieldDefaultsCommand(): Sealed {
    return this.seal(['fill', this.#actor.missingDefaults])
  }
  /** Returns the command that puts a checksum into the log. */
  sealChecksum(checksum: Checksum): Sealed {
    const sealed = this.seal(['heard', [], checksum])
    this.#checksums.add(sealed)
    return sealed
  }
  /** Returns the checksum in a command. Returns undefined if it has none, or this code cannot read it. */
  checksumIn(sealed: Sealed): Checksum | undefined {
    const command = this.read(sealed)
    if (command?.[0] !== 'heard') return undefined
    if (command[1].length === 0) this.#checksums.add(sealed)
    return command[2]
  }
  /** Deserializes a command without applying it. Returns undefined if this code cannot read it. */
  read(sealed: Sealed): Command | undefined {
    try {
      return this.#actor.unseal(sealed) as Command
    } catch {
      return undefined
    }
  }
  /** Hashes the behavior's state. Throws what the behavior's `snapshot` hook throws. */
  hashState(): { readonly hash: number; readonly size: number } {
    return this.#hasBegun ? this.#actor.hashState() : { hash: 0, size: 0 }
  }

  apply(sealed: Sealed, at: At): Sealed {
    let answer: CallResult
    let command: Command | undefined
    try {
      this.#at = { time: at.time, seed: at.slot }
      for (const [replyNumber, time] of this.#repliedAt) {
        if (time + DEFERRED_REPLY_RETENTION_MS > at.time) break
        this.#forgetReply(replyNumber)
      }
      this.keyed.expire(at.time)
      if (this.#checksums.delete(sealed)) return this.#sealAnswer({ value: undefined })
      command = this.#actor.unseal(sealed) as Command
      if (command[0] === 'call' && command.length > 5) return this.#applyOnce(command)
      answer = this.#apply(command, this.#at)
    } catch (error) {
      // the error becomes the reply; if another replica can deserialize the command, checksums reveal the divergence
      answer = { error: error as Error }
      if (command === undefined) this.onReport?.({ kind: 'deadLetter', method: '', reason: 'unreadable' }, false)
    }
    return this.#sealAnswer(answer)
  }
  /**
   * Applies a call at most once per idempotency key. A call that was refused without running does not use up its key.
   */
  #applyOnce(command: Extract<Command, readonly ['call', ...unknown[]]>): Sealed {
    const [key, digest, isChosen] = [command[5]!, command[6], command[7]]
    const known = this.keyed.get(key)
    if (known !== undefined) return known
    const answer = this.#apply(command, this.#at)
    const sealed = this.#sealAnswer(answer)
    if ('error' in answer && (answer.error as { ran?: string }).ran === 'no') return sealed
    const replyNumber = 'late' in answer ? answer.late : undefined
    this.keyed.add(key, this.#at.time, sealed, replyNumber, digest, isChosen)
    const deferred = this.deferredReplies.get(replyNumber ?? 0) // the handler may have given its deferred reply in the same turn
    if (deferred !== undefined) this.keyed.settle(replyNumber!, () => this.#sealAnswer(deferred))
    return sealed
  }
  #apply(command: Command, at: { time: number; seed: number }): CallResult {
    switch (command[0]) {
      case 'begin': {
        if (this.#hasBegun) {
          this.#setInitArgumentIfUnknown(command[1])
          return { value: false }
        }
        const { answer } = this.#recordOutcome(this.#actor.begin(command[1], at))
        if ('error' in answer) this.#resetActor(this.#key)
        else this.#hasBegun = true
        return 'error' in answer ? answer : { value: true }
      }
      case 'fill':
        this.onTurn?.(FIELD_DEFAULTS_LOG_ENTRY_NAME, command[1].length)
        this.#actor.fill(command[1])
        return { value: undefined }
      case 'key':
        this.#setKey(command[1])
        return { value: undefined }
      case 'call': {
        if (!this.#hasBegun) return { error: new NotBegun() }
        const [, method, args, sender, asked] = command
        return this.#recordOutcome(this.#actor.call({ method, args, sender, asked }, at)).answer
      }
      case 'once': {
        const [, from, number, method, args, sender] = command
        if (!this.#hasBegun) this.onReport?.({ kind: 'deadLetter', method, reason: 'lost' }, false)
        if (!this.#hasBegun || number <= (this.#lastTellNumbers.get(from) ?? 0)) return { value: undefined }
        this.#lastTellNumbers.set(from, number)
        return this.#recordOutcome(this.#actor.call({ method, args, sender, asked: false }, at)).answer
      }
      case 'recovered':
        this.#actor.recoveredAt = at.time
        if (command[2] === true) this.#actor.restoredAt = at.time
        if (command[1] !== undefined && this.#hasBegun) this.#actor.renewEventIds(command[1])
        // receivers may have seen numbers that this log has lost, and would drop the next tells as repeats
        this.#lastOutgoingNumber += TELLS_SKIPPED
        return { value: undefined }
      case 'due':
        for (const outcome of this.#actor.fire(at)) this.#recordOutcome(outcome)
        return { value: undefined }
      case 'ended': {
        const outcome = this.#actor.ended(command[1], command[2], at)
        if (outcome !== undefined) this.#recordOutcome(outcome)
        this.watchVersion++
        return { value: undefined }
      }
      case 'arrived':
        this.outgoing = this.outgoing.filter(({ number }) => number > command[1])
        return { value: undefined }
      case 'heard':
        for (const replyNumber of command[1]) this.#forgetReply(replyNumber)
        return { value: undefined }
      default:
        throw new TypeError(`a command '${(command as string[])[0]}' is not known here: update this node`)
    }
  }
  /** If the snapshot lacked the actor's init argument, takes it from a logged spawn, as no further spawn may come. */
  recoverInitArgumentFromLog(commands: readonly Sealed[]): void {
    for (const sealed of commands) {
      if (!this.#hasBegun || this.#actor.hasInit) return
      const command = this.read(sealed)
      if (command?.[0] === 'begin') this.#setInitArgumentIfUnknown(command[1])
    }
  }
  #setInitArgumentIfUnknown(init: unknown): void {
    this.#latestSpawnInit = { init }
    this.#actor.setInitArgumentIfUnknown(init)
  }
  #resetActor(key: string): void {
    this.#actor = this.#make()
    this.#setKey(key)
  }
  #setKey(key: string): void {
    this.#key = this.#actor.key = key
  }
  #recordOutcome(outcome: Outcome): Outcome {
    if (this.onTurn !== undefined && !this.isReadonly(outcome.handler))
      this.onTurn(outcome.handler, this.#actor.hashOutcome(outcome))
    const report = reportOf(outcome)
    if (report !== undefined) this.onReport?.(report, !this.isReadonly(outcome.handler))
    for (const effect of outcome.wanted) {
      if (effect.do === 'watch' || effect.do === 'unwatch') this.watchVersion++
      if (effect.do === 'tell' || effect.do === 'resolve')
        this.outgoing.push({ number: ++this.#lastOutgoingNumber, wanted: effect })
      else if (effect.do === 'reply') {
        this.deferredReplies.set(effect.late, effect.outcome)
        this.#repliedAt.set(effect.late, this.#at.time)
        this.keyed.settle(effect.late, () => this.#sealAnswer(effect.outcome))
      } else if (effect.do === 'log') this.logged.push(effect)
    }
    return outcome
  }

  #forgetReply(replyNumber: number): void {
    this.deferredReplies.delete(replyNumber)
    this.#repliedAt.delete(replyNumber)
  }

  /** Moves all deadlines along when log time is set forward by `ms`, so that none comes sooner. */
  shiftTime(ms: number): void {
    this.#actor.shiftTime(ms)
    this.keyed.shiftTime(ms)
    for (const [replyNumber, time] of this.#repliedAt) this.#repliedAt.set(replyNumber, time + ms)
    this.#at = { ...this.#at, time: this.#at.time + ms }
  }

  /** Runs a call to a `readonly` handler, without a log entry. */
  query(sealed: Sealed, time = this.#at.time): Sealed {
    const [, method, args, sender] = this.#actor.unseal(sealed) as Extract<Command, readonly ['call', ...unknown[]]>
    if (!this.#hasBegun) return this.#sealAnswer({ error: new NotBegun() })
    const outcome = this.#actor.call({ method, args, sender, asked: true }, { time, seed: this.#at.seed })
    const { answer, wanted } = outcome
    const report = reportOf(outcome)
    if (report !== undefined) this.queryReports.push(report)
    const isQuiet = wanted.every(effect => effect.do === 'log') && !('late' in answer)
    const error = new Error(`${method} is declared readonly: it can answer, but neither send nor reply later`)
    return this.#sealAnswer(isQuiet ? answer : { error })
  }

  #sealAnswer(answer: CallResult): Sealed {
    const value = 'value' in answer ? answer.value : NaN
    const isCommon = value === undefined || value === true || value === false
    const known = isCommon ? this.#commonAnswers.get(value) : undefined
    if (known !== undefined) return known
    let sealed: Sealed
    try {
      sealed = this.#actor.seal(answer)
    } catch (error) {
      return this.#actor.seal({ error })
    }
    if (isCommon) this.#commonAnswers.set(value, sealed)
    return sealed
  }
  snapshot(): Sealed {
    const keyed = this.keyed.stored()
    const snapshot: SnapshotWire = {
      hasBegun: this.#hasBegun,
      actor: this.#hasBegun ? this.#actor.snapshot() : undefined,
      outgoing: this.#actor.seal(this.outgoing),
      last: this.#lastOutgoingNumber,
      late: [...this.deferredReplies],
      given: [...this.#repliedAt],
      heard: [...this.#lastTellNumbers],
      ...(this.#key !== '' && { key: this.#key }),
      ...(keyed && { keyed }),
      version: this.version,
      at: this.#at,
    }
    return this.#actor.seal(snapshot)
  }
  /**
   * Adapts a snapshot for a backup by skipping tell numbers. A receiver may be saved later, after it has seen higher
   * numbers; after a restore it would then drop this group's next tells as duplicates.
   */
  forBackup(state: Sealed): Sealed {
    const snapshot = this.#actor.unseal(state) as SnapshotWire
    return this.#actor.seal({ ...snapshot, last: snapshot.last + TELLS_SKIPPED } satisfies SnapshotWire)
  }
  /** Replaces the state with a snapshot. Throws if this code cannot load the snapshot. */
  restore(state: unknown): void {
    this.#actor = this.#make()
    const snapshot = this.#actor.unseal(state as Sealed) as SnapshotWire
    this.#setKey(snapshot.key ?? '')
    this.#hasBegun = snapshot.hasBegun
    if (snapshot.hasBegun) this.#actor.restore(snapshot.actor, snapshot.version)
    if (snapshot.hasBegun && this.#latestSpawnInit !== undefined)
      this.#actor.setInitArgumentIfUnknown(this.#latestSpawnInit.init)
    this.#at = snapshot.at ?? this.#at
    this.logged = []
    this.outgoing = this.#open(snapshot.outgoing) as Outgoing[]
    this.#lastOutgoingNumber = snapshot.last
    this.deferredReplies = new Map(snapshot.late)
    this.#repliedAt = new Map(snapshot.given)
    this.#lastTellNumbers = new Map(snapshot.heard)
    this.keyed.restore(snapshot.keyed)
    this.watchVersion++
  }
}

function reportOf({ handler: method, failure }: Outcome): ActorReport | undefined {
  if (failure === undefined) return undefined
  if (failure.kind === 'fault') return { kind: 'fault', method, error: failure.error }
  // Troupe's own probes and flushes call handlers that no behavior has, and need only the answer
  return method.startsWith('~') ? undefined : { kind: 'deadLetter', method, reason: 'unknown' }
}
