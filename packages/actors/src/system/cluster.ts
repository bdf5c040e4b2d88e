// A system's part in its cluster: who is there, and what its program is told of that.
//
// Invariants: what others say about themselves comes by the hub, which no code of users can block; the program hears of
// it in the order in which it happened. A node that was expelled says so, and closes: whatever it would still do, the
// others have gone on without it.
import type { Core } from '../core/thread/core.ts'
import { drainNode, type Drained, leaveNode } from '../core/cluster/leave.ts'
import type { MemberState } from '../core/membership/events.ts'
import { SystemClosed, TroupeError } from '../core/errors.ts'
import { nameOf } from '../core/peers/places.ts'
import type { HubNews, HubOrder, Unconfirmed } from '../core/peers/node-settings.ts'

/** A node of the cluster, as this node sees it. */
export interface Member {
  /** Its name. */
  readonly node: string
  /** `name~incarnation`. A node that restarts has a new id. */
  readonly id: string
  /** Whether it can be reached, is leaving or is gone. */
  readonly state: MemberState
  /** Its `zone`, as its `createSystem` says; empty if it has none. */
  readonly zone: string
  /** Whether it is this node. */
  readonly self: boolean
}

/** How a node stands in its cluster. A process without `node` is a cluster of its own. */
export interface Health {
  /** Whether this node is a member. It becomes false for good when the node leaves, is expelled or closes. */
  readonly member: boolean
  /** Whether this node is in touch with a majority of the nodes that vote. Without it, whatever needs one waits. */
  readonly majority: boolean
  /** Whether the program has called `drain`, `leave` or `close`. */
  readonly leaving: boolean
  /**
   * The replicated groups whose replica on this node has been without a majority for some seconds, 100 at most. Absent if
   * there are none. Raise an alarm for it, and fail no probe: a restart brings no replica back.
   */
  readonly groupsWithoutMajority?: readonly string[]
}

/** What a system offers as a node. */
export interface Clustered {
  /**
   * Moves all actors of this node to other nodes, and takes no new ones from them. `deadline` is in ms, 30,000 by
   * default. Resolves with what has moved, and with what could not and why. Rejects with InvalidCall if this process is
   * no node, and with SystemClosed if the system closes meanwhile.
   */
  drain(options?: { deadline?: number }): Promise<Drained>
  /**
   * Drains this node, leaves the cluster and closes the system. Actors that could not move end. `deadline` as for
   * `drain`. A second call returns the result of the first.
   */
  leave(options?: { deadline?: number }): Promise<Drained>
  /** All nodes of the cluster, this one first. Empty if this process is no node. */
  nodes(): Member[]
  /** How this node stands in the cluster, for readiness and liveness probes. It answers at once, from memory. */
  health(): Health
}

/** Of a system: a function that gives what its links to other nodes hold. For @troupe/actors/metrics. */
export const links: unique symbol = Symbol('links')
export interface Linked {
  readonly [links]: () => Promise<readonly Unconfirmed[]>
}

/** That of a process that is no node. */
export function healthAlone({ over }: Core, isClosing: boolean): Health {
  return { member: !over, majority: !over, leaving: isClosing }
}

/** The thread of the hub, as its owner has it. */
export interface HubHandle {
  joined(within: number, left: number): Promise<boolean>
  order(order: HubOrder): void
  close(): Promise<void>
}
/** Starts one, which tells what happens. */
export type StartHub = (events: { news(news: HubNews): void; failed(error: Error): void }) => HubHandle

export class Cluster {
  readonly #core: Core
  readonly #emit: (event: string, data: unknown) => void
  readonly #expelled: () => void
  /** What is done before anybody hears that this node is out; undefined where that is nothing. */
  readonly #farewell: (others: readonly string[]) => Promise<void> | undefined
  readonly #members = new Map<string, MemberState>()
  #hub: HubHandle | undefined
  #said: () => void = () => {}
  #measured: PromiseWithResolvers<readonly Unconfirmed[]> | undefined
  /** What becomes of the others, and of links, is of no concern any more. */
  #over = false
  #leaving = false
  /** The others go on without it. */
  #isOut = false

