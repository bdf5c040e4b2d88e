// The clients that a replica notifies of each new leader, so that they need no timeout to find it.
//
// Invariant: a leader is announced only with its ballot, by which clients tell the newer of two announcements.
import type { AnyRef, Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import type { Replica } from '../../log/replica.ts'
import type { ReplicaClient, ReplicaEndpoint } from '../replica-messages.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import type { ReplicaPort } from './replica-port.ts'

/** The most clients (one per thread) that are notified of a new leader. Others ask when their leader is silent. */
const MAX_LEADER_WATCHERS = 1_000

interface Deps {
  readonly spec: ReplicaSpec
  readonly port: ReplicaPort
  readonly replica: Replica<Sealed, Sealed>
}

export class LeaderWatchers {
  readonly #deps: Deps
  /** Clients to notify of each new leader. `#newWatchers` are notified of the current one at the end of this turn. */
  readonly #watchers = new Map<string, Ref<ReplicaClient>>()
  #newWatchers: Ref<ReplicaClient>[] = []
  /** The leader that was last announced to the watchers. */
  #announcedLeader: string | undefined = undefined

  constructor(deps: Deps) {
    this.#deps = deps
  }

  add(client: Ref<ReplicaClient>): void {
    this.#watchers.delete(client.id) // keeps the map in order of the last request, so the stalest is evicted
    this.#watchers.set(client.id, client)
    this.#newWatchers.push(client)
    if (this.#watchers.size > MAX_LEADER_WATCHERS) this.#watchers.delete(this.#watchers.keys().next().value!)
  }
  /** Drops the clients of ended nodes, whose refs would keep this process from forgetting those. */
  dropGone(): void {
    for (const [id, client] of this.#watchers) if (this.#deps.port.isGone?.(client) === true) this.#watchers.delete(id)
  }
  /** Announces the leader to new watchers, or to all watchers if the leader has changed. */
  announce(self: AnyRef): void {
    const { leader } = this.#deps.replica
    const isNew = leader !== this.#announcedLeader
    if (!isNew && this.#newWatchers.length === 0) return
    const clients = isNew ? this.#watchers.values() : this.#newWatchers
    this.#newWatchers = []
    if (leader === undefined) return void (this.#announcedLeader = undefined)
    const { promised } = this.#deps.replica.status
    const ref = leader === this.#deps.spec.member ? self : this.#deps.port.peer(leader)
    // this replica lacks the leader's ref or ballot; other replicas announce the leader, or this one does later
    if (ref === undefined || promised?.node !== leader) return
    this.#announcedLeader = leader
    for (const client of clients)
      client.tell.answers(this.#deps.port.incarnation, ref as Ref<ReplicaEndpoint>, [], false, promised)
  }
}
