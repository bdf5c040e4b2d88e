// Nodes that run the membership protocol over a simulated network: virtual time, one seed, every fault that a network
// or a process can have. After each step the rules that must always hold are checked (membership-audit.ts).
//
// Messages are lost, doubled, late and out of order; connections close, and come up again where the network lets them.
// A process that is killed leaves evidence, or not (a machine without power); one that pauses has its events when it
// goes on.
import type { MembershipEffect, MembershipEvent, MembershipSettings } from '../../src/runtime/membership/events.ts'
import { forWire, membershipMessage } from '../../src/runtime/membership/messages.ts'
import type { CheckIn } from '../../src/runtime/membership/node-table.ts'
import { nameOf, type NodeId } from '../../src/runtime/membership/membership-view.ts'
import { MEMBERSHIP_TIMES } from '../../src/runtime/membership/times.ts'
import { type VoteRecord, withRecord } from '../../src/runtime/membership/vote-records.ts'
import { Membership } from '../../src/runtime/membership/membership.ts'
import type { Random } from '../../src/testing/simulation/random.ts'
import { Agenda } from './agenda.ts'

/** The protocol as a release has it. */
export interface Release {
  readonly Membership: new (settings: MembershipSettings, now: number) => Membership
  readonly membershipMessage: typeof membershipMessage
  readonly forWire: typeof forWire
}
/** That of this working tree. */
export const CURRENT: Release = { Membership, membershipMessage, forWire }

export interface SimNode {
  readonly id: NodeId
  readonly release: Release
  readonly address: string
  readonly join: readonly string[]
  readonly membership: Membership
  /** True if it connects with the store's key alone. */
  readonly hasOnlyKey: boolean
  /** This node's clock is ahead of the world's by so much. */
  readonly skew: number
  alive: boolean
  /** Until when it does not run. */
  pausedUntil: number
  expelled: boolean
  left: boolean
  /** Its process is gone, and its machine says so. */
  evident: boolean
  readonly links: Set<NodeId>
  /** When its disk has finished all writes. */
  diskIdleAt: number
}
export interface Told {
  readonly at: number
  readonly node: SimNode
  readonly effect: MembershipEffect
}

export class World {
  readonly random: Random
  now = 0
  readonly nodes: SimNode[] = []
  /** Ways on which nothing gets through: `from>to`, by name. */
  readonly cut = new Set<string>()
  /** Share of messages that are lost, and doubled; longest delay, ms. */
  loss = 0
  /** What all nodes are told beside their own settings. */
  settings: Partial<MembershipSettings> = {}
  /** Of which release the next node is. */
  release = (): Release => CURRENT
  /** Whether a dialer treats a node that it knows to have ended as the hub does, instead of obeying any refusal. */
  distrustsEnded = false
  doubles = 0
  delay = 5
  /** Until when nothing gets through anywhere. */
  darkUntil = 0
  /** What travels of a message. The receiver's check copies it once more. */
  copy: (message: object) => unknown = message => structuredClone(message)
  /** The vote records in each node's folder, by name. A node without an entry has no folder. */
  readonly folders = new Map<string, readonly VoteRecord[]>()
  /** The longest time that a write takes, ms. */
  diskDelay = 10
  readonly told: Told[] = []
  /** Called after each step of a node, if anything. */
  watch: (node: SimNode, effects: readonly MembershipEffect[]) => void = () => {}
  /** Carries the check-in of a node that has a referee (referee-world.ts). */
  checkIn: (node: SimNode, checkIn: CheckIn) => void = () => {}
  messages = 0
  readonly #agenda = new Agenda()
  readonly #byId = new Map<NodeId, SimNode>()
  /** Who has begun there last. */
  readonly #byAddress = new Map<string, SimNode>()

  constructor(random: Random) {
    this.random = random
  }

