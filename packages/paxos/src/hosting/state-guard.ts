// Sees to it that a replica serves only the state that was answered. It puts a leader's checksums into the log, reads
// those of other leaders (checked-machine.ts), and times snapshots (snapshots.ts) and repairs (state-repair.ts).
//
// A checksum exists only after its calls have been applied, and a kill may come right after their replies. So in a
// durable group, replies wait until their checksum is decided. With one voter that is free, as calls and checksum share
// a write (replica-driver.ts). With several it takes a second round, so a busy group stops waiting, and sends the
// checksum with its next calls. A group without disks needs no entries for them: they go with the leader's messages.
import type { Sealed } from '@troupe/actors/hosting'
import type { Accept, Entry, LogMessage } from '../log/messages.ts'
import type { Replica } from '../log/replica.ts'
import { DEFAULTS, type ReplicaEffect } from '../log/replica-events.ts'
import { NOBODY } from '../log/state-machine.ts'
import { Budget } from './budget.ts'
import type { CheckedMachine } from './checked-machine.ts'
import type { Checksum } from './command.ts'
import { unstorableText } from './divergence-text.ts'
import type { GroupMachine } from './machine.ts'
import type { ReplicaSpec } from './replica-spec.ts'
import { Snapshots } from './snapshots.ts'
import { StateRepair } from './state-repair.ts'

/** Replies wait for checksums during 3 % of the time at most, after a burst of 200 ms. */
const [WAITING_MS_PER_MS, WAITING_MS_BURST] = [0.03, 200]
/** How long a checksum waits for calls to travel with. */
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
  /** Proposes a command at once, ahead of the calls that wait. `done` gets called when it is decided, or given up. */
  readonly propose: (command: Sealed, done?: () => void) => void
  readonly now: () => number
}

/** Hands the checksums among these entries to the machine. */
export function readChecksums(entries: readonly Entry<Sealed>[], machine: GroupMachine, checked: CheckedMachine): void {
  for (const entry of entries) {
    if (entry.kind !== 'command' || entry.session !== NOBODY) continue
    const command = machine.read(entry.command)
    if (command?.[0] === 'heard' && command[2] !== undefined) checked.expect(command[2])
  }
}

export class StateGuard {
  readonly #deps: Deps
  readonly #snapshots: Snapshots
  readonly repair: StateRepair
  readonly #waiting = new Budget(WAITING_MS_PER_MS, WAITING_MS_BURST)
  /** How many checksums the replies wait for. */
  #awaited = 0
  /** When a checksum is proposed that no call has taken along. */
  #recordAt = Infinity
  /** The latest checksum of a leader without a disk. */
  #latest: Checksum | undefined = undefined
  #unverifiedSince = Infinity

  constructor(deps: Deps) {
    const { spec, replica, machine, checked, log } = deps
    this.#deps = deps
    this.#snapshots = new Snapshots(replica, deps.now)
    checked.onUnstorable = reason => log('warn', unstorableText(spec.group, reason))
    this.repair = new StateRepair({ spec, replica, checked, snapshots: this.#snapshots, version: machine.version, log })
  }
  /** When to call `tick` next. */
  get deadline(): number {
    return Math.min(this.#recordAt, this.#snapshots.deadline, this.repair.deadline)
  }
  /** Whether replies and side effects wait for a checksum. */
  get isHolding(): boolean {
    return this.#awaited > 0
  }
  /** A follower's state may be wrong between a call and its checksum. If that does not come, an old value will do. */
  allowsStaleRead(now: number): boolean {
    const { checked } = this.#deps
    return checked.isVerified || (checked.divergence === undefined && this.#isOverdue(now))
  }
  #isOverdue(now: number): boolean {
    return now - this.#unverifiedSince > (this.#deps.spec.options.electionTimeout ?? DEFAULTS.electionTimeout)
  }

  /** Before the replica gets a message, so that it knows the checksums before it applies their slots. */
  inspect(message: LogMessage<Sealed>): void {
    const { machine, checked } = this.#deps
    if (message.kind === 'accept') {
      checked.isAuthor = false // another replica may lead from this step on
      checked.reports.clear()
      readChecksums(message.entries, machine, checked)
      const { checksum } = message as CheckedAccept
      if (checksum !== undefined) checked.expect(checksum)
    } else if (message.kind === 'learn' || message.kind === 'promise') {
      const entries = message.votes.map(({ value }) => value)
      readChecksums(entries, machine, checked)
    }
  }
  /** A message as it is to be sent. Earlier releases ignore the checksum. */
  annotate(message: LogMessage<Sealed>): LogMessage<Sealed> | CheckedAccept {
    const { spec, checked } = this.#deps
    if (spec.isDurable || message.kind !== 'accept') return message
    if (!checked.isAuthor) this.#latest = undefined
    else if (checked.hasUnrecordedTurns) this.#latest = checked.record()
    return this.#latest === undefined ? message : { ...message, checksum: this.#latest }
  }
  /** After the replica's steps. `isAlone`: it is the only voter. */
  afterStep(now: number, isAlone: boolean): void {
    const { replica, checked } = this.#deps
    checked.isAuthor = replica.isLeading && !replica.isCatchingUp && checked.divergence === undefined
    this.#snapshots.noteProgress(checked.lastTurn, now)
    if (checked.isVerified || checked.divergence !== undefined) this.#unverifiedSince = Infinity
    else if (this.#isOverdue(now)) checked.stopWaiting()
    else this.#unverifiedSince = Math.min(this.#unverifiedSince, now)
    if (!this.#needsEntry) this.#recordAt = Infinity
    else if (isAlone) this.#deps.propose(this.#record())
    else if (this.isHolding || checked.hasNewHandler || this.#waiting.allows(now)) this.#hold(now)
    else this.#recordAt = Math.min(this.#recordAt, now + CHECKSUM_DELAY_MS)
  }
  /** The checksum that goes in front of the next calls, if there is one. */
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
    return machine.seal(['heard', [], checked.record(isFinal)])
  }
  #hold(since: number): void {
    this.#awaited++
    this.#deps.propose(this.#record(), () => {
      const now = this.#deps.now()
      this.#waiting.spend(now - since, now)
      this.#awaited--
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
    this.#snapshots.charge(2 * checked.hashingMs) // for the final checksum, and that of the next call
    return spec.isDurable ? this.#snapshots.take() : []
  }
  /** Proposes a checksum of the state, unless the last one covers it. */
  #recordFinal(): boolean {
    const { checked, propose } = this.#deps
    if (!checked.isAuthor || !checked.hasUnrecordedState) return false
    propose(this.#record(true))
    return true
  }
  /** The replica ends or moves in order. */
  close(): Effects {
    const { spec, machine, checked, propose } = this.#deps
    this.#recordFinal()
    if (!spec.isDurable) {
      // the others may not have it yet, and the next leader may be this replica's next life, which does not know it
      if (checked.isAuthor && this.#latest !== undefined) propose(machine.seal(['heard', [], this.#latest]))
      return []
    }
    const effects = this.#snapshots.take()
    if (this.#needsEntry) propose(this.#record()) // it says why that snapshot has failed
    return checked.isAuthor ? [...effects, ...this.repair.handOver(effects.length > 0)] : effects
  }
}
