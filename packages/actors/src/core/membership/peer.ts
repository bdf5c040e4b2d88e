// One other node, as this one is in touch with it: its connection, when it was heard, and the leases both ways.
//
// A lease is a promise: while it lasts, the node that granted it decides nothing without the one that holds it. On the
// holder's clock it runs from when the heartbeat that asked for it was sent; on the granter's from when that was
// received, and for a margin longer. So it ends for the holder first, if the two clocks agree within the margin. Where a
// few vote for all, most members hear each other seldom: a distant one is heard through voters.
//
// Invariants: `lease` and `granted` are in real time, also while this process did not run; only silence is excused. A
// peer that hears nothing of what this node sends (`reached`) counts as silent, though it is heard: nothing can be
// decided with it. A node that had stopped first reads what has come meanwhile, before it counts anybody as silent.
import { FailureDetector } from './failure-detector.ts'
import type { MembershipTimes } from './times.ts'
import type { Beat } from './messages.ts'
import { compareIds, type NodeId } from './roster.ts'

const NO_AGES: ReadonlyMap<NodeId, number> = new Map()

export class Peer {
  readonly id: NodeId
  readonly #times: MembershipTimes
  readonly detector: FailureDetector
  connected = false
  /** There was a connection with this incarnation: if its address refuses the next one, it has ended. */
  met = false
  dialing = false
  /** When to connect again. */
  retryAt: number
  #backoff = 0
  /** Its newest heartbeat's time, by its clock; and when that came. */
  at = -1
  #came = 0
  /** Whether that one gets a lease. */
  #grants = false
  /** When this node sent the newest heartbeat that it has heard. */
  reached: number
  /** Since when it has been heard without a gap. */
  #since: number
  /** Until when this node has its lease; until when it has this node's. */
  lease = 0
  granted = 0
  /** Until when it has a quorum. */
  quorum = 0
  /** Its changes that this node has taken in, and this node's that it has. */
  seen = 0
  told = 0
  number = 0
  cluster: NodeId = ''
  founds = false
  /** It counts toward the expected size of a cluster that this node founds. */
  supports = false
  /** It was told to join at this node's address. */
  lists = false
  /** It has heard this node. */
  knows = false
  ages: ReadonlyMap<NodeId, number> = NO_AGES
  /** Of a release in which a few may vote for all. */
  canBeLed = false
  /** It knows a roster, and has no quorum. */
  isStalled = false
  /** It was told that its name is taken. */
  wasRefused = false
  /** These two do not beat to each other all the time. */
  isDistant = false
  /**
   * When this node was in touch with it, when a voter that tells this node so itself was, and when anybody was, as far
   * as this node knows.
   */
  touched: number
  reported: number
  #known: number
  /** When it was sent the first heartbeat since the last one that it is known to have heard. */
  #unheard: number | undefined
  /** Since when something waits for it that it has not confirmed. */
  #needed: number | undefined

  /** The later one dials, so that there is one connection in the end; the earlier one does if nothing comes of that. */
  constructor(id: NodeId, self: NodeId, times: MembershipTimes, now: number) {
    this.id = id
    this.#times = times
    this.detector = new FailureDetector(times, now)
    this.reached = now
    this.#since = now
    this.touched = this.reported = this.#known = now
    this.retryAt = compareIds(self, id) > 0 ? now : now + times.retry[1]
  }

