// A system's view of its cluster: the list of members, membership events, and health.
//
// Invariants:
// - Membership updates come from the hub, which users' code cannot block.
// - The program receives membership events in the order in which they happened.
// - An expelled node emits `expelled` and closes, because the other nodes have continued without it.
import type { ClusterThread } from '../../core/cluster/thread.ts'
import type { Drained } from '../../core/cluster/leave.ts'
import { DECLARED_DOWN } from '../../runtime/membership/declarations.ts'
import type { MemberState } from '../../runtime/membership/events.ts'
import { REFEREE_TIMES } from '../../runtime/membership/times.ts'
import { SystemClosed, TroupeError } from '../../core/errors.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import type { HubNotification, HubCommand, Unconfirmed } from '../../core/peers/node-settings.ts'
import type { ReplicaHealth } from '../../hosting/nodes/data-hosts.ts'
import type { NodeMaintenance } from '../../hosting/nodes/node-maintenance.ts'
import type { StoreHealth } from '../../store/health.ts'
import type { ClusterMember } from '../closing/shutdown.ts'

/** A node of the cluster, as this node sees it. */
export interface Member {
  /** The node's name. */
  readonly node: string
  /** `name~incarnation`. A node that restarts has a new id. */
  readonly id: string
  /** Whether the node is reachable, is leaving or is gone. */
  readonly state: MemberState
  /** The `zone` that the node has passed to `createSystem`; empty if it has none. */
  readonly zone: string
  /** True for the local node. */
  readonly self: boolean
}

/** The status of a node in its cluster. A process without `node` is a cluster of its own. */
export interface Health {
  /** Whether this node is a member. It becomes false for good when the node leaves, is expelled or closes. */
  readonly member: boolean
  /**
   * Whether this node can reach a majority of the voting nodes. Operations that need a majority wait while it cannot.
   */
  readonly majority: boolean
  /** Whether the program has called `drain`, `leave` or `close`, or `leaveOnSignal` has had its signal. */
  readonly leaving: boolean
  /** The worker threads that have been blocked for `blockedAfter`, and still are. Absent if there are none. Alert on it. */
  readonly blockedThreads?: readonly number[]
  /**
   * The replicated groups whose replica on this node has been without a majority for some seconds, 100 at most. Absent
   * if there are none. Alert on it, but do not fail a liveness probe: restarting this node brings no missing replica
   * back.
   */
  readonly groupsWithoutMajority?: readonly string[]
  /**
   * How safe the replicated groups of the whole cluster are, by this node's last count (docs/operate/machines.md).
   * Absent on a node that keeps no replicas.
   */
  readonly replicas?: ReplicaHealth
  /**
   * With `node: 'auto'`: since when, in ms since 1970, the store has not confirmed that this node is a member. Absent
   * unless that is 5 s ago. A new node that reaches the store but no member may then start a second cluster, whose
   * actors run beside those here. Alert on it.
   */
  readonly unconfirmedSince?: number
  /**
   * The used share of this process's ids for its own threads, for those of other nodes, or for actors, whichever is
   * greatest (docs/cluster/nodes.md). Absent below 0.5. Restart the process before this reaches 1.
   */
  readonly idsUsed?: number
  /**
   * The health of the store of persistent actors (docs/operate/stores.md). Absent until this node needs its store. While its
   * `state` is `'down'`, their writes wait.
   */
  readonly store?: StoreHealth
}

