// Exchanges the times of day with other nodes in heartbeats, and gives the cluster's time to this process's threads.
//
// Invariant: only a recent reading of a node that is in a cluster counts. So a node that joins outvotes nobody before
// it has taken over the cluster's time.
import { ClockVote, describeDispute, isSameTime, MAX_READING_AGE_MS, type NodeClock } from '../membership/clock-vote.ts'
import type { MemberStatus } from '../membership/events.ts'
import { hasEnded } from '../membership/members.ts'
import type { HeartbeatWire } from '../membership/messages.ts'
import type { Clock } from '../lanes/clock.ts'

/** A reading is dropped after this time. In a large cluster, most pairs of nodes exchange no regular heartbeats. */
const READING_RETENTION_MS = 5_000

export class PeerClocks {
  readonly #clock: Clock
  readonly #vote = new ClockVote()
  readonly #readings = new Map<string, NodeClock & { readonly receivedAt: number }>()
  /** The nodes whose clocks this one has warned of, until they agree with it or end. */
  #disputed = new Set<string>()
  readonly #warn: (text: string) => void

  constructor(clock: Clock, warn: (text: string) => void) {
    this.#warn = warn
    this.#clock = clock
  }

  /** Returns this node's times, for a heartbeat. */
  read(): Pick<HeartbeatWire, 'machineTime' | 'usedTime'> {
    return { machineTime: Math.max(0, Date.now()), usedTime: Math.max(0, this.#clock.wall()) }
  }

  receive(from: string, { cluster, heard, machineTime, usedTime }: HeartbeatWire): void {
    const now = this.#clock.awake()
    // The peer has read its clock after it got this node's heartbeat of the time `heard`.
    const isFresh = heard >= 0 && now - heard <= MAX_READING_AGE_MS
    if (isFresh && cluster !== '' && machineTime !== undefined && usedTime !== undefined)
      this.#readings.set(from, { machine: machineTime - now, used: usedTime - now, receivedAt: now })
  }

  vote(members: readonly MemberStatus[]): void {
    const clock = this.#clock
    const now = clock.awake()
    const readings = this.#readings
    for (const [id, { receivedAt }] of readings) if (now - receivedAt > READING_RETENTION_MS) readings.delete(id)
    const machine = Date.now() - now
    const peers = members.filter(({ id, state }) => readings.has(id) && !hasEnded(state))
    this.#vote.update(
      machine,
      peers.map(({ id }) => readings.get(id)!),
      clock.offsetOf('database'),
    )
    clock.setOffset('cluster', this.#vote.time)

    const skewOf = ({ id }: MemberStatus): number => readings.get(id)!.used - machine
    const isUndecided = !this.#vote.hasMajority && (this.#vote.time ?? machine) === machine
    const disputed = isUndecided ? peers.filter(peer => !isSameTime(skewOf(peer), 0)) : []
    for (const peer of disputed)
      if (!this.#disputed.has(peer.id)) this.#warn(describeDispute(`node ${peer.name}`, skewOf(peer)))
    this.#disputed = new Set(disputed.map(({ id }) => id))
    clock.setOffset('peerSkew', disputed[0] && -Math.round(skewOf(disputed[0])))
  }
}
