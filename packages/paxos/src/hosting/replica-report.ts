// What a replica reports about itself: its part in the group, and whether it is idle enough to be stopped.
import type { ReplicaContext } from './replica-actor.ts'
import { WAKE_AHEAD_MS, wakeNoteOf } from './storage/wake-notes.ts'

/** A key whose timer is due sooner than this stays awake, as it would have to start again at once. */
const MIN_SLEEP_MS = 3 * WAKE_AHEAD_MS

/** The status that one replica reports about itself, in the result of `replicas(ref).inspect()`. */
export interface ReplicaReport {
  /** The name of the replica. */
  readonly member: string
  /** The name of the node on which the replica runs now. */
  readonly node: string
  /** `'leader'`, `'candidate'`, `'follower'` or `'learner'`. */
  readonly role: string
  /** The replica that leads, as far as this one knows. */
  readonly leader: string | undefined
  /** The latest ballot that the replica has promised. */
  readonly ballot: string
  /** The last slot that the replica knows to be decided. */
  readonly decided: number
  /** The replicas that vote, as far as this one knows. */
  readonly voters: readonly string[]
  /** After a recovery from one disk: how many voters the group is to have again. Absent once it has them. */
  readonly growsTo?: number
  /** How many client sessions are open. */
  readonly sessions: number
  /** How often the voters have changed. */
  readonly epoch: number
  /** How many writes the replica has sent to its disk. One write can hold many commands. */
  readonly writes: number
  /** For a leader: how many entries each voter is behind. */
  readonly lag: Readonly<Record<string, number>>
  /** Set if the replica belongs to a sharded entity that has had no call since it started, and has nothing to do. */
  readonly isIdle?: true
  /** Set if the replica belongs to a key that has been called since the replica started. */
  readonly isCalled?: true
  /** For a key that could sleep now: the ms since its last call, or until its next timer if that is less. */
  readonly idleFor?: number
  /** Set while the replica may not vote, because its disk may lack data, as after a restored backup. */
  readonly lacksData?: true
}

export function reportOf(state: ReplicaContext['state'], node: string, now: number): ReplicaReport {
  const { spec, driver, isCalled, pausedUntil } = state
  const idleFor = idleTimeOf(state, now)
  const { status } = driver!.replica
  const { role, leader, promised, epoch, voters, growsTo, decided, sessions, acked } = status
  const isUnused = isCalled !== true && spec.isDurable && decided === status.last && pausedUntil === undefined
  const isIdle = isUnused && wakeNoteOf(spec, driver!.machine, status, 0)?.at === Infinity
  const lag = Object.fromEntries([...acked].map(([member, upTo]) => [member, decided - Math.min(decided, upTo)]))
  const ballot =
    promised === undefined || promised.round === 0
      ? 'none'
      : `${promised.epoch ?? 0}.${promised.round} of ${promised.node}`
  const { member } = spec
  const { writes } = driver!
  return {
    member,
    node,
    role,
    leader,
    ballot,
    decided,
    epoch,
    voters,
    ...(growsTo !== undefined && { growsTo }),
    sessions,
    writes,
    lag,
    ...(isIdle && { isIdle }),
    ...(isCalled && spec.options.isKeyed && { isCalled }),
    ...(idleFor !== undefined && { idleFor }),
    ...(!status.isWhole && { lacksData: true }),
  }
}

/** Returns `ReplicaReport.idleFor`, or undefined if the replica must stay awake. */
function idleTimeOf({ spec, driver, usedAt, pausedUntil }: ReplicaContext['state'], now: number): number | undefined {
  const { replica: log, machine, logTime } = driver!
  // a backup relies on the keys that start while it runs to stay awake
  if (usedAt === undefined || !spec.isDurable || pausedUntil !== undefined) return undefined
  // without a snapshot of the whole log there is no wake note
  if (log.hasUndecided || log.lastSnapshot?.slot !== log.decided || !log.isWhole) return undefined
  // the length of a sleep is measured by the time of day, on which a lease must not depend
  if (machine.actor.grantsLeases && machine.due < Infinity) return undefined
  // a replica that starts elects nobody for the length of a read lease, which would delay calls and timers
  if (typeof spec.options.reads === 'object' && spec.options.reads.lease > WAKE_AHEAD_MS) return undefined
  const untilWork = wakeNoteOf(spec, machine, log.status, -logTime)!.at
  return untilWork < MIN_SLEEP_MS ? undefined : Math.min(now - usedAt, untilWork)
}