/** The cluster operations of a system. */
export interface Clustered extends NodeMaintenance {
  /**
   * Moves all actors of this node to other nodes, and takes no new ones from them. The system stays open, and its
   * unnamed goroutines keep running. `deadline` is in ms, 30,000 by default. Resolves with what has moved, and with what
   * could not and why. Rejects with InvalidCall if this process is no node, and with SystemClosed if the system closes
   * meanwhile.
   */
  drain(options?: { deadline?: number }): Promise<Drained>
  /**
   * Drains this node, leaves the cluster and closes the system. Actors that could not move end as in `close`. `deadline` is for all
   * of that, `stopping` hooks included. By default it is 30,000 ms, and longer while hooks keep ending. Rejects with
   * CloseIncomplete as `close` does.
   * Outside a cluster it only closes. A second call returns the result of the first.
   */
  leave(options?: { deadline?: number; drain?: boolean }): Promise<Drained>
  /** All nodes of the cluster, this one first. Empty if this process is no node. */
  nodes(): Member[]
  /** The status of this node in the cluster, for readiness and liveness probes. It returns at once, from memory. */
  health(): Health
}

/** The main thread's handle on the hub, the thread that runs this node's connections and cluster membership. */
export interface HubHandle {
  joined(timeoutMs: number, remainingMs: number): Promise<boolean>
  order(order: HubCommand): void
  close(): Promise<void>
}
/** Starts the hub (the node's networking thread), which reports membership updates and its own failure to `events`. */
export type StartHub = (events: { news(update: HubNotification): void; failed(error: Error): void }) => HubHandle

const UNCONFIRMED =
  'the store cannot confirm that this node is still a member. If a new node reaches the store but no member, it starts a second cluster, whose actors run beside those here'

export class Cluster implements ClusterMember {
  /** Called with the id of each member that the cluster has given up on. */
  onDown: ((node: string) => void) | undefined
  readonly #core: ClusterThread
  readonly #emit: (event: string, data: unknown) => void
  readonly #onExpelled: () => void
  /**
   * Runs the `whenExpelled` hooks, which send other nodes the data that only this node has, after the cluster has
   * declared it down and before the program learns of that. Returns undefined if no hook is to run.
   */
  readonly #lastHandoff: (others: readonly string[]) => Promise<void> | undefined
  readonly #members = new Map<string, MemberState>()
  #hub: HubHandle | undefined
  #onFlushed: () => void = () => {}
  #pendingMeasurement: PromiseWithResolvers<readonly Unconfirmed[]> | undefined
  /** True once this node has left or closed. Updates about other nodes and links are then ignored. */
  #isClosed = false
  /** True once the other nodes have declared this node down, or its hub (its networking thread) has failed. */
  #isExpelled = false
  #unconfirmedSince: number | undefined

  constructor(
    core: ClusterThread,
    emit: (event: string, data: unknown) => void,
    expelled: () => void,
    lastHandoff: (others: readonly string[]) => Promise<void> | undefined = () => undefined,
  ) {
    this.#core = core
    this.#emit = emit
    this.#onExpelled = expelled
    this.#lastHandoff = lastHandoff
  }

  get isExpelled(): boolean {
    return this.#isExpelled
  }

