// An actor's feed: what it has said, and who follows it. A follower is an actor as well: one that listens for a
// program, or a gateway, or one that follows by itself (hearing.ts).
//
// Invariants: events are numbered when their turn has ended well, and told then, in order; a follower hears each once,
// or by the numbers that some are missing. The feed is a part of the actor: it moves, is in its checkpoints, and
// outlives a restart. It tells by refs that the actor holds, so a replicated actor's is the same on each replica, and
// is told by whoever leads.
import type { ActorRef } from '../actors/ref.ts'
import { RoutedRef } from '../actors/keyed-ref.ts'
import type { Identity } from '../actors/caller.ts'
import { GONE, HEARD, STORE } from '../behaviors/built-in.ts'
import type { Cell } from '../turns/cell.ts'
import type { Context } from '../context/context.ts'
import { type After, bornAt, History, type Said } from './history.ts'
import type { Followed } from '../turns/followed.ts'
import { announce } from './presence.ts'
import { watch } from '../supervision/death-watch.ts'
import type { Turn } from '../turns/turn.ts'
import { sealedBy } from '../values/sealed.ts'

/** What a follower wants. Only the first message says `begin`; later ones, what is new. */
export interface Wish {
  readonly begin?: true
  /** Where to go on. */
  readonly after?: After
  /** Who follows by way of it, each by a number; and the numbers of those who do no more. */
  readonly here?: readonly (readonly [number: number, who: Identity | undefined])[]
  readonly gone?: readonly number[]
  /** To hear once when something may have changed. */
  readonly armed?: boolean
  /** `checksumOf` all who are here. If the actor has another one, a message was lost. */
  readonly checksum?: string
}
/** What a follower is told. */
export interface News {
  /** The id of the last event so far. */
  readonly at: string
  /** The last of them; there may be none. */
  readonly events: readonly Said[]
  readonly missed?: boolean
  readonly changed?: boolean
  /** Numbers of those who have been dismissed. */
  readonly out?: readonly number[]
  /** A turn has called `dismiss`, and has not tested those with higher numbers than this: they had not arrived. */
  readonly testedUpTo?: number
  /** The actor does not know this follower, or has ended: it has to begin again. */
  readonly lost?: true
  /** With `lost`: the actor has ended, and `at` is its very last event. */
  readonly ended?: true
}
interface Follower {
  readonly ref: ActorRef
  readonly token: number
  /** The number of the last event that it was told. */
  told: number
  armed: boolean
  missed: boolean
  /** It has asked, and is told whatever there is. */
  isNew: boolean
  readonly here: Map<number, Identity | undefined>
  out: number[]
  testedUpTo: number | undefined
  /** It waits for a notice of change that has been sent already, and may have been lost. */
  isStale: boolean
}
interface Pending {
  readonly turn: Turn | undefined
  readonly said?: Said
  /** Who is to store it, until that has been told. */
  to?: { readonly store: ActorRef; readonly event: Uint8Array; readonly logTime: number | undefined } | undefined
  readonly out?: { readonly of: Follower; readonly numbers: readonly number[]; readonly testedUpTo: number }
}
/** Plain data. */
export type FeedData = readonly [
  born: string,
  last: number,
  kept: Said[],
  followers: readonly (readonly [
    ref: ActorRef,
    token: number,
    told: number,
    armed: boolean,
    here: readonly (readonly [number, Identity | undefined])[],
  ])[],
]

const keyOf = (ref: ActorRef, token: number): string => `${token} ${ref.id}`

export function checksumOf(here: ReadonlyMap<number, unknown>): string {
  return `${here.size} ${here.keys().reduce((sum, number) => sum + number, 0)}`
}

export class Feed implements Followed {
  readonly #cell: Cell
  readonly #history: History
  readonly #followers = new Map<string, Follower>()
  #pending: Pending[] = []
  /** The events since the last `speak`. One turn may emit more than the history keeps. */
  #unsent: Said[] = []
  #hasChanged = false
  #hasLifeEnded = false

