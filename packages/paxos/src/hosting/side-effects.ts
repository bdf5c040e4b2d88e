// The side effects of a group, which its leader carries out: tells to other actors, late replies, watches, timers, and
// lines for the log.
//
// Invariants: nothing is carried out by a replica that does not lead. What is told is told in order, and again by the
// next leader where no command has said that it has arrived; by its number the receiver's thread knows what it has had,
// and drops that. A timer calls only by way of the log.
import type { AnyRef, Context, Ref, Timer } from '@troupe/actors'
import { seal, type Sealed, watchAs } from '@troupe/actors/hosting'
import type { Command } from './command.ts'
import type { GroupMachine, Outgoing } from './machine.ts'
import type { Client } from './replica-driver.ts'
import { routeOf, TellSender } from './tell-sender.ts'

export class SideEffects {
  readonly #group: string
  readonly #self: AnyRef
  readonly #ctx: Context
  readonly #machine: GroupMachine
  /** By the log's time, which may be far from this node's own: timers are set by it. */
  readonly #now: () => number
  readonly #propose: (command: Command) => void
  #isLeading = false
  /** The last number that was told, and the last that is waited for, or was, to arrive. */
  #told = 0
  #awaited = 0
  #isArriving = false
  /** A backup saves the groups (tell-pause.ts); and the next tell is one that has to wait for its end. */
  #isPaused = false
  #isBlocked = false
  /** Of this term, from its first tell on. */
  #sender: TellSender | undefined = undefined
  readonly #watched = new Map<string, AnyRef>()
  /** The machine's count of changes to what it watches, when this last looked. */
  #watching = -1
  /** Who waits for a late reply. */
  readonly #waiting = new Map<number, Ref<Client>>()
  #timer: Timer | undefined = undefined
  #timerDue = Infinity

  /** `group`: a name that no other group has had, or will have. */
  constructor(
    group: string,
    self: AnyRef,
    ctx: Context,
    machine: GroupMachine,
    now: () => number,
    propose: (command: Command) => void,
  ) {
    this.#group = group
    this.#self = self
    this.#ctx = ctx
    this.#machine = machine
    this.#now = now
    this.#propose = propose
  }

  leads(isLeading: boolean): void {
    this.#isLeading = isLeading
    this.#told = 0
    this.#awaited = 0
    this.#isArriving = false
    this.#isBlocked = false
    this.#sender?.stop()
    this.#sender = undefined
    if (isLeading) return
    for (const ref of this.#watched.values()) this.#ctx.unwatch(ref)
    this.#watched.clear()
    this.#watching = -1
    this.#waiting.clear()
    this.#ctx.cancel(this.#timer)
    this.#timer = undefined
    this.#timerDue = Infinity
  }

  /** While it is paused, it sends no tell to a group, nor any behind such a tell, and forgets none. */
  pause(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#isBlocked = false
  }

  /** After a turn: whatever is new. */
  carryOut(): void {
    const { logged } = this.#machine
    if (logged.length > 0) this.#machine.logged = []
    if (!this.#isLeading) return
    for (const { level, text, data } of logged) this.#ctx.log[level](text, data)
    this.#tell()
    this.#settle()
    this.#watch()
    this.#arm()
  }

  #tell(): void {
    const { outgoing } = this.#machine
    const last = outgoing.at(-1)?.number ?? 0
    if (last > this.#told && !this.#isBlocked) {
      const from = outgoing.findLastIndex(({ number }) => number <= this.#told) + 1
      for (const { number, wanted } of outgoing.slice(from)) {
        this.#isBlocked = this.#isPaused && wanted.do === 'tell' && routeOf(wanted.to) === 'replicated'
        if (this.#isBlocked) break
        this.#send(number, wanted)
        this.#told = number
      }
    }
    if (!this.#isPaused && !this.#isArriving && this.#awaited < this.#told) this.#await()
  }
  #await(): void {
    this.#isArriving = true
    const upTo = (this.#awaited = this.#told)
    const arrived = this.#sender?.arrived() ?? Promise.resolve(true)
    this.#ctx.pipe(
      arrived.then(hasArrived => (hasArrived ? upTo : 0)),
      'arrived',
    )
  }
  /** What was told up to there has arrived; 0: an earlier term has stopped waiting. */
  arrived(upTo: number): void {
    if (upTo === 0) return
    this.#isArriving = false
    if (this.#isPaused) this.#awaited = 0
    else if (this.#isLeading) this.#propose(['arrived', upTo])
  }

  /** A client waits for these; it is told of those that are there already, or at least that somebody has heard. */
  waits(client: Ref<Client>, late: readonly number[]): void {
    // one whose client has it by now may be wanted again, by way of another
    const again: [number, Sealed][] = []
    for (const number of late) {
      const known = this.#machine.late.has(number) ? undefined : this.#machine.keyed.ofLate(number)
      if (known === undefined) this.#waiting.set(number, client)
      else again.push([number, known])
    }
    if (!late.some(number => this.#machine.late.has(number))) client.tell.settled(again)
  }
  #settle(): void {
    const { late } = this.#machine
    if (late.size === 0 || this.#waiting.size === 0) return
    const told = new Map<string, { client: Ref<Client>; all: [number, Sealed][] }>()
    for (const [number, answer] of late) {
      const client = this.#waiting.get(number)
      if (client === undefined) continue
      this.#waiting.delete(number)
      let one = told.get(client.id)
      if (one === undefined) told.set(client.id, (one = { client, all: [] }))
      one.all.push([number, seal(this.#ctx, answer)])
    }
    for (const { client, all } of told.values()) client.tell.settled(all)
  }

  #watch(): void {
    const { watching } = this.#machine
    if (watching === this.#watching) return
    this.#watching = watching
    const wanted = this.#machine.watched
    const ids = new Set(wanted.map(({ id }) => id as string))
    for (const [id, ref] of this.#watched) {
      if (ids.has(id)) continue
      this.#ctx.unwatch(ref)
      this.#watched.delete(id)
    }
    for (const ref of wanted) {
      if (this.#watched.has(ref.id)) continue
      this.#watched.set(ref.id, ref)
      watchAs(this.#ctx, this.#self, ref, 'ended', ref.id)
    }
  }

  #arm(): void {
    const { due } = this.#machine
    if (due === this.#timerDue) return
    this.#ctx.cancel(this.#timer)
    this.#timerDue = due
    this.#timer = due === Infinity ? undefined : this.#ctx.after(Math.max(0, due - this.#now()), 'due')
  }
  due(): void {
    this.#timerDue = Infinity
    if (this.#isLeading) this.#propose(['due'])
  }

  #send(number: number, wanted: Outgoing['wanted']): void {
    if (wanted.do === 'tell') {
      const { to, method, args } = wanted
      this.#sender ??= new TellSender(this.#group, this.#ctx)
      return this.#sender.send(to, [number, method, args, this.#self])
    }
    const { reply, outcome } = wanted
    if ('error' in outcome) reply.reject(outcome.error)
    else reply.resolve(outcome.value)
  }
}
