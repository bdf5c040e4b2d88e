// Simulated nodes with `node: 'auto'`, and their store. Check-ins are late, lost, or applied without an answer.
//
// Beside the rules of membership-audit.ts within each cluster, one holds between them: once a cluster has had a quorum,
// no earlier one has. The only exception is the stated one, of a newcomer that reaches the store while no member does.
// Even then, the store takes the batches of one cluster only.
import type { MembershipSettings } from '../../src/runtime/membership/events.ts'
import { applyCheckIn, type CheckIn, EMPTY_TABLE, type NodeTable } from '../../src/runtime/membership/node-table.ts'
import { applyBatch } from '../../src/store/batches.ts'
import { MemoryTables } from '../../src/store/memory-tables.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { Audit, describe } from './membership-audit.ts'
import { mayVote, ONLY_CALLS } from './membership-faults.ts'
import { type SimNode, World } from './membership-world.ts'

const TIMEOUT_MS = 2_000

export class SimStore extends MemoryTables {
  table: NodeTable = EMPTY_TABLE
  isDown = false
  /** The nodes that do not reach it. */
  readonly cut = new Set<SimNode>()
  /** Whether the answer to a check-in is lost. The check-in then takes effect within `lateMs`. */
  losesAnswer: (checkIn: CheckIn) => boolean = () => false
  lateMs = 0
  statements = 0
  writes = 0
  /** The clusters that it has named, in order. */
  readonly claims: { cluster: string; winner: string; isByNewcomer: boolean; hasServed: boolean }[] = []

  override roleOf(node: string): string | undefined {
    return this.table.rows.find(({ id }) => id === node)?.role
  }
  /** True if a claim of the node would be applied now. */
  takesClaimOf(node: string): boolean {
    const operations = [{ kind: 'claim', group: 'g', key: 'k' }] as const
    const batch = { writer: node, number: 1, after: 0, now: 0, operations, sender: { node, isListed: true } }
    try {
      return applyBatch(this, batch).kind === 'applied'
    } catch {
      return false
    }
  }

  apply(checkIn: CheckIn): NodeTable {
    const before = this.table
    const { cluster, counter } = (this.table = applyCheckIn(before, checkIn))
    this.statements++
    this.writes += counter - before.counter
    if (cluster !== before.cluster)
      this.claims.push({ cluster, winner: checkIn.id, isByNewcomer: 'enter' in checkIn, hasServed: false })
    return this.table
  }
}

interface NodeKind {
  readonly isCaller?: boolean
  /** The join list of a node that moves over. */
  readonly join?: readonly string[]
  readonly store?: SimStore
}

export class RefereeWorld extends World {
  readonly store = new SimStore()
  readonly audit: Audit = Object.assign(new Audit(this), { allowsSeveral: true })
  /** Whether nodes can tell that a killed node's process has exited. */
  isOneMachine = false
  /** Whether a newcomer's cluster may overlap with an earlier one. */
  allowsHole = false
  readonly #stores = new Map<SimNode, SimStore>()

  constructor(seed: number, settings: Partial<MembershipSettings> = {}) {
    super(new Random(seed))
    this.settings = { mayVote, ...settings }
    this.distrustsEnded = true
    this.copy = message => message
    this.checkIn = (node, checkIn) => this.#carry(node, checkIn)
    const audit = this.watch
    this.watch = (node, effects) => {
      audit(node, effects)
      this.#checkOneCluster()
      for (const effect of effects) if (effect.kind === 'expelled') this.#checkExpulsion(node, this.get(effect.by)!)
    }
  }

  add({ isCaller = false, join, store = this.store }: NodeKind = {}): SimNode {
    const name = `n${this.nodes.length}`
    const referee = { addresses: [`at-${name}`], usesJoin: join !== undefined, isCaller }
    const node = this.start(name, join ?? [], { referee, ...(isCaller && { about: ONLY_CALLS }) })
    this.#stores.set(node, store)
    return node
  }
  /** Starts nodes at once, and returns all members once they agree, the most senior first. */
  grow(count: number): SimNode[] {
    for (let i = 0; i < count; i++) this.add()
    this.settle(15_000)
    this.run(2_000)
    return this.living()[0]!.membership.roster!.members.map(id => this.get(id)!)
  }
  split(side: readonly SimNode[]): void {
    for (const one of side) for (const other of this.nodes) if (!side.includes(other)) this.cutBoth(one, other)
  }
  cutFromStore(nodes: readonly SimNode[]): void {
    for (const node of nodes) this.store.cut.add(node)
  }

  /** The nodes that may run turns. */
  serving(): SimNode[] {
    return this.living().filter(({ membership, skew }) => membership.quorumUntil(this.now + skew) > this.now + skew)
  }
  /** Runs until all living nodes serve as one cluster, and returns how long that took. `tend` runs in between. */
  settle(ms: number, tend = (): void => {}): number {
    for (let waited = 0; waited <= ms; waited += 100, this.run(100)) {
      tend()
      const living = this.living()
      const ids = new Set(living.map(({ id }) => id))
      const agrees = ({ membership }: SimNode): boolean =>
        ids.symmetricDifference(new Set(membership.roster!.members)).size === 0
      if (living.length > 0 && this.serving().length === living.length && living.every(agrees)) return waited
    }
    throw new Error(`no agreement within ${ms} ms\n${describe(this)}\n${JSON.stringify(this.store.table)}`)
  }

  #carry(node: SimNode, checkIn: CheckIn): void {
    const store = this.#stores.get(node)!
    const fail = (ms: number): void => this.after(ms, () => this.step(node, { kind: 'checkInFailed', reason: 'down' }))
    if (store.isDown || store.cut.has(node)) return fail(this.random.below(2) * TIMEOUT_MS)
    if (store.losesAnswer(checkIn)) {
      this.after(this.random.unit() * store.lateMs, () => store.apply(checkIn))
      return fail(TIMEOUT_MS)
    }
    this.after(this.random.delay(this.delay), () => {
      const table = store.apply(checkIn)
      const rows = table.rows.map(row => ({ ...row, hasExited: this.isOneMachine && !this.get(row.id)!.alive }))
      this.after(this.random.delay(this.delay), () => this.step(node, { kind: 'checkedIn', table: { ...table, rows } }))
    })
  }
  #checkExpulsion({ id }: SimNode, by: SimNode): void {
    const claim = this.store.claims.at(-1)
    if (claim?.winner === id && by.id !== id && by.membership.roster?.cluster !== claim.cluster)
      throw new Error(`at ${this.now} ms: the loser ${by.id} expels the winner ${id}`)
  }
  #checkOneCluster(): void {
    const { claims } = this.store
    for (const { id, membership } of claims.length > 1 ? this.serving() : []) {
      const at = claims.findIndex(({ cluster }) => cluster === membership.roster!.cluster)
      if (at < 0) continue
      claims[at]!.hasServed = true
      const latest = claims.at(-1)!
      if (claims[at] !== latest && id !== latest.winner && this.store.takesClaimOf(id))
        throw new Error(`at ${this.now} ms: the store takes a claim of ${id}, whose cluster it has replaced`)
      for (const later of claims.slice(at + 1)) {
        if (later.isByNewcomer && this.allowsHole) break
        if (later.hasServed)
          throw new Error(`at ${this.now} ms: ${id} has a quorum after cluster ${later.cluster} began`)
      }
    }
  }
}
