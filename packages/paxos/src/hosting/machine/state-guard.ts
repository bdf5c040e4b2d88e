// Ensures that a replica serves only the state that callers have seen. It logs a leader's checksums, reads those of
// other leaders (checked-machine.ts), and schedules snapshots (snapshots.ts) and repairs (state-repair.ts).
//
// A checksum exists only after its calls are applied, and the process may be killed right after their replies. So in a
// durable group, replies wait until their checksum is decided. With one voter that is free, as calls and checksum share
// a write (replica-driver.ts). With several it takes a second round, so a busy group stops waiting, and sends the
// checksum with its next calls. A group without disks attaches checksums to the leader's messages instead.
import type { Sealed } from '@troupe/actors/hosting'
import type { Accept, Entry, LogMessage } from '../../log/messages.ts'
import type { Replica } from '../../log/replica.ts'
import { DEFAULTS, type ReplicaEffect } from '../../log/replica-events.ts'
import { NO_SESSION } from '../../log/state-machine.ts'
import { Budget } from './budget.ts'
import type { CheckedMachine } from './checked-machine.ts'
import type { Checksum } from './command.ts'
import { unstorableText } from './divergence-text.ts'
import type { GroupMachine } from './machine.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import { Snapshots } from './snapshots.ts'
import { StateRepair } from './state-repair.ts'

/**
 * The fraction of elapsed time during which a leader may hold back replies until their checksum is decided. Beyond it,
 * replies leave at once.
 */
const WAITING_MS_PER_MS = 0.03
/**
 * The ms for which a leader may delay replies for checksums in one burst, before the rate limit WAITING_MS_PER_MS
 * applies.
 */
const WAITING_MS_BURST = 200
/** How long a leader delays a pending checksum, so that it can share a proposal with the next calls. */
const CHECKSUM_DELAY_MS = 2
/** How long the snapshot of an idle group waits for the last checksum to be decided, so that it covers that entry. */
const FINAL_CHECKSUM_MS = 20

type Effects = ReplicaEffect<Sealed, Sealed>[]
type CheckedAccept = Accept<Sealed> & { readonly checksum?: Checksum }
interface Deps {
  readonly spec: ReplicaSpec
  readonly replica: Replica<Sealed, Sealed>
  readonly machine: GroupMachine
  readonly checked: CheckedMachine
  readonly log: (level: 'info' | 'warn' | 'error', text: string) => void
  /** Proposes a command at once, ahead of the waiting calls. Calls `done` when it is decided or abandoned. */
  readonly propose: (command: Sealed, done?: () => void) => void
  /** Called when replies and side effects start or stop waiting for a checksum to be decided. */
  readonly holds: (isHolding: boolean) => void
  readonly now: () => number
}

/**
 * Finds the leader's checksums among these log entries, and passes them to `checked`, which compares them with this
 * replica's own results.
 */
export function readChecksums(entries: readonly Entry<Sealed>[], machine: GroupMachine, checked: CheckedMachine): void {
  for (const entry of entries) {
    if (entry.kind !== 'command' || entry.session !== NO_SESSION) continue
    const checksum = machine.checksumIn(entry.command)
    if (checksum !== undefined) checked.expect(checksum)
  }
}

export class StateGuard {
  readonly #deps: Deps
  readonly #snapshots: Snapshots
  readonly repair: StateRepair
  readonly #waiting = new Budget(WAITING_MS_PER_MS, WAITING_MS_BURST)
  /**
   * How many checksums of its results the leader has proposed and still waits for. Replies are held back until it is 0.
   */
  #awaited = 0
  /**
   * When the leader proposes its pending checksum as an entry of its own, unless it can go with a batch of calls first.
   */
  #recordAt = Infinity
  /**
   * On the leader of a non-durable group: the latest checksum, which is attached to each outgoing `accept` instead of
   * being logged.
   */
  #latest: Checksum | undefined = undefined
  #unverifiedSince = Infinity

