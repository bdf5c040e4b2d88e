// Turns a seed into an operator's plan. The plan does not depend on how the product behaves, so a known seed keeps its
// operations. A change to this file gives the known seeds other plans.
//
// Invariants:
// - A node starts with an empty disk only while a node that remembers the cluster is up.
// - A careless operator never restores as many disks as a group has replicas, which would be a deliberate rollback.
import { Random } from '../../packages/paxos/test/fixtures/random.ts'

export type Group = 'plain' | 'locks' | `${'awake' | 'sleepy'}/${string}`
export type Ending = 'leave' | 'close' | 'kill'
/** Ends a first attempt after `ms`, by its signal or by a kill of the node that runs it. */
export interface Interruption {
  readonly by: 'abort' | 'kill'
  readonly ms: number
}
export type Operation =
  | { readonly do: 'start'; readonly nodes: readonly string[] }
  | { readonly do: 'stop'; readonly nodes: readonly string[]; readonly how: Ending }
  | { readonly do: 'await canStop' | 'erase disk' | 'copy disk' | 'restore disk'; readonly node: string }
  | { readonly do: 'decommission'; readonly node: string; readonly interruption: Interruption | undefined }
  | { readonly do: 'rebalance'; readonly interruption: Interruption | undefined }
  | { readonly do: 'wait'; readonly ms: number }
  | { readonly do: 'call all' | 'create key' | 'start writes' }

export interface Plan {
  readonly seed: number
  readonly operator: 'careful' | 'careless'
  readonly placement: 'default' | 'hash'
  readonly threads: number
  /** The groups that are called during operations. Other keys sleep until the plan calls all groups. */
  readonly busyGroups: readonly Group[]
  readonly operations: readonly Operation[]
}

/** Most plans have only one of these, because the cost of a seed grows with its groups. */
const BUSY_GROUPS: readonly Group[] = ['plain', 'locks', 'awake/0', 'sleepy/busy']
const REPLICAS = 3
const MAX_NODES = 6
/** A key without calls is asleep after this time. */
const FALL_ASLEEP_MS = 1_500

export function planOf(seed: number): Plan {
  const random = new Random(seed)
  const isCareful = seed % 2 === 1
  return {
    seed,
    operator: isCareful ? 'careful' : 'careless',
    placement: random.pick(['default', 'hash'] as const),
    threads: random.chance(0.1) ? 1 : 0,
    busyGroups: random.chance(0.1) ? BUSY_GROUPS : [random.pick(BUSY_GROUPS)],
    operations: new Planner(random, isCareful).plan(),
  }
}

export function describeOperation(operation: Operation): string {
  const parts = Object.entries(operation).flatMap(([name, value]) => (name === 'interruption' ? [] : [String(value)]))
  const interruption = 'interruption' in operation ? operation.interruption : undefined
  return parts.join(' ') + (interruption ? ` (${interruption.by} after ${interruption.ms} ms, then repeat)` : '')
}

class Planner {
  readonly #random: Random
  readonly #isCareful: boolean
  readonly #operations: Operation[] = []
  /** The nodes in service, oldest first. All of them are up between two tasks. */
  #nodes = ['a', 'b', 'c']
  #namesUsed = this.#nodes.length
  #restores = 0

  constructor(random: Random, isCareful: boolean) {
    this.#random = random
    this.#isCareful = isCareful
  }

  plan(): Operation[] {
    const random = this.#random
    const tasks: (() => void)[] = [
      () => this.#grow(),
      () => this.#shrink(),
      () => this.#rebalance(),
      () => this.#inTurn(node => this.#eraseDisk(node)),
      () => this.#inTurn(node => this.#replace(node)),
      () => this.#inTurn(node => this.#restore(node)),
      () => this.#outage(),
      () => this.#restartAll(),
    ]
    if (random.chance(0.8)) this.#push({ do: 'wait', ms: FALL_ASLEEP_MS })
    if (random.chance(0.2)) this.#grow()
    for (let count = random.pick([1, 1, 1, 2, 2, 3]); count > 0; count--) {
      random.pick(tasks)()
      this.#traffic()
    }
    if (random.chance(0.3)) this.#restartAll()
    return this.#operations
  }

