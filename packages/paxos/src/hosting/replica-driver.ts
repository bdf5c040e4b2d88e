// Drives one replica of a group: hands it what comes, and does what it wants done: to disk, to the other replicas, to
// clients.
//
//   step ──▶ persist ──▶ the node's store ─ synced ─▶ send (what must not be said before)
//       └──▶ send ahead, reply ──▶ at once
//
// Invariants: what stands behind a record leaves when that is on disk, in order, also what later steps want said; one
// write is under way at a time, and takes along all that has come together since the last one. Calls that come together
// are proposed together. While the driver is held, no reply and no side effect leaves, and new requests wait. It is held
// until a checksum is decided (state-guard.ts), and while the only voter writes calls that it has applied already.
import type { AnyRef, Ran, Ref } from '@troupe/actors'
import { type Sealed, tellAlike } from '@troupe/actors/hosting'
import type { Ballot } from '../ballot.ts'
import type { LogMessage } from '../log/messages.ts'
import { Replica } from '../log/replica.ts'
import type { Call, Outcome, ReplicaEffect, ReplicaEvent } from '../log/replica-events.ts'
import { NOBODY, type Snapshot } from '../log/state-machine.ts'
import type { Stored, StoreEffect } from '../log/storage.ts'
import { CheckedMachine } from './checked-machine.ts'
import { inRuns } from './entry-runs.ts'
import { GroupRefused } from './group-errors.ts'
import type { GroupMachine } from './machine.ts'
import { nodeOf, type ReplicaSpec } from './replica-spec.ts'
import type { Report } from './reports.ts'
import { readChecksums, StateGuard } from './state-guard.ts'
import { isRepairMessage } from './state-repair.ts'
import { Costs } from './window.ts'
import { type Send, WriteQueue } from './write-queue.ts'

/** What replicas say to each other. */
export interface Peer {
  receive(from: string, message: LogMessage<Sealed>): void
}
/** What they say to whoever calls the group from some thread. */
export interface Client {
  /**
   * `life`: of the replica that says it, which knows nothing of what was asked of an earlier one. `leader`: whom to ask
   * next, as far as it knows. `isDetour`: it comes by way of another replica. `ballot`: with which that one leads; left out
   * where there are answers, and by earlier releases. `writeCost`, `readCost`: ms that such a call takes, where that is long
   * (window.ts).
   */
  answers(
    life: number,
    leader: Ref<Entry> | undefined,
    all: readonly Told[],
    isDetour?: boolean,
    ballot?: Ballot,
    writeCost?: number,
    readCost?: number,
  ): void
  settled(late: readonly (readonly [number, Sealed])[]): void
}
/** The client's own number for what it has asked, and what became of it; of a call also its session. */
export type Told = readonly [
  what: 'call' | 'open' | 'read' | 'waits',
  number: number,
  outcome: Outcome<Sealed>,
  session?: number,
]
/** The key under which a command is to be applied once, and for how many ms it may have been known: see `CallKey`. */
export type KeyOf = readonly [number: number, key: string, age: number | undefined, digest?: string | undefined]
/** What clients ask of a replica. */
export interface Entry {
  open(number: number): void
  /** Commands with numbers from `first` on; undefined gives a number up. `keys`: of those that have one. */
  submit(
    session: number,
    answered: number,
    first: number,
    commands: readonly (Sealed | undefined)[],
    keys?: readonly KeyOf[],
  ): void
  read(number: number, query: Sealed, isStale: boolean): void
  /** Whose late replies it waits for. */
  waits(late: readonly number[]): void
  /**
   * Says who leads, now and when another one does. `isCutOff`: whoever leads does not answer this client; one that follows
   * it offers a relay.
   */
  leads(isCutOff?: boolean): void
}