  constructor(
    core: Core,
    emit: (event: string, data: unknown) => void,
    expelled: () => void,
    farewell: (others: readonly string[]) => Promise<void> | undefined = () => undefined,
  ) {
    this.#core = core
    this.#emit = emit
    this.#expelled = expelled
    this.#farewell = farewell
  }

  /** Whether this node is a member; if not, it was declared down before it could be one. */
  join(start: StartHub, within: number, left: number): Promise<boolean> {
    this.#hub = start({
      news: news => this.#take(news),
      failed: error => this.#end(undefined, `its hub failed: ${error.message}`, error),
    })
    return this.#hub.joined(within, left)
  }
  close(): Promise<void> | undefined {
    this.#over = true
    return this.#hub?.close()
  }

  /** Gives all away that can be given; resolves with what could not be. `threads`: the others of this process. */
  drain(threads: readonly number[], within: number): Promise<Drained> {
    this.#leave()
    return drainNode(this.#core, threads, this.#core.platform.now() + within)
  }
  /** The same, and leaves the cluster: another node answers from now on for what was spawned here. */
  async leave(threads: readonly number[], within: number): Promise<Drained> {
    this.#leave()
    const drained = await leaveNode(this.#core, threads, this.#core.platform.now() + within)
    await new Promise<void>(done => {
      this.#said = done
      this.#hub!.order({ kind: 'say' })
    })
    this.#hub!.order({ kind: 'left' })
    this.#over = true
    return drained
  }

  #leave(): void {
    this.#leaving = true
    this.#hub!.order({ kind: 'leave' })
  }

  /** `isClosing`: the system ends, for whatever reason. */
  health(isClosing: boolean): Health {
    const { places, platform, over } = this.#core
    const state = this.#members.get(places.self)
    const isMember = !over && !this.#isOut && (state === 'up' || state === 'leaving')
    return {
      member: isMember,
      majority: isMember && platform.leased!(),
      leaving: !this.#isOut && (this.#leaving || isClosing),
    }
  }
  unconfirmed(): Promise<readonly Unconfirmed[]> {
    if (this.#measured === undefined) {
      this.#measured = Promise.withResolvers()
      this.#hub!.order({ kind: 'measure' })
    }
    return this.#measured.promise
  }
  nodes(): Member[] {
    const { nodes, places } = this.#core
    const zones = new Map(nodes.all.map(({ id, zone }) => [id, zone]))
    zones.set(places.self, places.zone)
    const all = [...this.#members].map(([id, state]) => {
      return { node: nameOf(id), id, state, zone: zones.get(id) ?? '', self: id === places.self }
    })
    return all.toSorted((a, b) => Number(b.self) - Number(a.self) || (a.id < b.id ? -1 : 1))
  }

  /** The others go on without this node. */
  #end(by: string | undefined, why: string, error: Error, others: readonly string[] = []): void {
    this.#isOut = true
    const over = (): void => {
      this.#emit('expelled', { by, why, error })
      this.#expelled()
    }
    const farewell = this.#farewell(others)
    if (farewell === undefined) over()
    else void farewell.then(over, over)
  }
  #take(news: HubNews): void {
    if (this.#over && news.kind !== 'said' && !(news.kind === 'changed' && news.self)) return
    switch (news.kind) {
      case 'changed': {
        const { id, from, to, why, self, info } = news
        if (!self) this.#core.nodes.introduce(info)
        if (to === 'left' || to === 'down') this.#members.delete(id)
        else this.#members.set(id, to as MemberState)
        // whoever had gone before this node came has never been there for it
        if (from === undefined && !this.#members.has(id)) return
        return this.#emit('nodeChanged', { node: nameOf(id), id, from, to, why })
      }
      case 'majority':
        return this.#emit('majority', { heard: news.heard, of: news.of })
      case 'minority':
        return this.#emit('minority', { heard: news.heard, of: news.of, why: news.why })
      case 'expelled':
        return this.#end(news.by, news.why, new SystemClosed(`this node was expelled: ${news.why}`), news.others)
      case 'linkFailed':
        return this.#emit('linkFailed', { node: nameOf(news.id), error: new TroupeError('link-failed', news.message) })
      case 'said':
        return this.#said()
      case 'unconfirmed':
        this.#measured?.resolve(news.links)
        this.#measured = undefined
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
