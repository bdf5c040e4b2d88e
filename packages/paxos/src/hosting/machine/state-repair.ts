// Repairs a replica whose state has diverged (checked-machine.ts). The replica requests a snapshot from the leader, or
// from all replicas if the leader cannot help. If no replica has one, the group refuses calls.
//
// Invariants:
// - A diverged replica still votes and may lead, because its log is correct.
// - Only a verified state is sent to other replicas, and never to older code.
// - Repair messages are `fetch` and `install` with extra properties.
import type { Sealed } from '@troupe/actors/hosting'
import type { Fetch, Install, LogMessage } from '../../log/messages.ts'
import type { Replica } from '../../log/replica.ts'
import { DEFAULTS, type ReplicaEffect } from '../../log/replica-events.ts'
import type { CheckedMachine, Divergence } from './checked-machine.ts'
import { acceptedText, refusalText, repairText } from './divergence-text.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import type { Snapshots } from './snapshots.ts'

/**
 * The messages by which a replica whose state has diverged gets a correct snapshot. `version` is that of the sender's
 * behavior.
 */
type RepairMessage =
  /** The sender has diverged, and needs a snapshot that covers `slot`. */
  | (Fetch & { readonly repair: 'request'; readonly slot: number; readonly version: number })
  | (Install & { readonly repair: 'state'; readonly version: number })
  /**
   * Lets the replica keep the state from replaying its log, although it fails the checksums. Sent by a spawn with the
   * option `acceptReplay`.
   */
  | (Fetch & { readonly repair: 'accept' })
type Effects = ReplicaEffect<Sealed, Sealed>[]

export const ACCEPT_REPLAY: RepairMessage = { kind: 'fetch', decided: Number.MAX_SAFE_INTEGER, repair: 'accept' }
export const isRepairMessage = (message: LogMessage<Sealed>): message is RepairMessage => 'repair' in message

/** The time between a diverged replica's requests for a correct snapshot, in election timeouts. */
const REQUEST_INTERVAL = 0.25
/**
 * How long a replica counts as diverged, and so as no source of a snapshot, after its last repair request; in election
 * timeouts.
 */
const REQUEST_LIFETIME = 1
/**
 * How long a diverged replica waits for a leader with a correct state before it refuses calls, in election timeouts.
 */
const REPAIR_TIMEOUT = 5

interface Deps {
  readonly spec: ReplicaSpec
  readonly replica: Replica<Sealed, Sealed>
  readonly checked: CheckedMachine
  readonly snapshots: Snapshots
  readonly version: number
  readonly log: (level: 'info' | 'warn' | 'error', text: string) => void
}

export class StateRepair {
  readonly #deps: Deps
  readonly #electionTimeoutMs: number
  /** The diverged replicas that have asked this one for a snapshot, with the time of their last request. */
  readonly #requests = new Map<string, number>()
  /** Since when this diverged replica has known no leader that could send it a correct snapshot. */
  #withoutSourceSince: number | undefined = undefined
  #requestAt = -Infinity
  #acceptsReplay = false
  /** The texts already logged. A replica with other code diverges repeatedly, and each text is logged once. */
  readonly #logged = new Set<string>()

  constructor(deps: Deps) {
    this.#deps = deps
    this.#electionTimeoutMs = deps.spec.options.electionTimeout ?? DEFAULTS.electionTimeout
  }
  /** When to call `tick` next. */
  get deadline(): number {
    return this.#deps.checked.divergence === undefined ? Infinity : this.#requestAt
  }

