// The state that a group's log makes: the behavior's own, with its timers and watches, and what it has said to others
// until that has arrived.
//
// Invariants: the same on each replica after the same slot. What is told to other actors is numbered, and stays here
// until a command says that it has arrived: so whoever leads next sends it again. A late reply stays until its client
// has it, or for an hour of log time, as a client may be gone.
import type { AnyRef } from '@troupe/actors'
import type { RecordedActor, Outcome, Sealed, Wanted } from '@troupe/actors/hosting'
import type { Machine } from '../log/state-machine.ts'
import type { Answer, Command } from './command.ts'
import { NotBegun } from './group-errors.ts'
import { KeyedAnswers, type StoredAnswers } from './keyed-answers.ts'
import type { Report } from './reports.ts'

/** What the group says to others, in order. */
export interface Outgoing {
  readonly number: number
  readonly wanted: Extract<Wanted, { do: 'tell' | 'resolve' }>
}
/** Plain, once it is sealed. */
interface Kept {
  readonly hasBegun: boolean
  readonly actor: unknown
  /** A value by itself: the refs in it are not the behavior's, which only notes what it tells. */
  readonly outgoing: Sealed
  readonly last: number
  readonly late: readonly (readonly [number, Answer])[]
  /** When each was given. */
  readonly given?: readonly (readonly [number, number])[]
  /** By sender: the highest number of what may come again. */
  readonly heard?: readonly (readonly [string, number])[]
  /** The key that it is the actor of; empty where it is none, or has not been told. */
  readonly key?: string
  /** Nothing where nobody has called with a key. */
  readonly keyed?: StoredAnswers
  /** The version of the behavior. Earlier releases leave it out, and their state counts as that of the running code. */
  readonly version?: number
  /** The time and seed that queries see. Earlier releases leave it out. */
  readonly at?: { readonly time: number; readonly seed: number }
}
interface At {
  readonly slot: number
  readonly time: number
}

/** ms for which a late reply waits for its client. */
const KEPT = 3_600_000
/** More tells than a group sends during a backup, or beyond what a replica knows. */
const TELLS_SKIPPED = 2 ** 32

export class GroupMachine implements Machine<Sealed, Sealed> {
  readonly #make: () => RecordedActor
  readonly #open: (sealed: Sealed) => unknown
  #actor: RecordedActor
  #hasBegun = false
  #key = ''
  outgoing: Outgoing[] = []
  #last = 0
  /** Grows with each change to what is watched. */
  watching = 0
  /** Late replies that have been given. */
  late = new Map<number, Answer>()
  #given = new Map<number, number>()
  #heard = new Map<string, number>()
  readonly keyed = new KeyedAnswers()
  /** The answers of most calls: that they are done, or whether. Nobody changes what is sealed. */
  readonly #common = new Map<boolean | undefined, Sealed>()
  /** Lines for the system's log, of which one replica's are enough. */
  logged: Extract<Wanted, { do: 'log' }>[] = []
  /** Gets each turn that a command runs, but for those of `readonly` handlers, with the hash of its outcome. */
  onTurn: ((handler: string, hash: number) => void) | undefined = undefined
  /** Gets what users must hear of a command. `isChecked`: a checksum covers the turn that has caused it. */
  onReport: ((report: Report, isChecked: boolean) => void) | undefined = undefined
  /** The same of queries, which only one replica runs. */
  readonly queryReports: Report[] = []