/** What it needs of the node that it is on. */
export interface ReplicaPort {
  /** Tells this life of the replica, which ends when it moves, from others. */
  readonly life: number
  /** ms since 1970, by a clock that does not jump. */
  now(): number
  peer(member: string): Ref<Peer> | undefined
  /** Whether all of these are of a release that takes entries in runs. */
  takeRuns(peers: readonly Ref<Peer>[]): boolean
  /** Calls `written` when it is on disk. */
  write(effects: readonly StoreEffect<Sealed>[]): void
  /** Calls `flush` when what is in the mailbox now has been handled. */
  soon(): void
  /** Whether it leads with a state that has not diverged. */
  leads(isLeading: boolean): void
  /** Who leads, and who votes, as far as is known here. */
  changed(leader: string | undefined, voters: readonly string[]): void
  /** Says to the node that this replica is there. */
  here(): void
  /** For whoever runs the node. */
  warn(text: string): void
  log(level: 'info' | 'warn' | 'error', text: string): void
}
interface Asked {
  readonly client: Ref<Client>
  readonly what: Told[0]
  readonly number: number
  readonly session: number | undefined
  readonly key: string | undefined
  /** What was answered before, if that is known, and so its number is given up. */
  readonly answer: Sealed | undefined
}
/**
 * Bytes of a group's state that go to another node: a link takes 64 MiB at once, and a node that hands it more is out
 * of the cluster.
 */
const MOST = 60 * 2 ** 20
/** Clients that want to hear of the next leader, of which there is one a thread. The others ask when theirs is silent. */
const MOST_CURIOUS = 1_000
/** ms after which it says again that it is there. */
const HERE = 5_000
const NO_KEYS: readonly KeyOf[] = []
type Done = (outcome: Outcome<Sealed>) => void

export class ReplicaDriver {
  readonly replica: Replica<Sealed, Sealed>
  readonly machine: GroupMachine
  readonly #spec: ReplicaSpec
  readonly #port: ReplicaPort
  readonly #checked: CheckedMachine
  readonly #guard: StateGuard
  /** It is the only voter, so nothing but its disk can keep an entry from being decided. */
  #isAlone: boolean
  /** The only voter's acknowledgements to itself, which do not wait for the disk. */
  readonly #acks: LogMessage<Sealed>[] = []
  /** It has applied entries that are not on its disk yet. */
  #isAheadOfDisk = false
  /** Requests that came while it was held, in order. */
  #deferred: (() => void)[] = []
  /** How many calls of `#batch` are under way. */
  #depth = 0
  #isClosed = false
  readonly #asked = new Map<number, Asked | Done>()
  /** Requests that wait to be applied, by the keys of their calls. */
  readonly #keyed = new Map<string, number>()
  #requests = 0
  readonly #calls: Call<Sealed>[] = []
  #isSoon = false
  readonly #queue = new WriteQueue()
  /** For each client: what is to be told at the end of this turn. */
  #told = new Map<string, { readonly client: Ref<Client>; readonly all: Told[] }>()
  /** Who is to hear of the next leader; and who of the one that there is, at the end of this turn. */
  readonly #curious = new Map<string, Ref<Client>>()
  #asking: Ref<Client>[] = []
  /** Of whom those have heard. */
  #shown: string | undefined = undefined
  #isLeading = false
  #isWhole = false
  /** Who was not given the state, as it is too large. */
  readonly #withheld = new Set<string>()
  readonly #costs = new Costs()
  #hereAt = -Infinity
  /** When the next tick comes, as the last one has said. */
  #due = Infinity
  /** How often it has given something to the disk. */
  writes = 0