  private constructor(cell: Cell, history: History) {
    this.#cell = cell
    this.#history = history
  }
  /** That of the actor whose turn it is, made now where it has none. */
  static of(ctx: Context, cell: Cell): Feed {
    const { more } = cell
    return (more.feed ??= new Feed(cell, new History(bornAt(ctx.random())))) as Feed
  }
  /** One that has come with its actor. `isOld`: there may have been events since, whose numbers must not come again. */
  static from(cell: Cell, [born, last, kept, followers]: FeedData, isOld: boolean): Feed {
    const feed = new Feed(cell, new History(isOld ? bornAt(cell.core.platform.random()) : born, last, kept))
    for (const [ref, token, told, armed, here] of followers)
      feed.#followers.set(keyOf(ref, token), { ...fresh(ref, token), told, armed, here: new Map(here), isNew: isOld })
    return feed
  }
  data(): FeedData {
    const { born, last, kept } = this.#history
    const followers = [...this.#followers.values()].map(({ ref, token, told, armed, here }) => {
      return [ref, token, told, armed, [...here]] as const
    })
    return [born, last, kept, followers]
  }

  // ── turns ─────────────────────────────────────────────────────────────────────────────────────────────────────

  /** `logTime`: of a replicated actor's turn. It lets the store tell a new event from a retry (nats/duplicates.ts). */
  say(turn: Turn | undefined, name: string, data: unknown, store?: ActorRef, logTime?: number): void {
    const { core } = this.#cell
    const said: Said = [name, core.copyFor(data, core, `${name}: data`)]
    this.#pending.push({ turn, said, to: store && { store, event: sealedBy(core, data).bytes, logTime } })
  }
  count(turn: Turn | undefined): number {
    return this.#pending.filter(one => one.turn === turn).length
  }
  store(turn: Turn | undefined): Promise<unknown> | undefined {
    if (this.#pending.length === 0) return undefined
    const stores = new Map<string, { store: ActorRef; events: Uint8Array[]; logTime: number | undefined }>()
    for (const one of this.#pending) {
      if (one.turn !== turn || one.to === undefined) continue
      const { store, event, logTime } = one.to
      one.to = undefined
      const known = stores.get(store.id)
      if (known === undefined) stores.set(store.id, { store, events: [event], logTime })
      else known.events.push(event)
    }
    if (stores.size === 0) return undefined
    const all = [...stores.values()]
    if (this.#cell.extra!.recorded === undefined)
      return Promise.all(
        all.map(({ store, events }) => store.bound(undefined, { deadline: Infinity }).askUnknown(STORE, [events])),
      )
    // whoever leads the replicas tells it, until it is stored
    for (const { store, events, logTime } of all) store.bound(this.#cell).tellUnknown(STORE, [events, logTime])
    return undefined
  }
  dismiss(turn: Turn | undefined, test: (who: Identity) => boolean): void {
    for (const of of this.#followers.values()) {
      if (!listens(of.ref)) continue
      const numbers = [...of.here].flatMap(([number, who]) => (who !== undefined && test(who) ? [number] : []))
      const testedUpTo = of.here.keys().reduce((highest, number) => Math.max(highest, number), 0)
      this.#pending.push({ turn, out: { of, numbers, testedUpTo } })
    }
  }
  forget(turn?: Turn, count = 0): void {
    let own = 0
    this.#pending = this.#pending.filter(one => (turn !== undefined && one.turn !== turn) || own++ < count)
  }
  keep(turn: Turn | undefined, isReadonly: boolean): void {
    if (!isReadonly) this.#hasChanged = true
    if (this.#pending.length === 0) return
    const own = this.#pending.filter(one => one.turn === turn)
    if (own.length === 0) return
    this.#pending = this.#pending.filter(one => one.turn !== turn)
    for (const { said, out } of own) {
      if (said !== undefined) {
        this.#history.add(said)
        this.#unsent.push(said)
      }
      if (out === undefined) continue
      const { of, numbers, testedUpTo } = out
      of.testedUpTo ??= testedUpTo
      for (const number of numbers) if (this.#leave(of, number)) of.out.push(number)
    }
    this.#cell.extra!.touch()
  }
  /** The actor restarts or stops. That ends its watches, and its state with all that it knew of who is here. */
  lifeEnded(): void {
    this.#hasLifeEnded = true
  }
  begun(): void {
    const cell = this.#cell
    for (const [key, { ref, here }] of this.#hasLifeEnded ? this.#followers : []) {
      if (listens(ref)) watch(cell, ref.actor, cell.methodNamed(GONE), [])
      for (const [number, who] of here) announce(cell, 'join', who, key, number)
    }
    this.#hasLifeEnded = false
    this.#hasChanged = true
    this.speak()
  }

  // ── followers ─────────────────────────────────────────────────────────────────────────────────────────────────

  follow(ctx: Context, ref: ActorRef, token: number, wish: Wish): void {
    const { begin, after, here = [], gone = [], armed, checksum } = wish
    const key = keyOf(ref, token)
    let follower = this.#followers.get(key)
    const isInStep = follower !== undefined && (checksum === undefined || checksum === checksumOf(follower.here))
    if (!isInStep && begin !== true) return tell(ref, token, { at: this.#history.id, events: [], lost: true })
    if (follower === undefined) {
      follower = fresh(ref, token)
      this.#followers.set(key, follower)
      if (listens(ref)) ctx.watch(ref, GONE)
    }
    if (begin === true) {
      const staying = new Map(here)
      for (const number of follower.here.keys()) if (!staying.has(number)) this.#leave(follower, number)
    } else if (after !== undefined && armed === true) follower.isStale = !follower.armed
    if (after !== undefined) {
      const { number, missed } = this.#history.since(after)
      Object.assign(follower, { told: number, missed, isNew: true })
    }
    for (const [number, who] of here) this.#join(follower, number, who)
    for (const number of gone) this.#leave(follower, number)
    if (armed !== undefined) follower.armed = armed
    this.#cell.extra!.touch()
  }
  unfollow(ref: ActorRef, token: number): void {
    this.#drop(keyOf(ref, token))
  }
  /** A follower has ended, with all that it follows for. */
  gone(id: string): void {
    for (const [key, { ref }] of this.#followers) if (ref.id === id) this.#drop(key)
  }
  #drop(key: string): void {
    const follower = this.#followers.get(key)
    if (follower === undefined) return
    this.#followers.delete(key)
    for (const number of follower.here.keys()) this.#leave(follower, number)
    this.#cell.extra!.touch()
  }
  #join({ ref, token, here }: Follower, number: number, who: Identity | undefined): void {
    if (here.has(number)) return
    here.set(number, who)
    this.#hasChanged = true
    announce(this.#cell, 'join', who, keyOf(ref, token), number)
  }
  /** Returns whether that page was here. */
  #leave({ ref, token, here }: Follower, number: number): boolean {
    const who = here.get(number)
    if (!here.delete(number)) return false
    this.#hasChanged = true
    announce(this.#cell, 'leave', who, keyOf(ref, token), number)
    return true
  }
  /** Whether a program or a gateway follows. Actors do not count: nobody notices when such a follower ends. */
  get hasListeners(): boolean {
    return this.#followers.values().some(({ ref }) => listens(ref))
  }

  here(kind: string): Identity[] {
    const all = [...this.#followers.values()].flatMap(({ here }) => [...here.values()])
    return all.filter(who => who?.['~identity'] === kind) as Identity[]
  }

  speak(): void {
    const { id, last } = this.#history
    const hasChanged = this.#hasChanged
    this.#hasChanged = false
    for (const [key, follower] of this.#followers) {
      const { ref, token, told, missed, isNew, out, testedUpTo } = follower
      const changed = (hasChanged || follower.isStale) && follower.armed
      if (told === last && !changed && !isNew && testedUpTo === undefined) continue
      if (this.#isUnreachable(ref)) {
        this.#drop(key)
        continue
      }
      const news = { at: id, events: this.#eventsAfter(told), ...(missed && { missed }), ...(changed && { changed }) }
      if (changed) follower.armed = false
      Object.assign(follower, { told: last, isNew: false }, nothingToTell())
      tell(ref, token, testedUpTo === undefined ? news : { ...news, out, testedUpTo })
    }
    if (this.#unsent.length > 0) this.#unsent = []
    if (this.#hasChanged) this.speak() // pages have left with an unreachable follower
  }
  over(): void {
    const { id } = this.#history
    for (const { ref, token, told } of this.#followers.values())
      tell(ref.bound(undefined), token, { at: id, events: this.#eventsAfter(told), lost: true, ended: true })
    this.#followers.clear()
  }
  #eventsAfter(number: number): Said[] {
    const isUpToDate = number === this.#history.last - this.#unsent.length
    return isUpToDate ? this.#unsent : this.#history.after(number)
  }
  /** A replica does not look: what it finds here must be the same everywhere. */
  #isUnreachable(ref: ActorRef): boolean {
    const { core, extra } = this.#cell
    if (ref instanceof RoutedRef || extra?.recorded !== undefined) return false
    const address = core.routes.of(ref.address)
    return address.present === undefined && core.unreachable(address) !== undefined
  }
}

const fresh = (ref: ActorRef, token: number): Follower => {
  return { ref, token, told: 0, armed: false, isNew: true, here: new Map(), ...nothingToTell() }
}
const nothingToTell = () => ({ missed: false, isStale: false, out: [] as number[], testedUpTo: undefined })

/** The name of the actor that listens for the programs of a thread. */
export const LISTENER = '~listener'
/** Others follow by themselves: what is said to them once they have ended reaches nobody, and is no loss. */
const listens = ({ address }: ActorRef): boolean => address.protocol.name === LISTENER
function tell(ref: ActorRef, token: number, news: News): void {
  ref.tellUnknown(HEARD, [token, news])
}