  constructor(deps: Deps) {
    const { spec, replica, machine, checked, log } = deps
    this.#deps = deps
    this.#snapshots = new Snapshots(replica, deps.now)
    checked.isTakingOver = () => replica.isLeading && !checked.isAuthor
    checked.onUnstorable = reason => log('warn', unstorableText(spec.group, reason))
    this.repair = new StateRepair({ spec, replica, checked, snapshots: this.#snapshots, version: machine.version, log })
  }
  /** When to call `tick` next. */
  get deadline(): number {
    return Math.min(this.#recordAt, this.#snapshots.deadline, this.repair.deadline)
  }
  /**
   * True if a stale read may be answered. A follower's state is unverified until its checksum arrives; if that is
   * overdue, the state is served anyway.
   */
  allowsStaleRead(now: number): boolean {
    const { checked } = this.#deps
    return checked.isVerified || (checked.divergence === undefined && this.#isOverdue(now))
  }
  #isOverdue(now: number): boolean {
    return now - this.#unverifiedSince > (this.#deps.spec.options.electionTimeout ?? DEFAULTS.electionTimeout)
  }

  /** Reads the checksums in a message. Call this before the replica gets the message and applies their slots. */
  inspect(message: LogMessage<Sealed>): void {
    const { machine, checked } = this.#deps
    if (message.kind === 'accept') {
      // an `accept` means that another replica may now lead, so this one's results no longer count as authoritative
      checked.isAuthor = false
      checked.reports.clear()
      readChecksums(message.entries, machine, checked)
      const { checksum } = message as CheckedAccept
      if (checksum !== undefined) checked.expect(checksum)
    } else if (message.kind === 'learn' || message.kind === 'promise') {
      const entries = message.votes.map(({ value }) => value)
      readChecksums(entries, machine, checked)
    }
  }
  /** Attaches the latest checksum to an outgoing `accept` of a group without disks. */
  annotate(message: LogMessage<Sealed>): LogMessage<Sealed> | CheckedAccept {
    const { spec, checked } = this.#deps
    if (spec.isDurable || message.kind !== 'accept') return message
    if (!checked.isAuthor) this.#latest = undefined
    else if (checked.hasUnrecordedTurns) this.#latest = checked.record()
    return this.#latest === undefined ? message : { ...message, checksum: this.#latest }
  }
  /** Proposes or schedules a checksum after the replica's steps. `isAlone` is true for a sole voter. */
  afterStep(now: number, isAlone: boolean): void {
    const { replica, checked } = this.#deps
    if (checked.isTakingOver() && !replica.isCatchingUp) checked.invalidateStateIfFieldsMissing()
    checked.isAuthor = replica.isLeading && !replica.isCatchingUp && checked.divergence === undefined
    this.#snapshots.noteProgress(checked.lastTurn, now)
    if (checked.isVerified || checked.divergence !== undefined) this.#unverifiedSince = Infinity
    else if (this.#isOverdue(now)) checked.stopWaiting()
    else this.#unverifiedSince = Math.min(this.#unverifiedSince, now)
    if (!this.#needsEntry) this.#recordAt = Infinity
    else if (isAlone) this.#deps.propose(this.#record())
    else if (this.#awaited > 0 || checked.hasNewHandler || this.#waiting.allows(now)) this.#hold(now)
    else this.#recordAt = Math.min(this.#recordAt, now + CHECKSUM_DELAY_MS)
  }
  /**
   * Takes a snapshot after new state fields got their defaults, by a log command that release 0.8.0 cannot apply. A
   * leader also sends it to the other replicas, so that those on 0.8.0 have the state even if the leader fails next.
   */
  snapshotIfStateGainedFields(): Effects {
    const { checked } = this.#deps
    if (!checked.needsSnapshotOfNewStateFields || !checked.isVerified) return []
    checked.needsSnapshotOfNewStateFields = false
    const effects = this.#snapshots.take()
    return checked.isAuthor ? [...effects, ...this.repair.handOver(true)] : effects
  }
  /** Returns the checksum to propose in front of the next calls, if one is pending. */
  takeChecksum(): Sealed | undefined {
    return this.#needsEntry ? this.#record() : undefined
  }
  get #needsEntry(): boolean {
    const { spec, checked } = this.#deps
    return spec.isDurable && checked.isAuthor && checked.hasUnrecordedTurns
  }
  #record(isFinal = false): Sealed {
    const { machine, checked } = this.#deps
    this.#recordAt = Infinity
    return machine.sealChecksum(checked.record(isFinal))
  }
  #hold(since: number): void {
    if (++this.#awaited === 1) this.#deps.holds(true)
    this.#deps.propose(this.#record(), () => {
      const now = this.#deps.now()
      this.#waiting.spend(now - since, now)
      if (--this.#awaited === 0) this.#deps.holds(false)
    })
  }

  tick(now: number): Effects {
    const checksum = now >= this.#recordAt ? this.takeChecksum() : undefined
    if (checksum !== undefined) this.#deps.propose(checksum)
    return [...(this.#snapshots.isDue(now) ? this.#idle(now) : []), ...this.repair.tick(now)]
  }
  #idle(now: number): Effects {
    const { spec, checked } = this.#deps
    if (!spec.isDurable && checked.isAuthor && checked.hasUnrecordedState) this.#latest = checked.record(true)
    if (this.#recordFinal()) {
      this.#snapshots.postpone(now + FINAL_CHECKSUM_MS)
      return []
    }
    this.#snapshots.postpone(Infinity)
    checked.forgetHandlers()
    // charge the snapshot time budget for two hashes of the state: the last checksum's, and the one that the next call
    // will force
    this.#snapshots.charge(2 * checked.hashingMs)
    return spec.isDurable ? this.#snapshots.take() : []
  }
  /** Proposes a checksum of the state, unless the last checksum covers it. Returns true if it proposed one. */
  #recordFinal(): boolean {
    const { checked, propose } = this.#deps
    if (!checked.isAuthor || !checked.hasUnrecordedState) return false
    propose(this.#record(true))
    return true
  }
  /** Records a last checksum and takes a last snapshot before an orderly stop or move. */
  close(): Effects {
    const { spec, machine, checked, propose } = this.#deps
    this.#recordFinal()
    if (!spec.isDurable) {
      // log the last checksum: followers may have missed it, and this replica forgets it if it restarts and leads again
      if (checked.isAuthor && this.#latest !== undefined) propose(machine.sealChecksum(this.#latest))
      return []
    }
    const effects = this.#snapshots.take()
    if (this.#needsEntry) propose(this.#record()) // this checksum records why the snapshot failed
    return checked.isAuthor ? [...effects, ...this.repair.handOver(effects.length > 0)] : effects
  }
}