  constructor(spec: ReplicaSpec, machine: GroupMachine, stored: Stored<Sealed> | undefined, port: ReplicaPort) {
    const { member, founders, contacts, options } = spec
    const { quorums, reads, electionTimeout, compactAfter } = options
    this.#spec = spec
    this.#port = port
    this.machine = machine
    const timed = this.#costs.watch(machine, () => port.now())
    const checked = (this.#checked = new CheckedMachine(machine, timed, () => port.now()))
    const entries = stored?.votes.map(({ value }) => value) ?? []
    readChecksums(entries, machine, checked)
    this.replica = new Replica<Sealed, Sealed>(
      {
        member,
        founders,
        machine: checked,
        ...(contacts && { contacts }),
        ...(stored && { stored }),
        ...(quorums && { quorums }),
        ...(reads && { reads }),
        ...(electionTimeout && { electionTimeout }),
        ...(compactAfter && { compactAfter }),
      },
      port.now(),
    )
    this.#isAlone = this.#hasOnlyVote()
    this.#guard = new StateGuard({
      spec,
      replica: this.replica,
      machine,
      checked,
      log: (level, text) => port.log(level, text),
      propose: (command, done) => this.step({ on: 'propose', calls: [this.#ownCall(command, done)] }),
      now: () => port.now(),
    })
  }
  #hasOnlyVote(): boolean {
    const { voters } = this.replica.status
    return voters.length === 1 && voters[0] === this.#spec.member
  }

  /** Whether replies and side effects must wait. */
  get isHeld(): boolean {
    return this.#isAheadOfDisk || this.#guard.isHolding
  }
  /** Whether it leads with a state that has not diverged. */
  get isServing(): boolean {
    return this.replica.isLeading && this.#checked.divergence === undefined
  }
  /** The faults and dead letters that this replica has to publish. */
  takeReports(): readonly Report[] {
    const reports = this.#checked.reports.take()
    const { queryReports } = this.machine
    return queryReports.length === 0 ? reports : [...reports, ...queryReports.splice(0)]
  }
  /** Whether a tick is wanted sooner than that. */
  get isSooner(): boolean {
    return Math.min(this.replica.deadline, this.#guard.deadline) < this.#due
  }
  /** Gives in how many ms the next one is due. */
  tick(): number {
    const now = this.#port.now()
    if (now >= this.#hereAt + HERE) {
      this.#hereAt = now
      this.#port.here()
    }
    this.#batch(() => {
      this.#do(this.#guard.tick(now)) // first, so that a checksum leaves before a heartbeat tells of its slots
      this.step({ on: 'tick' })
    })
    this.#warn()
    this.#due = Math.min(this.replica.deadline, this.#guard.deadline, this.#hereAt + HERE)
    return Math.max(1, this.#due - this.#port.now())
  }
  /** What was missing when it began, its node has told. */
  #warn(): void {
    const { isWhole } = this.replica.status
    if (this.#isWhole && !isWhole)
      this.#port.warn(
        `${this.#spec.member}: the others have heard more from this replica than its disk has, as after a restored backup; it votes again once each of them has told it what it lacks`,
      )
    this.#isWhole = isWhole
  }
  step(event: ReplicaEvent<Sealed>): void {
    this.#batch(() => {
      const now = this.#port.now()
      if (event.on === 'message') {
        const { from, message } = event
        if (isRepairMessage(message)) return this.#do(this.#guard.repair.receive(from, message, now))
        this.#guard.inspect(message)
      }
      const effects = this.replica.step(event, now)
      this.#costs.stepped(this.#port.now() - now)
      this.#do(effects)
    })
  }
  /** Runs steps, and then all that follows from them. Their records go to the disk in one write. */
  #batch(steps: () => void): void {
    this.#depth++
    try {
      steps()
      if (this.#depth > 1) return
      this.#acknowledge()
      this.#guard.afterStep(this.#port.now(), this.#isAlone)
      this.#acknowledge()
    } finally {
      this.#depth--
    }
    if (this.#isClosed) return
    this.#write()
    if (!this.isHeld && this.#deferred.length + this.#calls.length > 0) this.#gather()
    const { isServing } = this
    if (isServing !== this.#isLeading) this.#port.leads((this.#isLeading = isServing))
  }
  /** The only voter applies its entries before they are on disk, so that their checksum is in the same write. */
  #acknowledge(): void {
    for (let message = this.#acks.shift(); message !== undefined; message = this.#acks.shift()) {
      this.#isAheadOfDisk = true
      this.step({ on: 'message', from: this.#spec.member, message })
    }
  }
  #do(effects: readonly ReplicaEffect<Sealed, Sealed>[]): void {
    let hasChanged = false
    /** Who gets the same message as the next one, and with that. */
    let alike: string[] = []
    for (const [at, effect] of effects.entries()) {
      switch (effect.do) {
        case 'persist':
        case 'snapshot':
          if (this.#spec.isDurable) this.#queue.add(effect)
          break
        case 'send':
          if (isSame(effect, effects[at + 1])) alike.push(effect.to)
          else if (alike.length > 0) {
            this.#sendAll([...alike, effect.to], effect.message)
            alike = []
          } else if (effect.ahead || this.#queue.isEmpty) this.#send(effect)
          else if (this.#isAlone && effect.to === this.#spec.member && effect.message.kind === 'accepted')
            this.#acks.push(effect.message)
          else this.#queue.sendBehind(effect)
          break
        case 'reply':
          this.#reply(effect.id as number, effect.outcome)
          break
        case 'members':
          this.#isAlone = this.#hasOnlyVote()
          hasChanged = true
          break
        case 'leader':
          hasChanged = true
          break
        default:
          effect satisfies never
      }
    }
    if (hasChanged) this.#port.changed(this.replica.leader, this.replica.status.voters)
  }
  #send({ to, message }: Send): void {
    const { member } = this.#spec
    if (to === member) this.step({ on: 'message', from: to, message })
    else if (message.kind === 'install' && nodeOf(to) !== nodeOf(member) && !fitsLink(message.snapshot))
      this.#withhold(to)
    else {
      const peer = this.#port.peer(to)
      if (peer !== undefined) peer.tell.receive(member, this.#shortened([peer], message))
    }
  }
  /** Entries, which others get, too. */
  #sendAll(to: readonly string[], message: LogMessage<Sealed>): void {
    const peers = to.map(member => this.#port.peer(member)).filter(peer => peer !== undefined)
    tellAlike(peers, 'receive', [this.#spec.member, this.#shortened(peers, message)])
  }
  #shortened(to: readonly Ref<Peer>[], message: LogMessage<Sealed>): LogMessage<Sealed> {
    const isLong = message.kind === 'accept' && message.entries.length > 1
    return this.#guard.annotate(isLong && this.#port.takeRuns(to) ? inRuns(message) : message)
  }
  /** It asks again and again: that is said once. */
  #withhold(to: string): void {
    if (this.#withheld.has(to)) return
    this.#withheld.add(to)
    const text = `the state has more than the ${MOST / 2 ** 20} MiB that another node can be given, so this replica cannot catch up`
    this.#port.warn(`${to}: ${text}`)
  }

  // ── the disk ──────────────────────────────────────────────────────────────────────────────────────────────────
  #write(): void {
    const writes = this.#queue.start()
    if (writes === undefined) return
    this.writes++
    this.#port.write(writes)
  }
  /** What was given to the disk last is there. */
  written(life: number): void {
    if (life !== this.#port.life) return
    const sends = this.#queue.finish()
    if (this.#queue.isEmpty) this.#isAheadOfDisk = false
    this.#write()
    this.#batch(() => {
      for (const one of sends) this.#send(one)
    })
  }
  /** The replica ends or moves in order. Gives what is still to be written, with a last snapshot. */
  close(): readonly StoreEffect<Sealed>[] {
    this.#isClosed = true
    this.#do(this.#guard.close())
    return this.#queue.waiting
  }

  // ── clients ───────────────────────────────────────────────────────────────────────────────────────────────────
  #request(
    client: Ref<Client>,
    what: Told[0],
    number: number,
    session?: number,
    key?: string,
    answer?: Sealed,
  ): number {
    this.#asked.set(++this.#requests, { client, what, number, session, key, answer })
    return this.#requests
  }
  submit(
    client: Ref<Client>,
    session: number,
    answered: number,
    first: number,
    commands: readonly (Sealed | undefined)[],
    keys: readonly KeyOf[] = NO_KEYS,
  ): void {
    let next = 0
    for (const [at, command] of commands.entries()) {
      const number = first + at
      if (this.#checked.divergence !== undefined) this.#submitDiverged(client, session, answered, number, command)
      else if (next < keys.length && keys[next]![0] === number)
        this.#submitKeyed(client, session, answered, command, keys[next++]!)
      else this.#calls.push({ id: this.#request(client, 'call', number, session), session, number, answered, command })
    }
    this.#gather()
  }
  /**
   * The client asks again while a repair is possible. After that, an ask is refused and its number is given up. A tell
   * goes into the log, because nobody would hear of its refusal: it takes effect when the group opens again.
   */
  #submitDiverged(client: Ref<Client>, session: number, answered: number, number: number, command?: Sealed): void {
    const refusal = this.#refusal('no')
    const id = this.#request(client, 'call', number, session, undefined, refusal)
    if (refusal === undefined) return this.#reply(id, { kind: 'full' })
    const read = command && this.machine.read(command)
    const isAsked = read === undefined || read[0] === 'begin' || (read[0] === 'call' && read[4])
    this.#calls.push({ id, session, number, answered, command: isAsked ? undefined : command })
  }
  #refusal(ran: Ran): Sealed | undefined {
    const text = this.#guard.repair.refusal(this.#port.now())
    return text === undefined ? undefined : this.machine.seal({ error: new GroupRefused(text, false, ran) })
  }
  /** Takes the place of a reply that a diverged state has given. */
  #withoutState(outcome: Outcome<Sealed>): Outcome<Sealed> {
    if (outcome.kind !== 'done' && outcome.kind !== 'read') return outcome
    const reply = this.#refusal(outcome.kind === 'read' ? 'no' : 'unknown')
    // 'full' would tell the client that the call is not in the log
    if (reply === undefined) return { kind: outcome.kind === 'read' ? 'full' : 'unknown' }
    return { ...outcome, reply }
  }
  /**
   * Replicas do not apply again what they have applied under its key. But those of an earlier release would, so it does
   * not get into the log twice: its number is given up, as that of a call of which nobody can say whether it has run.
   */
  #submitKeyed(
    client: Ref<Client>,
    session: number,
    answered: number,
    command: Sealed | undefined,
    [number, key, age, digest]: KeyOf,
  ): void {
    const { keyed } = this.machine
    const before = this.#asked.get(this.#keyed.get(key) ?? 0) as Asked | undefined
    const isOther = before !== undefined && (before.client.id !== client.id || before.number !== number)
    const answer = this.machine.answerTo(key, digest)
    const id = this.#request(client, 'call', number, session, key, answer)
    // what is under way, here or since an earlier leader, is known in a moment
    if (isOther || this.replica.isCatchingUp) return this.#reply(id, { kind: 'full' })
    const now = this.replica.logTime(this.#port.now())
    const isNew = answer === undefined && (age === undefined || keyed.hasAllSince(now - age, now))
    if (isNew) this.#keyed.set(key, id)
    this.#calls.push({ id, session, number, answered, command: isNew ? command : undefined })
  }
  /** By the leader itself: no client's, and right however often it is applied. */
  propose(command: Sealed): void {
    this.#calls.push(this.#ownCall(command))
    this.#gather()
  }
  #ownCall(command: Sealed, done?: Done): Call<Sealed> {
    if (done !== undefined) this.#asked.set(++this.#requests, done)
    return { id: done === undefined ? 0 : this.#requests, session: NOBODY, number: 0, answered: 0, command }
  }
  #gather(): void {
    if (this.#isSoon || this.isHeld) return
    this.#isSoon = true
    this.#port.soon()
  }
  flush(): void {
    this.#isSoon = false
    if (this.isHeld) return
    const deferred = this.#deferred
    this.#deferred = []
    this.#batch(() => {
      for (const request of deferred) request()
      this.#propose(this.#calls.splice(0))
    })
  }
  #propose(calls: Call<Sealed>[]): void {
    const checksum = this.#guard.takeChecksum()
    if (checksum !== undefined) calls.unshift(this.#ownCall(checksum))
    if (calls.length > 0) this.step({ on: 'propose', calls })
    this.#acknowledge()
  }
  /** Runs a request behind the calls that came before it, once the driver is not held. */
  inOrder(request: () => void): void {
    const calls = this.#calls.splice(0)
    this.#deferred.push(() => {
      this.#propose(calls)
      request()
    })
    this.flush()
  }
  open(client: Ref<Client>, number: number): void {
    this.step({ on: 'open', id: this.#request(client, 'open', number) })
  }
  read(client: Ref<Client>, number: number, query: Sealed, isStale: boolean): void {
    const id = this.#request(client, 'read', number)
    this.inOrder(() => {
      const isUnverified = this.#checked.divergence === undefined && !this.#guard.allowsStaleRead(this.#port.now())
      if (isStale && isUnverified) this.#reply(id, { kind: 'full' })
      else this.step({ on: 'read', id, query, isStale })
    })
  }
  /** Whoever waits for a late reply has to ask the leader. */
  turnAway(client: Ref<Client>): void {
    const leader = this.replica.leader === this.#spec.member ? undefined : this.replica.leader
    this.#reply(this.#request(client, 'waits', 0), { kind: 'not-leader', leader })
  }
  change(voters: readonly string[], done: Done): void {
    this.#asked.set(++this.#requests, (outcome: Outcome<Sealed>) => this.#whenReleased(() => done(outcome)))
    const { founders, options } = this.#spec
    // sizes are for so many: of others a majority decides
    const sizes = voters.length === founders.length ? options.quorums : undefined
    this.step({ on: 'reconfigure', id: this.#requests, voters, ...(sizes && { sizes }) })
  }
  /**
   * Gives its state when `command`, which changes nothing, has been decided: so all is in it that was acknowledged
   * before. A state that cannot be stored, or has diverged for good, comes as the last snapshot and the decided entries
   * behind it; `refusal` says the latter. Undefined where it does not lead, or may soon be repaired.
   */
  copy(command: Sealed, done: (stored: Stored<Sealed> | undefined, refusal: string | undefined) => void): void {
    const give = ({ kind }: Outcome<Sealed>): void => {
      const refusal = this.#guard.repair.refusal(this.#port.now())
      const all = kind === 'done' && (this.#checked.isVerified || refusal !== undefined) && this.replica.stored
      const stored = all ? { ...all, votes: all.votes.slice(0, all.decided + 1 - all.first) } : undefined
      this.#whenReleased(() => done(stored, refusal))
    }
    this.#calls.push(this.#ownCall(command, give))
    this.flush()
  }
  #whenReleased(then: () => void): void {
    if (this.isHeld) this.#deferred.push(then)
    else then()
  }
  leads(client: Ref<Client>): void {
    this.#curious.delete(client.id) // so that the first ones are those that have not asked for longest
    this.#curious.set(client.id, client)
    this.#asking.push(client)
    if (!this.replica.isLeading) this.step({ on: 'wanted' })
    if (this.#curious.size > MOST_CURIOUS) this.#curious.delete(this.#curious.keys().next().value!)
  }
  #reply(id: number, outcome: Outcome<Sealed>): void {
    const asked = this.#asked.get(id)
    if (asked === undefined) return
    this.#asked.delete(id)
    if (typeof asked === 'function') return asked(outcome)
    const { client, what, number, session, key, answer } = asked
    if (key !== undefined && this.#keyed.get(key) === id) this.#keyed.delete(key)
    if (this.#checked.divergence !== undefined) outcome = this.#withoutState(outcome)
    if (answer !== undefined && outcome.kind === 'skipped') outcome = { kind: 'done', reply: answer }
    let told = this.#told.get(client.id)
    if (told === undefined) this.#told.set(client.id, (told = { client, all: [] }))
    told.all.push(session === undefined ? [what, number, outcome] : [what, number, outcome, session])
  }
  /** At the end of each turn: tells clients what has become of their calls. */
  tell(self: AnyRef): void {
    this.#tellCurious(self)
    if (this.#told.size === 0 || this.isHeld) return
    const { member } = this.#spec
    const { leader } = this.replica
    const next = leader === member ? self : leader === undefined ? undefined : this.#port.peer(leader)
    const [{ life }, write, read] = [this.#port, this.#costs.write.ms, this.#costs.read.ms]
    for (const { client, all } of this.#told.values()) {
      if (write === undefined && read === undefined) client.tell.answers(life, next as Ref<Entry> | undefined, all)
      else client.tell.answers(life, next as Ref<Entry> | undefined, all, false, undefined, write, read)
    }
    this.#told = new Map()
  }
  /** Who leads, to those who have just asked; or to all, once there is another one. */
  #tellCurious(self: AnyRef): void {
    const { leader } = this.replica
    const isNew = leader !== this.#shown
    if (!isNew && this.#asking.length === 0) return
    const clients = isNew ? this.#curious.values() : this.#asking
    this.#asking = []
    if (leader === undefined) return void (this.#shown = undefined)
    const { promised } = this.replica.status
    const ref = leader === this.#spec.member ? self : this.#port.peer(leader)
    // it has heard of it only by others: they will be told by them, or later
    if (ref === undefined || promised?.node !== leader) return
    this.#shown = leader
    for (const client of clients) client.tell.answers(this.#port.life, ref as Ref<Entry>, [], false, promised)
  }
}

/** Whether another node can be given it. */
export function fitsLink(snapshot: Snapshot | undefined, votes: Stored<Sealed>['votes'] = []): boolean {
  const logged = votes.reduce((sum, { value }) => sum + (value.kind === 'command' ? value.command.bytes.length : 0), 0)
  return (snapshot === undefined ? 0 : bytesOf(snapshot)) + logged <= MOST
}
function bytesOf({ state, sessions }: Snapshot): number {
  const replies = sessions.flatMap(one => one.replies.map(([, reply]) => reply as Sealed))
  return replies.reduce((sum, { bytes }) => sum + bytes.length, (state as Sealed).bytes.length)
}
/** Whether both are the same entries, for two replicas. */
function isSame<R>(sent: ReplicaEffect<Sealed, R> & { do: 'send' }, next?: ReplicaEffect<Sealed, R>): boolean {
  return sent.message.kind === 'accept' && next?.do === 'send' && next.message === sent.message
}
