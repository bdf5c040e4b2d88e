// How far the changes of a copy have come: on whose disks each one is, and who waits for that.
//
// Invariants: nobody is told of a change before it is on this copy's disk. A caller is answered once `write` disks have
// all that its turn has changed; where fewer can be reached, once all of those have it. A change that is not safe yet
// goes along with the next one of its key: who gets that one need not ask for what is in front of it.
import type { Part } from '../../mergeable/mergeable.ts'
import { type Event, hasSeen, type Seen } from '../../mergeable/seen.ts'
import type { Message } from './messages.ts'

/** Hears how many disks have what was changed; 0 where nothing was. */
export type Answered = (copies: number) => void
type Send = (to: string, message: Message) => void

/** What somebody can reach: itself, and others that may have a copy. */
export interface Reach {
  /** In the order in which they are to have what changes. */
  readonly nodes: readonly string[]
  /** So many of the first ones are to have all of it. */
  readonly owners: number
  /** Nobody who may have a copy is out of reach. */
  readonly isWhole: boolean
}
export interface Change {
  readonly part: Part
  readonly event: Event
  /** The save that has it. */
  readonly save: number
  readonly on: Set<string>
  readonly told: Set<string>
  /** It has been on as many disks as could be reached then. */
  isSafe: boolean
}
/** What a turn has changed. */
export class Turn {
  #changes: Change[] = []
  /** On so many disks is what is not in there any more. */
  #copies = Infinity

  add(change: Change): void {
    this.#changes = this.#changes.filter(({ isSafe, on }) => {
      if (isSafe) this.#copies = Math.min(this.#copies, on.size)
      return !isSafe
    })
    this.#changes.push(change)
  }
  /** Another turn that has changed the same so far. */
  fork(): Turn {
    const turn = new Turn()
    turn.#changes = [...this.#changes]
    turn.#copies = this.#copies
    return turn
  }
  get changes(): readonly Change[] {
    return this.#changes
  }
  /** So many disks have all of it; 0 where it has changed nothing. */
  get copies(): number {
    const copies = Math.min(this.#copies, ...this.#changes.map(({ on }) => on.size))
    return copies === Infinity ? 0 : copies
  }
}
interface Waiting {
  readonly save: number
  readonly turn: Turn
  readonly answer: Answered
}
/** Changes of a key that go along with the next one, at most. */
const ALONG = 32

export class Spread {
  readonly #node: string
  readonly #write: number
  readonly #send: Send
  #reach: Reach
  /** By key, in order. */
  readonly #unsafe = new Map<string, Change[]>()
  /** Keys with changes that are not on this disk yet. */
  #fresh = new Set<string>()
  #waiting: Waiting[] = []
  /** How many saves are on this disk. */
  #saves = 0

  constructor(node: string, write: number, reach: Reach, send: Send) {
    this.#node = node
    this.#write = write
    this.#send = send
    this.#reach = reach
  }
  get isOver(): boolean {
    return this.#unsafe.size === 0 && this.#waiting.length === 0
  }
  isBusy(key: string): boolean {
    return this.#unsafe.has(key)
  }
  /** The changes of a key that are not on enough disks yet. */
  unsafeOf(key: string): readonly Change[] {
    return this.#unsafe.get(key) ?? []
  }
  /** On so many disks a change is as safe as it can be now. */
  get #enough(): number {
    return Math.min(this.#write, this.#reach.nodes.length)
  }

  add(key: string, part: Part, event: Event, save: number): Change {
    const change: Change = { part, event, save, on: new Set(), told: new Set([this.#node]), isSafe: false }
    const before = this.#unsafe.get(key)
    if (before === undefined) this.#unsafe.set(key, [change])
    else if (before.push(change) > ALONG && before[0]!.on.size > 0) before.shift()
    this.#fresh.add(key)
    return change
  }
  /** `save`: the one that has all that the caller has seen. */
  wait(save: number, turn: Turn, answer: Answered): void {
    this.#waiting.push({ save, turn, answer })
  }
  /** So many saves are on this disk: what is new there may be told. */
  saved(saves: number): void {
    this.#saves = saves
    const fresh = this.#fresh
    this.#fresh = new Set()
    for (const key of fresh) {
      for (const { save, on } of this.#unsafe.get(key) ?? []) {
        if (save <= saves) on.add(this.#node)
        else this.#fresh.add(key)
      }
      this.#tell(key)
      this.#dropSafe(key)
    }
    this.#settle()
  }
  reaches(reach: Reach): void {
    this.#reach = reach
    for (const key of [...this.#unsafe.keys()]) {
      this.#tell(key)
      this.#dropSafe(key)
    }
    this.#settle()
  }
  /** Somebody has all of that on disk. */
  heard(from: string, seen: Seen): void {
    const note = ({ on, event }: Change): void => void (!on.has(from) && hasSeen(seen, ...event) && on.add(from))
    for (const { turn } of this.#waiting) turn.changes.forEach(note)
    for (const [key, changes] of [...this.#unsafe]) {
      changes.forEach(note)
      this.#dropSafe(key)
    }
    this.#settle()
  }
  #dropSafe(key: string): void {
    const changes = this.#unsafe.get(key) ?? []
    while (changes.length > 0 && changes[0]!.on.size >= this.#enough) changes.shift()!.isSafe = true
    if (changes.length === 0) this.#unsafe.delete(key)
  }
  #tell(key: string): void {
    const changes = (this.#unsafe.get(key) ?? []).filter(({ on }) => on.has(this.#node))
    const last = changes.at(-1)
    if (last === undefined) return
    const { nodes, owners } = this.#reach
    for (const node of nodes.slice(0, Math.max(owners, this.#write))) {
      if (last.told.has(node)) continue
      for (const { told } of changes) told.add(node)
      this.#send(node, { is: 'change', key, parts: changes.map(({ part }) => part), event: last.event })
    }
  }
  #settle(): void {
    const isDone = ({ save, turn }: Waiting): boolean =>
      save <= this.#saves && turn.changes.every(({ isSafe, on }) => isSafe || on.size >= this.#enough)
    if (!this.#waiting.some(isDone)) return
    const done = this.#waiting.filter(isDone)
    this.#waiting = this.#waiting.filter(one => !isDone(one))
    for (const { turn, answer } of done) answer(turn.copies)
  }
}