  #grow(): void {
    this.#add(Math.min(this.#random.pick([1, 2, 3, 3]), MAX_NODES - this.#nodes.length))
    this.#traffic()
  }
  #shrink(): void {
    if (this.#nodes.length === REPLICAS) this.#add(1)
    this.#remove(this.#random.pick(this.#nodes))
  }
  #rebalance(): void {
    if (this.#nodes.length === REPLICAS) this.#grow()
    this.#push({ do: 'start writes' }, { do: 'rebalance', interruption: this.#interruption() })
  }
  #eraseDisk(node: string): void {
    // a careless operator may lose a majority of a group's disks at once
    const isPair = !this.#isCareful && this.#random.chance(0.2)
    const nodes = isPair ? [...new Set([node, this.#random.pick(this.#nodes)])] : [node]
    for (const one of nodes) {
      this.#stop(one)
      this.#push({ do: 'erase disk', node: one })
    }
    this.#push({ do: 'start', nodes })
  }
  #replace(node: string): void {
    if (this.#random.chance(0.6)) {
      this.#add(1)
      return this.#remove(node)
    }
    this.#stop(node)
    this.#add(1)
    this.#decommission(node)
  }
  #restore(node: string): void {
    if (!this.#isCareful && ++this.#restores >= REPLICAS) return
    const isBoundary = (one: Operation): boolean =>
      (one.do === 'restore disk' && one.node === node) || (one === firstMention && one.do === 'start')
    const firstMention = this.#operations.find(one => 'nodes' in one && one.nodes.includes(node))
    // the copy is taken at any time since the node was added, or last restored
    const earliest = this.#operations.findLastIndex(isBoundary) + 1
    const at = earliest + this.#random.below(this.#operations.length - earliest + 1)
    this.#operations.splice(at, 0, { do: 'copy disk', node })
    this.#push({ do: this.#random.pick(['call all', 'create key'] as const) })
    this.#stop(node)
    this.#push({ do: 'restore disk', node }, { do: 'start', nodes: [node] })
  }
  /** Nodes fail without a check, even under a careful operator, and return with their disks. */
  #outage(): void {
    const nodes = this.#shuffled().slice(0, this.#random.pick([1, 1, 2]))
    this.#push({ do: 'start writes' }, { do: 'stop', nodes, how: 'kill' })
    if (this.#nodes.length < MAX_NODES && this.#random.chance(0.2)) this.#grow()
    this.#push({ do: this.#random.pick(['call all', 'create key'] as const) })
    this.#traffic()
    this.#push({ do: 'start', nodes })
  }
  #restartAll(): void {
    const order = this.#random.chance(0.5) ? this.#nodes.toReversed() : this.#shuffled()
    const early = 1 + this.#random.below(order.length)
    this.#push({ do: 'stop', nodes: this.#nodes, how: this.#ending() }, { do: 'start', nodes: order.slice(0, early) })
    if (early === order.length) return
    if (this.#random.chance(0.7)) this.#push({ do: 'call all' })
    this.#traffic()
    this.#push({ do: 'start', nodes: order.slice(early) })
  }

  /** Changes one node, or the three oldest one after the other. */
  #inTurn(change: (node: string) => void): void {
    const nodes = this.#random.chance(0.35) ? this.#nodes.slice(0, REPLICAS) : [this.#random.pick(this.#nodes)]
    for (const node of nodes) change(node)
  }
  #add(count: number): void {
    if (count === 0) return
    const nodes = Array.from({ length: count }, () => String.fromCharCode('a'.charCodeAt(0) + this.#namesUsed++))
    this.#nodes = [...this.#nodes, ...nodes]
    this.#push({ do: 'start', nodes })
  }
  #remove(node: string): void {
    const isGone = this.#random.chance(0.3)
    if (isGone) this.#stop(node)
    this.#decommission(node)
    if (!isGone) this.#push({ do: 'stop', nodes: [node], how: this.#ending() })
  }
  /** Takes a node out of service. A careless operator often forgets the command. */
  #decommission(node: string): void {
    this.#nodes = this.#nodes.filter(other => other !== node)
    if (!this.#isCareful && this.#random.chance(0.6)) return
    if (this.#random.chance(0.6)) this.#push({ do: 'start writes' })
    this.#push({ do: 'decommission', node, interruption: this.#interruption() })
  }
  #stop(node: string): void {
    if (this.#random.chance(0.4)) this.#push({ do: 'start writes' })
    if (this.#isCareful) this.#push({ do: 'await canStop', node })
    this.#push({ do: 'stop', nodes: [node], how: this.#ending() })
    if (this.#random.chance(0.3)) this.#traffic()
  }
  #traffic(): void {
    if (this.#random.chance(0.25)) this.#push({ do: 'create key' })
    if (this.#random.chance(0.1)) this.#push({ do: 'call all' })
    if (this.#random.chance(0.3)) this.#push({ do: 'wait', ms: this.#random.pick([100, 500, FALL_ASLEEP_MS]) })
  }

  #ending(): Ending {
    return this.#random.pick(['leave', 'leave', 'close', 'kill', 'kill'] as const)
  }
  #interruption(): Interruption | undefined {
    if (!this.#random.chance(0.3)) return undefined
    return { by: this.#random.pick(['abort', 'kill'] as const), ms: 2 ** (2 + this.#random.below(8)) }
  }
  #shuffled(): string[] {
    const rest = [...this.#nodes]
    return this.#nodes.flatMap(() => rest.splice(this.#random.below(rest.length), 1))
  }
  #push(...operations: Operation[]): void {
    this.#operations.push(...operations)
  }
}