  // ── time ────────────────────────────────────────────────────────────────────────────────────────────────────
  at(time: number, run: () => void): void {
    this.#agenda.add(time, run)
  }
  after(ms: number, run: () => void): void {
    this.at(this.now + ms, run)
  }
  run(ms: number): void {
    const end = this.now + ms
    for (let due; (due = this.#agenda.take(end)) !== undefined;) {
      this.now = due.at
      due.run()
    }
    this.now = end
  }
  /** Runs until that is so; the ms that it took, or undefined if it was not so in time. */
  until(is: () => boolean, ms: number): number | undefined {
    const start = this.now
    while (this.now - start <= ms) {
      if (is()) return this.now - start
      this.run(5)
    }
    return undefined
  }

  // ── nodes ───────────────────────────────────────────────────────────────────────────────────────────────────
  start(name: string, join: readonly string[], about: Partial<MembershipSettings> = {}): SimNode {
    const address = about.addresses?.[0] ?? `at-${name}`
    const incarnation = 1_000_000 + Math.floor(this.now) + this.random.below(3)
    const skew = this.random.below(1_000_000)
    const settings = {
      name,
      incarnation,
      addresses: [address],
      join,
      about: new Uint8Array(),
      records: this.folders.get(name),
      ...this.settings,
      ...about,
    }
    const release = this.release()
    const membership = new release.Membership(settings, this.now + skew)
    const node: SimNode = {
      id: membership.id,
      release,
      address,
      join,
      membership,
      hasOnlyKey: settings.referee?.usesJoin === false,
      skew,
      alive: true,
      pausedUntil: 0,
      expelled: false,
      left: false,
      evident: false,
      links: new Set(),
      diskIdleAt: 0,
    }
    this.nodes.push(node)
    if (settings.records !== undefined) this.#store(node, { id: node.id, roster: null, accepted: null })
    if (!this.#byId.has(node.id)) this.#byId.set(node.id, node)
    this.#byAddress.set(address, node)
    const tick = (): void => {
      if (!node.alive) return
      this.step(node, { kind: 'tick' })
      this.at(Math.max(this.now, node.pausedUntil) + MEMBERSHIP_TIMES.tick - this.random.unit(), tick)
    }
    this.after(0, tick)
    return node
  }
  living(): SimNode[] {
    return this.nodes.filter(({ alive, expelled, left }) => alive && !expelled && !left)
  }
  /**
   * Members, and who can become one: a joiner that finds none, at its seeds or through others, has to wait. So does a
   * minority that was cut off for so long that of all whom it knew, nobody is left.
   */
  concerned(): SimNode[] {
    const ids = new Set(this.living().map(({ id }) => id))
    const knowsSome = (node: SimNode): boolean =>
      node.membership.members().some(({ id, state }) => id !== node.id && ids.has(id) && !/down|left/.test(state))
    const found = new Set(
      this.living().filter(node => {
        const now = this.now + node.skew
        const { membership } = node
        return membership.roster !== undefined && (membership.quorumUntil(now) > now || knowsSome(node))
      }),
    )
    for (let size = -1; size < found.size;) {
      size = found.size
      for (const node of this.living()) {
        const reaches = ({ address, id }: SimNode): boolean => node.join.includes(address) || node.links.has(id)
        if ([...found].some(reaches)) found.add(node)
      }
    }
    return [...found]
  }
  /** Nobody looks at the dead any more: each of 1,000 holds a megabyte. */
  forgetEnded(): void {
    for (const { id, alive } of this.nodes) if (!alive) this.#byId.delete(id)
    this.nodes.splice(0, Infinity, ...this.nodes.filter(({ alive }) => alive))
  }
  get(id: NodeId): SimNode | undefined {
    return this.#byId.get(id)
  }

  step(node: SimNode, event: MembershipEvent): void {
    if (!node.alive || node.expelled) return
    if (node.pausedUntil > this.now) {
      // it reads what has come before it looks at the time, as the hub does
      const first = event.kind === 'tick' ? node.pausedUntil + 0.01 : node.pausedUntil
      return this.at(first, () => this.step(node, event))
    }
    const effects = node.membership.step(event, this.now + node.skew)
    for (const effect of effects) this.#carryOut(node, effect)
    this.watch(node, effects)
  }
  #carryOut(node: SimNode, effect: MembershipEffect): void {
    if (effect.kind === 'send') return this.#send(node, effect)
    if (effect.kind === 'connect') return this.#connect(node, effect)
    if (effect.kind === 'disconnect') return this.close(node.id, effect.id)
    if (effect.kind === 'store') return this.#store(node, effect.record)
    if (effect.kind === 'checkIn') return this.checkIn(node, effect.checkIn)
    this.told.push({ at: this.now, node, effect })
    if (effect.kind === 'expelled') {
      node.expelled = true
      this.#hangUp(node, true)
    }
  }
  /** A process that ends meanwhile may have written the record without hearing of that. */
  #store(node: SimNode, record: VoteRecord): void {
    const name = nameOf(node.id)
    const writtenAt = Math.max(this.now, node.diskIdleAt) + (this.random.unit() * this.diskDelay) / 2
    node.diskIdleAt = writtenAt + (this.random.unit() * this.diskDelay) / 2
    this.at(writtenAt, () => {
      if (node.alive) this.folders.set(name, withRecord(this.folders.get(name) ?? [], record))
    })
    this.at(node.diskIdleAt, () => this.step(node, { kind: 'stored', record }))
  }