  tick(now: number): Effects {
    const { checked, replica, spec, version } = this.#deps
    const { divergence } = checked
    // a replica whose code cannot load the state leaves the leadership to others; if no repair is possible, it may lead
    // in order to refuse calls
    replica.abstains = divergence?.kind === 'unreadable' && !this.#isIrreparable(now)
    if (divergence === undefined || now < this.#requestAt) return []
    this.#requestAt = now + REQUEST_INTERVAL * this.#electionTimeoutMs
    const leader = this.#helpfulLeader(now)
    this.#withoutSourceSince = leader === undefined ? (this.#withoutSourceSince ?? now) : undefined
    const others = leader === undefined ? this.#others() : [leader]
    if (others.length > 0) {
      const isUpdate = divergence.version !== undefined && divergence.version !== version
      this.#log(isUpdate ? 'info' : 'error', repairText(spec.group, spec.member, divergence, version))
    }
    if (this.#isIrreparable(now) && replica.isLeading && !replica.isCatchingUp) {
      if (this.#acceptsReplay && divergence.kind !== 'unreadable') return this.#accept(divergence)
      this.#log('error', refusalText(spec.group, divergence, version, checked.unstorable))
    }
    const { slot } = divergence
    return others.map(to => send(to, { kind: 'fetch', decided: replica.decided, repair: 'request', slot, version }))
  }
  receive(from: string, message: RepairMessage, now: number): Effects {
    const { checked, replica, snapshots, version } = this.#deps
    switch (message.repair) {
      case 'request': {
        this.#requests.set(from, now)
        const canHelp = checked.isVerified && replica.decided >= message.slot && version <= message.version
        return canHelp && snapshots.isAffordable(now) ? [...snapshots.take(), ...this.#sendSnapshot([from], false)] : []
      }
      case 'state': {
        const isOfUse = !checked.isVerified && message.snapshot.slot >= (checked.divergence?.slot ?? 0)
        if (!isOfUse || message.version > version) return []
        this.#withoutSourceSince = undefined
        return replica.replaceState(message.snapshot, now)
      }
      case 'accept':
        this.#acceptsReplay = true
        this.#requestAt = -Infinity
        return []
    }
  }
  /**
   * Sends a stopping leader's last snapshot to the other replicas, which may run newer code that cannot reproduce its
   * last calls. Unless the snapshot `isNew`, it goes only to replicas that requested one.
   */
  handOver(isNew: boolean): Effects {
    const others = this.#others().filter(member => isNew || this.#requests.has(member))
    return this.#sendSnapshot(others, true)
  }
  /** Returns the reason why calls are refused. Undefined while the state is correct, or may soon be repaired. */
  refusal(now: number): string | undefined {
    const { checked, spec, version } = this.#deps
    const { divergence } = checked
    if (divergence === undefined || !this.#isIrreparable(now)) return undefined
    if (this.#acceptsReplay && divergence.kind !== 'unreadable') return undefined
    return refusalText(spec.group, divergence, version, checked.unstorable)
  }

  #sendSnapshot(members: readonly string[], ahead: boolean): Effects {
    const { replica, version } = this.#deps
    const snapshot = replica.lastSnapshot
    if (snapshot?.slot !== replica.decided) return []
    return members.map(to => send(to, { kind: 'install', snapshot, repair: 'state', version }, ahead))
  }
  #accept(divergence: Exclude<Divergence, { kind: 'unreadable' }>): Effects {
    const { checked, snapshots, spec } = this.#deps
    this.#log('warn', acceptedText(spec.group, divergence))
    checked.acceptReplay()
    this.#withoutSourceSince = undefined
    return snapshots.take()
  }
  #isIrreparable(now: number): boolean {
    if (this.#others().every(member => this.#hasDiverged(member, now))) return true
    return now - (this.#withoutSourceSince ?? now) >= REPAIR_TIMEOUT * this.#electionTimeoutMs
  }
  #helpfulLeader(now: number): string | undefined {
    const { leader } = this.#deps.replica
    return leader === undefined || leader === this.#deps.spec.member || this.#hasDiverged(leader, now)
      ? undefined
      : leader
  }
  #hasDiverged(member: string, now: number): boolean {
    return now - (this.#requests.get(member) ?? -Infinity) <= REQUEST_LIFETIME * this.#electionTimeoutMs
  }
  #others(): string[] {
    return this.#deps.replica.status.voters.filter(member => member !== this.#deps.spec.member)
  }
  #log(level: 'info' | 'warn' | 'error', text: string): void {
    if (this.#logged.has(text)) return
    this.#logged.add(text)
    this.#deps.log(level, text)
  }
}

function send(to: string, message: RepairMessage, ahead = true): ReplicaEffect<Sealed, Sealed> {
  return { do: 'send', to, message, ahead }
}
