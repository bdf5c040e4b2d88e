// The client requests at a candidate or leader: entries that wait to be proposed or decided, and their replies.
//
// Invariants:
// - Each request is answered once.
// - No request waits after the replica steps down. One that was never proposed gets `not-leader`. One that was proposed
//   gets `unknown`, and its client retries with the same number.
// - `Leadership` limits how many requests wait.
import type { Entry } from './messages.ts'
import { hasSameVoters, type Members, successors } from '../membership.ts'
import { PaxosError } from '../paxos-error.ts'
import type { Call, Outcome, ReplicaEvent, RequestId } from './replica-events.ts'
import type { Applied } from './state-machine.ts'

interface Waiting<Command> {
  readonly id: RequestId
  /** The entry gets its time when it is proposed, as a candidate does not know the log time yet. */
  readonly entry: Entry<Command> & { time: number }
}
/**
 * The leader's state, used to validate a change of members. A new voter must be within `lag` slots of `decided`, and
 * have sent a heartbeat since the time `since`.
 */
interface LeaderView {
  readonly decided: number
  readonly lag: number
  readonly since: number
  /** True if a change of members is in progress, perhaps adopted from an earlier leader. */
  readonly isClosed: boolean
}
type Reconfigure = Extract<ReplicaEvent<never>, { readonly on: 'reconfigure' }>

export class Requests<Command, Reply> {
  readonly #reply: (id: RequestId, outcome: Outcome<Reply>) => void
  #queue: Waiting<Command>[] = []
  /** The ids of proposed requests, by slot. */
  readonly #waiting = new Map<number, RequestId>()
  /** The last decided slot that each other replica reported, and when. Shows whether a new voter has caught up. */
  readonly #seen = new Map<string, { readonly decided: number; readonly at: number }>()
  #isChanging = false

  constructor(reply: (id: RequestId, outcome: Outcome<Reply>) => void) {
    this.#reply = reply
  }

  /** How many requests wait for their answers. */
  get size(): number {
    return this.#queue.length + this.#waiting.size
  }
  /** True if a request has yet to be proposed. */
  get hasQueued(): boolean {
    return this.#queue.length > 0
  }
  command({ id, session, number, answered, command }: Call<Command>): void {
    const call = { time: 0, session, number, answered }
    const entry =
      command === undefined ? { kind: 'skip' as const, ...call } : { kind: 'command' as const, ...call, command }
    this.#queue.push({ id, entry })
  }
  open(id: RequestId): void {
    this.#queue.push({ id, entry: { kind: 'open', time: 0 } })
  }
  /** Queues a change of members. Answers at once if it would change nothing, or is not possible now. */
  reconfigure({ id, voters, sizes }: Reconfigure, members: Members, known: LeaderView): void {
    if (this.#isChanging || known.isClosed) return this.#reply(id, { kind: 'busy' })
    try {
      if (hasSameVoters(members, voters, sizes)) return this.#reply(id, { kind: 'changed', members })
      const next = successors(members, voters, sizes)
      const isBehind = (voter: string): boolean => {
        const { at, decided } = this.#seen.get(voter) ?? { at: -Infinity, decided: 0 }
        return !members.quorums.members.includes(voter) && (at < known.since || decided + known.lag < known.decided)
      }
      const replica = voters.find(isBehind)
      if (replica !== undefined) return this.#reply(id, { kind: 'lagging', replica })
      this.#isChanging = true
      this.#queue.push({ id, entry: { kind: 'members', time: 0, members: next } })
    } catch (error) {
      if (!(error instanceof PaxosError)) throw error
      this.#reply(id, { kind: 'refused', error })
    }
  }
  /** Records the decided slot that a replica has reported. */
  seen(from: string, decided: number, at: number): void {
    this.#seen.set(from, { decided, at })
  }

  /** Removes and returns the entries to propose in the slots from `from` on. Stops after a change of members. */
  take(from: number, time: number): Entry<Command>[] {
    const change = this.#isChanging ? this.#queue.findIndex(({ entry }) => entry.kind === 'members') : -1
    const taken = this.#queue.splice(0, change === -1 ? this.#queue.length : change + 1)
    for (const [at, { id, entry }] of taken.entries()) {
      entry.time = time
      this.#waiting.set(from + at, id)
    }
    return taken.map(({ entry }) => entry)
  }
  applied(slot: number, outcome: Applied<Reply>): void {
    const id = this.#waiting.get(slot)
    if (id === undefined) return
    if (outcome.kind === 'changed') this.#isChanging = false
    this.#waiting.delete(slot)
    this.#reply(id, outcome)
  }
  /** Answers all waiting requests when the replica steps down. */
  refuseAll(): void {
    for (const id of this.#waiting.values()) this.#reply(id, { kind: 'unknown' })
    for (const { id } of this.#queue.splice(0)) this.#reply(id, { kind: 'not-leader', leader: undefined })
    this.#waiting.clear()
    this.#isChanging = false
  }
}