  /**
   * Starts the hub (the node's networking thread) and joins the cluster. Resolves with false if this node was declared
   * down before it became a member.
   */
  join(start: StartHub, timeoutMs: number, remainingMs: number): Promise<boolean> {
    this.#hub = start({
      news: update => this.#handleUpdate(update),
      failed: error => this.#handleExpulsion(undefined, `its hub failed: ${error.message}`, error),
    })
    return this.#hub.joined(timeoutMs, remainingMs)
  }
  close(): Promise<void> | undefined {
    this.#isClosed = true
    return this.#hub?.close()
  }

  announceLeaving(): void {
    this.#hub!.order({ kind: 'leave' })
  }
  async announceLeft(): Promise<void> {
    await new Promise<void>(done => {
      this.#onFlushed = done
      this.#hub!.order({ kind: 'say' })
    })
    this.#hub!.order({ kind: 'left' })
    this.#isClosed = true
  }

  /** Returns this node's health. `isClosing` is true if the system is closing, for any reason. */
  health(isClosing: boolean): Health {
    const { threadIds, platform, phase } = this.#core
    const state = this.#members.get(threadIds.self)
    const isMember = !phase.isClosed && !this.#isExpelled && (state === 'up' || state === 'leaving')
    return {
      member: isMember,
      majority: isMember && platform.leased!(),
      ...(this.#unconfirmedSince !== undefined && { unconfirmedSince: this.#unconfirmedSince }),
      leaving: !this.#isExpelled && (phase.isLeaving || isClosing),
    }
  }
  unconfirmed(): Promise<readonly Unconfirmed[]> {
    if (this.#pendingMeasurement === undefined) {
      this.#pendingMeasurement = Promise.withResolvers()
      this.#hub!.order({ kind: 'measure' })
    }
    return this.#pendingMeasurement.promise
  }
  nodes(): Member[] {
    const { nodes, threadIds } = this.#core
    const zones = new Map(nodes.all.map(({ id, zone }) => [id, zone]))
    zones.set(threadIds.self, threadIds.zone)
    const all = [...this.#members].map(([id, state]) => {
      return { node: nameOf(id), id, state, zone: zones.get(id) ?? '', self: id === threadIds.self }
    })
    return all.toSorted((a, b) => Number(b.self) - Number(a.self) || (a.id < b.id ? -1 : 1))
  }

  /**
   * Handles this node's expulsion: lets packages hand off data that only this node has, emits `expelled`, and closes
   * the system.
   */
  #handleExpulsion(by: string | undefined, why: string, error: Error, others: readonly string[] = []): void {
    this.#isExpelled = true
    const over = (): void => {
      this.#emit('expelled', { by, why, error })
      this.#onExpelled()
    }
    const lastHandoff = this.#lastHandoff(others)
    if (lastHandoff === undefined) over()
    else void lastHandoff.then(over, over)
  }
  #log(level: 'info' | 'warn', text: string): void {
    this.#emit('log', { actor: 'cluster', level, text, data: undefined })
  }
  #handleUpdate(update: HubNotification): void {
    if (this.#isClosed && update.kind !== 'said' && !(update.kind === 'changed' && update.self)) return
    switch (update.kind) {
      case 'changed': {
        const { id, from, to, why, self, info } = update
        if (!self) this.#core.nodes.introduce(info)
        if (to === 'left' || to === 'down') this.#members.delete(id)
        else this.#members.set(id, to as MemberState)
        // Emit no event for a node that was already gone when this node first learned of it.
        if (from === undefined && !this.#members.has(id)) return
        // A joiner may come back, and an operator may be wrong.
        if (to === 'down' && !self && from !== 'joining' && why !== DECLARED_DOWN) this.onDown?.(id)
        return this.#emit('nodeChanged', { node: nameOf(id), id, from, to, why })
      }
      case 'majority':
        return this.#emit('majority', { heard: update.heard, of: update.of })
      case 'minority':
        return this.#emit('minority', { heard: update.heard, of: update.of, why: update.why })
      case 'expelled':
        return this.#handleExpulsion(
          update.by,
          update.why,
          new SystemClosed(`this node was expelled: ${update.why}`),
          update.others,
        )
      case 'unconfirmedByStore':
        this.#unconfirmedSince = Date.now() - REFEREE_TIMES.unconfirmed
        return this.#log('warn', `${UNCONFIRMED}: ${update.why}`)
      case 'confirmedByStore':
        this.#unconfirmedSince = undefined
        return this.#log('info', 'the store has confirmed that this node is still a member')
      case 'clocksDiffer':
        return this.#emit('log', { actor: 'clock', level: 'warn', text: update.text, data: undefined })
      case 'linkFailed':
        return this.#emit('linkFailed', {
          node: nameOf(update.id),
          error: new TroupeError('link-failed', update.message),
        })
      case 'said':
        return this.#onFlushed()
      case 'unconfirmed':
        this.#pendingMeasurement?.resolve(update.links)
        this.#pendingMeasurement = undefined
        return
      case 'open':
      case 'failed':
      case 'refused':
      case 'waits':
      case 'warning':
      case 'turnedAway':
        return
    }
  }
}
