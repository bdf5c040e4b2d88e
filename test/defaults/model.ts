// What an actor should do, as a plain object with a queue: it handles each call once, in order, and keeps its count.
import type { Entry } from './actors.ts'
import { type Actor, TICK_MS, type Work } from './program.ts'

/** A timer, a pipe or an event that is due for this long has been handled. One that is younger may end with its actor. */
const GRACE_MS = 5_000

export interface Violation {
  readonly rule: string
  readonly detail: string
}
/** A call of a handler that does not come from the queue. */
interface SelfCall {
  readonly kind: Entry['kind']
  readonly id: number
  readonly dueAt: number
  isCertain: boolean | undefined
}

/** The calls that an actor has counted, each with the count that it has reached. */
class Counter {
  readonly handled: { readonly id: number; readonly count: number }[] = []
  count = 0

  add(id: number): number {
    this.handled.push({ id, count: ++this.count })
    return this.count
  }

  compare(name: string, journal: readonly Entry[]): Violation[] {
    const seen = journal.filter(({ actor, kind }) => actor === name && kind === 'call')
    const violation = (rule: string, detail: string): Violation[] => [{ rule, detail: `${name}: ${detail}` }]
    for (const [index, { id, count }] of this.handled.entries()) {
      const times = seen.filter(entry => entry.id === id).length
      if (times !== 1) return violation(times === 0 ? 'a message is lost' : 'a message runs twice', `call ${id}`)
      if (seen[index]!.id !== id) return violation('messages change their order', `call ${id}`)
      if (seen[index]!.count !== count) return violation('a state is lost', `call ${id} should count ${count}`)
    }
    return seen.length === this.handled.length ? [] : violation('a failed call counts', `call ${seen.at(-1)!.id}`)
  }
}

export class ActorModel {
  readonly #actor: Actor
  readonly #counter = new Counter()
  readonly #child = new Counter()
  readonly #selfCalls: SelfCall[] = []
  /** When the queue will be empty. */
  #idleAt = 0
  #isFollowing = false
  /** The times at which the actor has started, and has been told to end. */
  readonly #lives: { readonly from: number; to: number }[] = []

  constructor(actor: Actor) {
    this.#actor = actor
  }

  /** Called when the actor has started, or has started again after a stop. */
  start(now: number): void {
    if (this.#lives.at(-1)?.to === Infinity) return
    this.#lives.push({ from: now, to: Infinity })
    this.#isFollowing ||= this.#actor.hasStartedHook
  }

  /** Queues a call. Returns its reply, or undefined if it fails. */
  call(id: number, work: Work, now: number): number | undefined {
    this.#idleAt = Math.max(this.#idleAt, now)
    switch (work.do) {
      case 'throw':
      case 'reject':
      case 'refuse':
      case 'askFailingChild':
      case 'hang':
        return undefined
      case 'count':
        break
      case 'follow':
        this.#isFollowing = true
        break
      case 'sleep':
        this.#idleAt += work.ms
        break
      case 'after':
      case 'pipe':
        this.#expect(work.do === 'after' ? 'timer' : 'pipe', id, this.#idleAt + work.ms)
        break
      case 'tellChild':
        this.#child.add(id)
    }
    return this.#counter.add(id)
  }

  publish(id: number, now: number): void {
    if (this.#isFollowing) this.#expect('event', id, Math.max(this.#idleAt, now))
  }

  /** Called for a stop, and for the end of the program. Only a persistent key keeps its count. */
  end(now: number): void {
    for (const call of this.#selfCalls) call.isCertain ??= call.dueAt + GRACE_MS < now
    const life = this.#lives.at(-1)!
    life.to = Math.min(life.to, now)
    this.#isFollowing = false
    if (this.#actor.host !== 'persistent') this.#counter.count = this.#child.count = 0
  }

  compare(journal: readonly Entry[]): Violation[] {
    const { name } = this.#actor
    const own = journal.filter(({ actor }) => actor === name)
    return [
      ...this.#counter.compare(name, journal),
      ...this.#child.compare(`${name}/child`, journal),
      ...[...this.#compareSelfCalls(own), ...this.#compareTicks(own)].map(({ rule, detail }) => ({
        rule,
        detail: `${name}: ${detail}`,
      })),
    ]
  }

  #expect(kind: Entry['kind'], id: number, dueAt: number): void {
    this.#selfCalls.push({ kind, id, dueAt, isCertain: undefined })
  }

  *#compareSelfCalls(journal: readonly Entry[]): Iterable<Violation> {
    for (const { kind, id, isCertain } of this.#selfCalls) {
      const times = journal.filter(entry => entry.kind === kind && entry.id === id).length
      const subject = kind === 'event' ? 'an event' : `a ${kind}`
      if (times > 1) yield { rule: `${subject} is doubled`, detail: `${kind} ${id}` }
      if (times === 0 && isCertain) yield { rule: `${subject} is lost`, detail: `${kind} ${id}` }
    }
    const events = journal.filter(({ kind }) => kind === 'event').map(({ id }) => id)
    if (events.some((id, index) => id < events[index - 1]!))
      yield { rule: 'events change their order', detail: events.join() }
  }

  /** A busy actor skips ticks, but it never gets more than one for each interval, and gets some in each quiet life. */
  *#compareTicks(journal: readonly Entry[]): Iterable<Violation> {
    const ticks = journal.filter(({ kind }) => kind === 'tick').map(({ id }) => id)
    if (ticks.some((time, index) => time - ticks[index - 5]! < 3.5 * TICK_MS))
      yield { rule: 'an interval is doubled', detail: ticks.join() }
    const { from, to } = this.#lives.at(-1)!
    const isQuietAtEnd = Math.max(from, this.#idleAt) + GRACE_MS < to
    if (this.#actor.hasStartedHook && isQuietAtEnd && !ticks.some(time => time > to - GRACE_MS))
      yield { rule: 'an interval is lost', detail: `the last tick came at ${ticks.at(-1)}, and the end at ${to}` }
  }
}