  /** `open`: unseals what is to be said, for whoever says it. */
  constructor(make: () => RecordedActor, open: (sealed: Sealed) => unknown) {
    this.#make = make
    this.#open = open
    this.#actor = make()
  }
  /** When the last entry was applied: what queries know of time. */
  #at = { time: 0, seed: 0 }
  /** ms since 1970, by log time; Infinity where no timer is set. */
  get due(): number {
    return this.#actor.due
  }
  /** Whether its handlers see a key, which replicas of the first release would not. */
  get hasKey(): boolean {
    return this.#key !== ''
  }
  /** Empty unless it is the actor of a key. */
  get key(): string {
    return this.#key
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
  /** Whether the state means the same to that earlier version as to this one. */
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
  seal(value: Command | Answer): Sealed {
    return this.#actor.seal(value)
  }
  /** A command, without applying it; undefined if this code cannot read it. */
  read(sealed: Sealed): Command | undefined {
    try {
      return this.#actor.unseal(sealed) as Command
    } catch {
      return undefined
    }
  }
  /** Throws what the behavior's `snapshot` hook throws. */
  hashState(): { readonly hash: number; readonly size: number } {
    return this.#hasBegun ? this.#actor.hashState() : { hash: 0, size: 0 }
  }

  apply(sealed: Sealed, at: At): Sealed {
    let answer: Answer
    let command: Command | undefined
    try {
      this.#at = { time: at.time, seed: at.slot }
      for (const [late, time] of this.#given) {
        if (time + KEPT > at.time) break
        this.#forget(late)
      }
      this.keyed.expire(at.time)
      command = this.#actor.unseal(sealed) as Command
      if (command[0] === 'call' && command.length > 5) return this.#once(command[5]!, command[6], command)
      answer = this.#apply(command, this.#at)
    } catch (error) {
      answer = { error: error as Error } // if another replica can read it, the checksums differ
      if (command === undefined) this.onReport?.({ kind: 'deadLetter', method: '', reason: 'unreadable' }, false)
    }
    return this.#sealed(answer)
  }
  /** For a leader: the answer to a call with this key, if the call must not get into the log. */
  answerTo(key: string, digest: string | undefined): Sealed | undefined {
    const error = this.keyed.refusalOf(key, digest)
    return error === undefined ? this.keyed.get(key) : this.#sealed({ error })
  }
  /** What has not run can be called again under its key. */
  #once(key: string, digest: string | undefined, command: Command): Sealed {
    const known = this.keyed.get(key)
    if (known !== undefined) return known
    const answer = this.#apply(command, this.#at)
    const sealed = this.#sealed(answer)
    if ('error' in answer && (answer.error as { ran?: string }).ran === 'no') return sealed
    const late = 'late' in answer ? answer.late : undefined
    this.keyed.add(key, this.#at.time, sealed, late, digest)
    const given = this.late.get(late ?? 0) // in the same turn
    if (given !== undefined) this.keyed.settle(late!, () => this.#sealed(given))
    return sealed
  }
  #apply(command: Command, at: { time: number; seed: number }): Answer {
    switch (command[0]) {
      case 'begin': {
        if (this.#hasBegun) return { value: false }
        const { answer } = this.#note(this.#actor.begin(command[1], at))
        if ('error' in answer) this.#renew(this.#key)
        else this.#hasBegun = true
        return 'error' in answer ? answer : { value: true }
      }
      case 'key':
        this.#knows(command[1])
        return { value: undefined }
      case 'call': {
        if (!this.#hasBegun) return { error: new NotBegun() }
        const [, method, args, sender, asked] = command
        return this.#note(this.#actor.call({ method, args, sender, asked }, at)).answer
      }
      case 'once': {
        const [, from, number, method, args, sender] = command
        if (!this.#hasBegun) this.onReport?.({ kind: 'deadLetter', method, reason: 'lost' }, false)
        if (!this.#hasBegun || number <= (this.#heard.get(from) ?? 0)) return { value: undefined }
        this.#heard.set(from, number)
        return this.#note(this.#actor.call({ method, args, sender, asked: false }, at)).answer
      }
      case 'recovered':
        this.#actor.recoveredAt = at.time
        // receivers may have seen numbers that this log has lost, and would drop the next tells as repeats
        this.#last += TELLS_SKIPPED
        return { value: undefined }
      case 'due':
        for (const outcome of this.#actor.fire(at)) this.#note(outcome)
        return { value: undefined }
      case 'ended': {
        const outcome = this.#actor.ended(command[1], command[2], at)
        if (outcome !== undefined) this.#note(outcome)
        this.watching++
        return { value: undefined }
      }
      case 'arrived':
        this.outgoing = this.outgoing.filter(({ number }) => number > command[1])
        return { value: undefined }
      case 'heard':
        for (const late of command[1]) this.#forget(late)
        return { value: undefined }
      default:
        throw new TypeError(`a command '${(command as string[])[0]}' is not known here: update this node`)
    }
  }
  #renew(key: string): void {
    this.#actor = this.#make()
    this.#knows(key)
  }
  #knows(key: string): void {
    this.#key = this.#actor.key = key
  }
  #note(outcome: Outcome): Outcome {
    if (this.onTurn !== undefined && !this.isReadonly(outcome.handler))
      this.onTurn(outcome.handler, this.#actor.hashOutcome(outcome))
    const report = reportOf(outcome)
    if (report !== undefined) this.onReport?.(report, !this.isReadonly(outcome.handler))
    for (const wanted of outcome.wanted) {
      if (wanted.do === 'watch' || wanted.do === 'unwatch') this.watching++
      if (wanted.do === 'tell' || wanted.do === 'resolve') this.outgoing.push({ number: ++this.#last, wanted })
      else if (wanted.do === 'reply') {
        this.late.set(wanted.late, wanted.outcome)
        this.#given.set(wanted.late, this.#at.time)
        this.keyed.settle(wanted.late, () => this.#sealed(wanted.outcome))
      } else if (wanted.do === 'log') this.logged.push(wanted)
    }
    return outcome
  }

  #forget(late: number): void {
    this.late.delete(late)
    this.#given.delete(late)
  }

  /** Of a handler that is declared `readonly`. */
  query(sealed: Sealed): Sealed {
    const [, method, args, sender] = this.#actor.unseal(sealed) as Extract<Command, readonly ['call', ...unknown[]]>
    if (!this.#hasBegun) return this.#sealed({ error: new NotBegun() })
    const outcome = this.#actor.call({ method, args, sender, asked: true }, this.#at)
    const { answer, wanted } = outcome
    const report = reportOf(outcome)
    if (report !== undefined) this.queryReports.push(report)
    const isQuiet = wanted.every(one => one.do === 'log') && !('late' in answer)
    const error = new Error(`${method} is declared readonly: it can answer, but neither send nor reply later`)
    return this.#sealed(isQuiet ? answer : { error })
  }

  #sealed(answer: Answer): Sealed {
    const value = 'value' in answer ? answer.value : NaN
    const isCommon = value === undefined || value === true || value === false
    const known = isCommon ? this.#common.get(value) : undefined
    if (known !== undefined) return known
    let sealed: Sealed
    try {
      sealed = this.#actor.seal(answer)
    } catch (error) {
      return this.#actor.seal({ error })
    }
    if (isCommon) this.#common.set(value, sealed)
    return sealed
  }
  snapshot(): Sealed {
    const keyed = this.keyed.stored()
    const kept: Kept = {
      hasBegun: this.#hasBegun,
      actor: this.#hasBegun ? this.#actor.snapshot() : undefined,
      outgoing: this.#actor.seal(this.outgoing),
      last: this.#last,
      late: [...this.late],
      given: [...this.#given],
      heard: [...this.#heard],
      ...(this.#key !== '' && { key: this.#key }),
      ...(keyed && { keyed }),
      version: this.version,
      at: this.#at,
    }
    return this.#actor.seal(kept)
  }
  /**
   * A snapshot for a backup. The receivers of its tells may be saved later, with numbers that it has yet to use: after a
   * restore they would drop its next tells as repeats. So its numbers go on beyond any that it can use meanwhile.
   */
  forBackup(state: Sealed): Sealed {
    const kept = this.#actor.unseal(state) as Kept
    return this.#actor.seal({ ...kept, last: kept.last + TELLS_SKIPPED } satisfies Kept)
  }
  /** Throws if this code cannot take the state over. */
  restore(state: unknown): void {
    this.#actor = this.#make()
    const kept = this.#actor.unseal(state as Sealed) as Kept
    this.#knows(kept.key ?? '')
    this.#hasBegun = kept.hasBegun
    if (kept.hasBegun) this.#actor.restore(kept.actor, kept.version)
    this.#at = kept.at ?? this.#at
    this.logged = []
    this.outgoing = this.#open(kept.outgoing) as Outgoing[]
    this.#last = kept.last
    this.late = new Map(kept.late)
    this.#given = new Map(kept.given)
    this.#heard = new Map(kept.heard)
    this.keyed.restore(kept.keyed)
    this.watching++
  }
}

function reportOf({ handler: method, failure }: Outcome): Report | undefined {
  if (failure === undefined) return undefined
  if (failure.kind === 'fault') return { kind: 'fault', method, error: failure.error }
  // Troupe's own probes and flushes call handlers that no behavior has, and need only the answer
  return method.startsWith('~') ? undefined : { kind: 'deadLetter', method, reason: 'unknown' }
}
