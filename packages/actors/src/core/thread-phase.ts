// How far a thread has come in the end of its system, and in its node's departure from the cluster.
//
//   serving ─▶ finishingSteps ─▶ runningHooks ─▶ stoppingAll ─▶ closed
//   member ─▶ draining ─▶ retired
//
// Invariants:
// - Neither state ever goes back. An event that its table does not list is a bug, and throws.
// - Other rooms read the named answers, not the states. The answers are fields, as each message reads some of them.

type Stage = 'serving' | 'finishingSteps' | 'runningHooks' | 'stoppingAll' | 'closed'
type Membership = 'member' | 'draining' | 'retired'
/** Only a simulated process outlives its `crash`. */
export type StageEvent = 'finishSteps' | 'runHooks' | 'stopAll' | 'close' | 'crash'
type MembershipEvent = 'drain' | 'retire'
type Table<State extends string, Event extends string> = Readonly<Record<State, Partial<Record<Event, State>>>>

/** A thread skips the stages for which it has no work. The close that ends a leave repeats the leave's events. */
const STAGES: Table<Stage, StageEvent> = {
  serving: { finishSteps: 'finishingSteps', runHooks: 'runningHooks', stopAll: 'stoppingAll', crash: 'closed' },
  finishingSteps: { finishSteps: 'finishingSteps', runHooks: 'runningHooks', stopAll: 'stoppingAll', crash: 'closed' },
  runningHooks: { finishSteps: 'runningHooks', runHooks: 'runningHooks', stopAll: 'stoppingAll', crash: 'closed' },
  stoppingAll: { close: 'closed', crash: 'closed' },
  closed: { close: 'closed', crash: 'closed' },
}
/** A drain has several rounds, and a program may call `drain` while its node leaves. */
const MEMBERSHIPS: Table<Membership, MembershipEvent> = {
  member: { drain: 'draining' },
  draining: { drain: 'draining', retire: 'retired' },
  retired: { drain: 'retired', retire: 'retired' },
}

export class ThreadPhase {
  #stage: Stage = 'serving'
  #membership: Membership = 'member'
  /** Neither a close nor a drain has begun. */
  isStaying = true
  /** Workflows may start steps here. */
  startsSteps = true
  /** The thread takes on work that no caller waits for, and that another node could do as well. */
  startsBackgroundWork = true
  /** Actors stop because the system ends, so nothing should replace or wake them. */
  isStopping = false
  /** The last stage has begun: no actor may start. */
  isStoppingAll = false
  /** No further reply can arrive. */
  isClosed = false
  /** The node accepts no actors from other nodes. */
  isLeaving = false
  /** The node starts no actors of its own either. */
  isRetired = false

  advance(event: StageEvent): void {
    this.#stage = next(STAGES, this.#stage, event)
    this.#answer()
  }
  depart(event: MembershipEvent): void {
    this.#membership = next(MEMBERSHIPS, this.#membership, event)
    this.#answer()
  }

  #answer(): void {
    this.isClosed = this.#stage === 'closed'
    this.isStoppingAll = this.#stage === 'stoppingAll' || this.isClosed
    this.isStopping = this.#stage === 'runningHooks' || this.isStoppingAll
    this.isRetired = this.#membership === 'retired'
    this.isLeaving = this.#membership !== 'member'
    this.startsSteps = this.#stage === 'serving'
    this.startsBackgroundWork = !this.isStopping && !this.isLeaving
    this.isStaying = this.startsSteps && !this.isLeaving
  }
}

function next<State extends string, Event extends string>(
  table: Table<State, Event>,
  from: State,
  event: Event,
): State {
  const to = table[from][event]
  if (to === undefined) throw new Error(`a thread in the phase '${from}' cannot ${event}`)
  return to
}