  connect(now: number): void {
    if (!this.met) this.#beginAnew(now)
    this.connected = true
    this.met = true
    this.dialing = false
    this.#backoff = 0
  }
  #beginAnew(now: number): void {
    this.detector.heard(now)
    this.reached = Math.max(this.reached, now)
  }
  close(now: number): void {
    if (this.connected) this.detector.cut()
    this.connected = false
    if (!this.dialing) this.retryAt = now
  }
  dial(): void {
    this.dialing = true
  }
  failed(now: number): void {
    const [first, longest] = this.#times.retry
    this.dialing = false
    this.#backoff = Math.min(longest, this.#backoff === 0 ? first : 2 * this.#backoff)
    this.retryAt = now + this.#backoff
  }

  /** A heartbeat. False: it is an older one. */
  hear(beat: Beat, now: number): boolean {
    if (beat.at <= this.at) return false
    this.at = beat.at
    this.#came = now
    this.#grants = false
    if (this.detector.silence(now) >= this.detector.limit) this.#since = now
    this.detector.heard(now)
    this.reached = Math.max(this.reached, Math.min(beat.heard, now))
    if (beat.heard >= (this.#unheard ?? 0)) this.#unheard = undefined
    this.touched = Math.max(this.touched, now - Math.max(0, this.#unreached(now)))
    this.#known = Math.max(this.#known, this.touched)
    this.told = beat.seen
    this.number = beat.number
    this.cluster = beat.cluster
    this.founds = beat.founds
    this.supports = beat.supports ?? true // an earlier release does not choose
    this.lists = beat.lists
    this.knows ||= beat.heard >= 0
    this.ages = beat.ages.length === 0 ? NO_AGES : new Map(beat.ages)
    this.canBeLed = beat.canBeLed
    this.isStalled = beat.isStalled === true
    return true
  }
  /** A voter was in touch with it at that time, or has heard of one that was. */
  hearOf(at: number, itself: boolean): void {
    if (itself) this.reported = Math.max(this.reported, at)
    this.#learn(Math.max(this.#known, at))
  }
  /** What a voter knows of it, for one that does not vote: it may be worse news than what was known. */
  correct(at: number): void {
    this.#learn(Math.max(this.touched, at))
  }
  #learn(known: number): void {
    this.#known = known
    if (this.connected && known > this.detector.last) this.detector.heard(known)
  }
  /** Whether the two beat to each other all the time, from now on. True if they did not before: it is to begin. */
  keep(isDistant: boolean, now: number): boolean {
    const begins = this.isDistant && !isDistant
    if (begins) this.reached = this.#since = now
    if (isDistant && !this.isDistant) this.#unheard = undefined
    this.isDistant = isDistant
    return begins
  }
  /** Whether something waits for it: then it is to say itself that it is there. */
  need(isNeeded: boolean, now: number): void {
    this.#needed = isNeeded ? (this.#needed ?? now) : undefined
  }
  get isNeeded(): boolean {
    return this.#needed !== undefined
  }
  /** What a heartbeat of this node's own cluster promises. */
  trust({ echo, heard, quorum }: Beat, now: number): void {
    if (echo >= 0) this.lease = Math.max(this.lease, Math.min(echo, now) + this.#times.lease)
    this.quorum = quorum > 0 && heard >= 0 ? Math.min(heard, now) + quorum : 0
  }
  /** It gets a lease for its newest heartbeat, if it hears this node at all. Once given it is not taken back. */
  grant(now: number): void {
    const unheard = this.isDistant ? now - (this.#unheard ?? now) : now - this.reached
    if (this.#grants || unheard >= this.#times.lease) return
    this.#grants = true
    this.granted = this.#came + this.#times.lease + this.#times.margin
  }
  /** The time of the heartbeat for which it has a lease. */
  get echo(): number {
    return this.#grants ? this.at : -1
  }

  excuse(ms: number): void {
    this.detector.excuse(ms)
    this.reached += ms
    this.#since += ms
    if (this.#unheard !== undefined) this.#unheard += ms
    this.touched += ms
    this.reported += ms
    this.#known += ms
    if (this.#needed !== undefined) this.#needed += ms
  }
  /** For how long it has not been heard, or has not heard this node, ms; a distant one: not by anybody. */
  silence(now: number): number {
    if (this.isDistant) return Math.max(0, now - this.#known)
    return Math.max(this.detector.silence(now), this.#unreached(now))
  }
  /** The same as far as it concerns this node alone: a distant one may not answer though others hear it. */
  absence(now: number): number {
    const unanswered = this.isDistant && this.#needed !== undefined ? now - Math.max(this.#came, this.#needed) : 0
    return Math.max(this.silence(now), unanswered)
  }
  /**
   * Finds out whether it is suspicious: true if that has changed. What voters know of a distant one takes its time until
   * it is here.
   */
  judge(now: number): boolean {
    return this.detector.judge(now, this.absence(now) - (this.isDistant ? 2 * this.#times.every : 0)) !== undefined
  }
  /** For how long it has not heard this node, ms; a distant one, since there was something to hear. */
  #unreached(now: number): number {
    const since = this.isDistant ? (this.#unheard ?? now) : Math.max(this.reached, this.#since)
    return now - since - 2 * this.#times.every
  }
  /** A heartbeat goes to it. */
  tell(at: number): void {
    this.#unheard ??= at
  }
  /** For how long a voter has not been heard by it, as far as this node knows, ms. */
  age(id: NodeId, now: number): number {
    return (this.ages.get(id) ?? 0) + this.detector.silence(now)
  }
}