  // ── the network ─────────────────────────────────────────────────────────────────────────────────────────────
  passes(from: NodeId, to: NodeId): boolean {
    return this.now >= this.darkUntil && (this.cut.size === 0 || !this.cut.has(`${nameOf(from)}>${nameOf(to)}`))
  }
  cutBoth(a: SimNode, b: SimNode): void {
    this.cutOne(a, b)
    this.cutOne(b, a)
  }
  /** No connection works for so long; or each is closed, as well. */
  outage(ms: number, closes: boolean): void {
    this.darkUntil = Math.max(this.darkUntil, this.now + ms)
    if (closes) for (const node of this.nodes) for (const id of [...node.links]) this.close(node.id, id)
  }
  cutOne(from: SimNode, to: SimNode): void {
    this.cut.add(`${nameOf(from.id)}>${nameOf(to.id)}`)
  }
  heal(a: SimNode, b: SimNode): void {
    this.cut.delete(`${nameOf(a.id)}>${nameOf(b.id)}`)
    this.cut.delete(`${nameOf(b.id)}>${nameOf(a.id)}`)
  }
  #latency(): number {
    return 0.1 + this.random.delay(this.delay)
  }
  #send(node: SimNode, { to, message }: Extract<MembershipEffect, { kind: 'send' }>): void {
    this.messages++
    const wire = this.copy(node.release.forWire(message))
    const times = this.random.unit() < this.doubles ? 2 : 1
    for (let i = 0; i < times; i++) {
      if (this.random.unit() < this.loss || !node.links.has(to)) continue
      this.after(this.#latency(), () => {
        const receiver = this.get(to)
        if (receiver === undefined || !this.passes(node.id, to)) return
        if (receiver.links.has(node.id) || message.kind !== 'beat') {
          this.step(receiver, { kind: 'received', from: node.id, message: receiver.release.membershipMessage(wire) })
        }
      })
    }
  }
  #connect(node: SimNode, { id, address, addresses }: Extract<MembershipEffect, { kind: 'connect' }>): void {
    const about = { ...(id !== undefined && { id }), ...(address !== undefined && { address }) }
    const fail = (why: 'refused' | 'replaced' | 'self' | 'unreachable', ms: number): void =>
      this.after(ms, () => this.step(node, { kind: 'failed', why, ...about }))
    this.after(this.#latency(), () => {
      const target = addresses.map(each => this.#byAddress.get(each.replace('also-', ''))).find(Boolean)
      if (target === undefined) return fail('refused', this.#latency())
      if (target === node) return fail('self', this.#latency())
      if (!this.passes(node.id, target.id) || !this.passes(target.id, node.id)) return fail('unreachable', 100)
      if (!target.alive || target.left || target.expelled) {
        return target.evident ? fail('refused', this.#latency()) : fail('unreachable', 100)
      }
      if (target.pausedUntil > this.now) return fail('unreachable', 100)
      if (id !== undefined && target.id !== id) return fail('replaced', this.#latency())
      if (this.distrustsEnded && node.membership.objection(target.id)?.kind === 'expelled') {
        const refusal = target.membership.objection(node.id)
        if (refusal === undefined) this.step(target, { kind: 'failed', id: node.id, why: 'expelled' })
        if (refusal?.kind !== 'expelled' || !node.membership.isDeclared(target.id)) return fail('unreachable', 1)
      }
      const objection = target.membership.objection(node.id) ?? node.membership.objection(target.id)
      if (objection !== undefined) {
        const why = objection.kind === 'expelled' ? 'expelled' : 'rejected'
        const told = target.membership.objection(node.id) === undefined ? 'rejected' : why
        return this.after(1, () => this.step(node, { kind: 'failed', why: told, reason: objection.why, ...about }))
      }
      const reason = this.#refusal(target, node) ?? this.#refusal(node, target)
      if (reason !== undefined)
        return this.after(1, () => this.step(node, { kind: 'failed', why: 'rejected', reason, ...about }))
      node.links.add(target.id)
      target.links.add(node.id)
      this.step(node, { kind: 'connected', id: target.id, ...(address !== undefined && { address }) })
      this.step(target, { kind: 'connected', id: node.id })
    })
  }
  #refusal(node: SimNode, to: SimNode): string | undefined {
    return node.membership.refusal(to.id, to.hasOnlyKey, this.now + node.skew)
  }
  /** A connection closes: both notice soon. */
  close(a: NodeId, b: NodeId): void {
    for (const [one, other] of [
      [this.get(a), b],
      [this.get(b), a],
    ] as const) {
      if (one?.links.delete(other) !== true) continue
      this.after(this.#latency(), () => {
        if (!one.links.has(other)) this.step(one, { kind: 'closed', id: other })
      })
    }
  }
  #hangUp(node: SimNode, evident: boolean): void {
    node.evident = evident
    if (evident) for (const id of [...node.links]) this.close(node.id, id)
  }

  // ── faults ──────────────────────────────────────────────────────────────────────────────────────────────────
  /** `evident`: the machine lives on, and closes its connections. */
  kill(node: SimNode, evident: boolean): void {
    node.alive = false
    this.#hangUp(node, evident)
  }
  pause(node: SimNode, ms: number): void {
    node.pausedUntil = Math.max(node.pausedUntil, this.now + ms)
  }
  /** `waits`: until it may go, as `leave()` does. A system that is closed does not. */
  leave(node: SimNode, ms: number, waits = true): void {
    this.step(node, { kind: 'leave' })
    const go = (): void => {
      if (waits && !node.membership.mayGo(this.now + node.skew)) return this.after(5, go)
      this.step(node, { kind: 'left' })
      node.left = !node.expelled
      // what it has sent goes out before its connections close
      this.after(this.delay + 1, () => this.kill(node, true))
    }
    this.after(ms, go)
  }
}
