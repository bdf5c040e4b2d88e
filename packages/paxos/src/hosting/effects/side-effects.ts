// Carries out a group's side effects on its leader: tells to other actors, deferred replies, watches, timers and log
// lines.
//
// Invariants:
// - Only the leader carries out side effects.
// - Tells are sent in order. The next leader resends those whose delivery no command has confirmed.
// - The receiver's thread drops duplicate tells by their numbers.
// - A timer runs its handler only through a log entry.
import type { AnyRef, Context, Ref, Timer } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import { isPersistent, seal, watchAs } from '@troupe/actors/internal'
import type { Command } from '../machine/command.ts'
import type { GroupMachine, Outgoing } from '../machine/machine.ts'
import type { ReplicaClient } from '../replica-messages.ts'
import { routeOf, TellSender } from './tell-sender.ts'

export class SideEffects {
  readonly #group: string
  readonly #self: AnyRef
  readonly #ctx: Context
  readonly #machine: GroupMachine
  /**
   * Returns the time by the timestamps of log entries, which timers are set by. It may differ greatly from this node's
   * clock.
   */
  readonly #now: () => number
  readonly #propose: (command: Command) => void
  #isLeading = false
  /**
   * The number of the last outgoing message sent in this term as leader. `#awaited` is the last one for which a
   * confirmation of delivery was requested.
   */
  #lastSent = 0
  #awaited = 0
  #isArriving = false
  /** True during a backup (tell-pause.ts). `#isBlocked` is true if the next tell must wait until the backup ends. */
  #isPaused = false
  #isBlocked = false
  /** Sends and retries the group's tells during this term as leader. Created with the term's first tell. */
  #sender: TellSender | undefined = undefined
  readonly #watched = new Map<string, AnyRef>()
  /**
   * The state machine's count of changes to its watched actors, as of the last time that the leader updated its real
   * watches to match.
   */
  #watchVersion = -1
  /** The client that waits for each deferred reply, by the reply's number. */
  readonly #waiting = new Map<number, Ref<ReplicaClient>>()
  #timer: Timer | undefined = undefined
  #timerDue = Infinity

  /** `group` is the sender name by which receivers deduplicate this actor's tells, so no later group may reuse it. */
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
    this.#lastSent = 0
    this.#awaited = 0
    this.#isArriving = false
    this.#isBlocked = false
    this.#sender?.stop()
    this.#sender = undefined
    if (isLeading) return
    for (const ref of this.#watched.values()) this.#ctx.unwatch(ref)
    this.#watched.clear()
    this.#watchVersion = -1
    this.#waiting.clear()
    this.#ctx.cancel(this.#timer)
    this.#timer = undefined
    this.#timerDue = Infinity
  }

  /**
   * Pauses or resumes for a backup. While paused, the leader holds back the next tell to a replicated or persistent actor
   * and all messages after it, and records no delivery in the log.
   */
  pause(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#isBlocked = false
  }

  /** Carries out the side effects that are new since the last call. Call this after each turn. */
  carryOut(): void {
    if (this.#machine.logged.length > 0) this.writeLogLines(this.#ctx)
    if (!this.#isLeading) return
    this.#sendOutgoing()
    this.#sendDeferredReplies()
    this.#updateWatches()
    this.#armTimer()
  }
  /** Unlike other side effects, log lines are no part of the state. So a leader must also write them when it stops. */
  writeLogLines({ log }: Pick<Context, 'log'>): void {
    const logged = this.#machine.logged.splice(0)
    if (this.#isLeading) for (const { level, text, data } of logged) log[level](text, data)
  }

  #sendOutgoing(): void {
    const { outgoing } = this.#machine
    const last = outgoing.at(-1)?.number ?? 0
    if (last > this.#lastSent && !this.#isBlocked) {
      const from = outgoing.findLastIndex(({ number }) => number <= this.#lastSent) + 1
      for (const { number, wanted: effect } of outgoing.slice(from)) {
        this.#isBlocked =
          this.#isPaused && effect.do === 'tell' && (routeOf(effect.to) === 'replicated' || isPersistent(effect.to))
        if (this.#isBlocked) break
        this.#send(number, effect)
        this.#lastSent = number
      }
    }
    if (!this.#isPaused && !this.#isArriving && this.#awaited < this.#lastSent) this.#await()
  }
  #await(): void {
    this.#isArriving = true
    const upTo = (this.#awaited = this.#lastSent)
    const arrived = this.#sender?.arrived() ?? Promise.resolve(true)
    this.#ctx.pipe(
      arrived.then(hasArrived => (hasArrived ? upTo : 0)),
      'arrived',
    )
  }
  /**
   * Proposes a log entry saying that the outgoing messages up to `upTo` were delivered, unless a backup has paused this
   * replica. 0 means that the wait began in an earlier term, and is ignored.
   */
  arrived(upTo: number): void {
    if (upTo === 0) return
    this.#isArriving = false
    if (this.#isPaused) this.#awaited = 0
    else if (this.#isLeading) this.#propose(['arrived', upTo])
  }

  /**
   * Subscribes a client to deferred replies. The client gets those that are ready, or else an empty acknowledgement.
   */
  waits(client: Ref<ReplicaClient>, numbers: readonly number[]): void {
    // a deferred reply that was already acknowledged and dropped may be requested again, when its call is repeated with
    // the same idempotency key through another client
    const ready: [number, Sealed][] = []
    for (const number of numbers) {
      const known = this.#machine.deferredReplies.has(number) ? undefined : this.#machine.keyed.deferredReply(number)
      if (known === undefined) this.#waiting.set(number, client)
      else ready.push([number, known])
    }
    if (!numbers.some(number => this.#machine.deferredReplies.has(number))) client.tell.settled(ready)
  }
  #sendDeferredReplies(): void {
    const { deferredReplies } = this.#machine
    if (deferredReplies.size === 0 || this.#waiting.size === 0) return
    const batches = new Map<string, { client: Ref<ReplicaClient>; all: [number, Sealed][] }>()
    for (const [number, answer] of deferredReplies) {
      const client = this.#waiting.get(number)
      if (client === undefined) continue
      this.#waiting.delete(number)
      let batch = batches.get(client.id)
      if (batch === undefined) batches.set(client.id, (batch = { client, all: [] }))
      batch.all.push([number, seal(this.#ctx, answer)])
    }
    for (const { client, all } of batches.values()) client.tell.settled(all)
  }

  #updateWatches(): void {
    const { watchVersion } = this.#machine
    if (watchVersion === this.#watchVersion) return
    this.#watchVersion = watchVersion
    const watched = this.#machine.watched
    const ids = new Set(watched.map(({ id }) => id as string))
    for (const [id, ref] of this.#watched) {
      if (ids.has(id)) continue
      this.#ctx.unwatch(ref)
      this.#watched.delete(id)
    }
    for (const ref of watched) {
      if (this.#watched.has(ref.id)) continue
      this.#watched.set(ref.id, ref)
      watchAs(this.#ctx, this.#self, ref, 'ended', ref.id)
    }
  }

  #armTimer(): void {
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

  #send(number: number, effect: Outgoing['wanted']): void {
    if (effect.do === 'tell') {
      const { to, method, args } = effect
      this.#sender ??= new TellSender(this.#group, this.#ctx)
      return this.#sender.send(to, [number, method, args, this.#self])
    }
    const { reply, outcome } = effect
    if ('error' in outcome) reply.reject(outcome.error)
    else reply.resolve(outcome.value)
  }
}
