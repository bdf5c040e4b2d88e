// Replicates a replica's own changes: tracks which disks have each change, and which callers wait for that.
//
// Invariants:
// - No change is sent before it is on this replica's disk.
// - A caller gets its reply once `write` disks have all changes of its turn, or all reachable disks if these are fewer.
// - A change that is not on enough disks yet is resent with the key's next change, so the receiver need not request it.
import type { DeltaWire } from '../../mergeable/mergeable.ts'
import { type Event, hasSeen, type VersionVector } from '../../mergeable/version-vector.ts'
import type { Message } from './messages.ts'

/** A callback that receives the number of disks that have a turn's changes; 0 if the turn changed nothing. */
export type OnDurable = (copies: number) => void
type Send = (to: string, message: Message) => void

/** The reachable nodes that may have a replica of a shard, this node included. */
export interface Reach {
  /** The nodes, in the order of the shard's preference list. */
  readonly nodes: readonly string[]
  /** How many of the first `nodes` are owners, which receive every change. */
  readonly owners: number
  /** The reachable nodes that are no members any more. They get no changes, but owners catch up from them. */
  readonly resigning?: readonly string[]
  /** True if every node that may have a replica is reachable. */
  readonly isWhole: boolean
  /** The members that are not reachable. */
  readonly absent?: readonly string[]
}
export interface Change {
  readonly part: DeltaWire
  readonly event: Event
  /** The sequence number of the write to the local disk that contains the change. */
  readonly save: number
  readonly on: Set<string>
  readonly sentTo: Set<string>
  /**
   * True once the change has been on as many nodes' disks as the write quorum requires, or on all that were reachable.
   */
  isSafe: boolean
}
/** The changes that one turn has made. */
export class Turn {
  #changes: Change[] = []
  /**
   * The lowest replica count among this turn's changes that have reached their write quorum and were dropped from
   * `#changes`.
   */
  #copies = Infinity

  add(change: Change): void {
    this.#changes = this.#changes.filter(({ isSafe, on }) => {
      if (isSafe) this.#copies = Math.min(this.#copies, on.size)
      return !isSafe
    })
    this.#changes.push(change)
  }
  /** Returns a new turn that starts with the same changes. */
  fork(): Turn {
    const turn = new Turn()
    turn.#changes = [...this.#changes]
    turn.#copies = this.#copies
    return turn
  }
  get changes(): readonly Change[] {
    return this.#changes
  }
  /** The number of disks that have all changes of the turn; 0 if it changed nothing. */
  get copies(): number {
    const copies = Math.min(this.#copies, ...this.#changes.map(({ on }) => on.size))
    return copies === Infinity ? 0 : copies
  }
}
interface Waiting {
  readonly save: number
  readonly turn: Turn
  readonly answer: OnDurable
}
/**
 * At most this many earlier changes of a key that still lack their write quorum are resent along with its next change.
 */
const MAX_RESENT_CHANGES = 32

export class Replicator {
  readonly #node: string
  readonly #write: number
  readonly #send: Send
  #reach: Reach
  /** The changes that are not on enough disks yet, by key and in order. */
  readonly #unsafe = new Map<string, Change[]>()
  /** Keys with changes that are not on this disk yet. */
  #unsaved = new Set<string>()
  #waiting: Waiting[] = []
  /** The number of saves completed on this node's disk. */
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
  /** The number of disks that a change needs now: `write`, or all reachable nodes if these are fewer. */
  get #requiredDisks(): number {
    return Math.min(this.#write, this.#reach.nodes.length)
  }

  add(key: string, part: DeltaWire, event: Event, save: number): Change {
    const change: Change = { part, event, save, on: new Set(), sentTo: new Set([this.#node]), isSafe: false }
    const before = this.#unsafe.get(key)
    if (before === undefined) this.#unsafe.set(key, [change])
    else if (before.push(change) > MAX_RESENT_CHANGES && before[0]!.on.size > 0) before.shift()
    this.#unsaved.add(key)
    return change
  }
  /**
   * Calls `answer` once the turn's changes are on enough disks, and the local save with the number `save` is complete.
   */
  wait(save: number, turn: Turn, answer: OnDurable): void {
    this.#waiting.push({ save, turn, answer })
  }
  /** Records that `saves` local saves are complete, and sends the changes that they contain. */
  saved(saves: number): void {
    this.#saves = saves
    const fresh = this.#unsaved
    this.#unsaved = new Set()
    for (const key of fresh) {
      for (const { save, on } of this.#unsafe.get(key) ?? []) {
        if (save <= saves) on.add(this.#node)
        else this.#unsaved.add(key)
      }
      this.#sendChanges(key)
      this.#dropSafe(key)
    }
    this.#settle()
  }
  reaches(reach: Reach): void {
    this.#reach = reach
    for (const key of [...this.#unsafe.keys()]) {
      this.#sendChanges(key)
      this.#dropSafe(key)
    }
    this.#settle()
  }
  /** Records that the node `from` has all changes in `seen` on disk. */
  heard(from: string, seen: VersionVector): void {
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
    while (changes.length > 0 && changes[0]!.on.size >= this.#requiredDisks) changes.shift()!.isSafe = true
    if (changes.length === 0) this.#unsafe.delete(key)
  }
  #sendChanges(key: string): void {
    const changes = (this.#unsafe.get(key) ?? []).filter(({ on }) => on.has(this.#node))
    const last = changes.at(-1)
    if (last === undefined) return
    const { nodes, owners } = this.#reach
    for (const node of nodes.slice(0, Math.max(owners, this.#write))) {
      if (last.sentTo.has(node)) continue
      for (const { sentTo } of changes) sentTo.add(node)
      this.#send(node, { is: 'change', key, parts: changes.map(({ part }) => part), event: last.event })
    }
  }
  #settle(): void {
    const isDone = ({ save, turn }: Waiting): boolean =>
      save <= this.#saves && turn.changes.every(({ isSafe, on }) => isSafe || on.size >= this.#requiredDisks)
    if (!this.#waiting.some(isDone)) return
    const done = this.#waiting.filter(isDone)
    this.#waiting = this.#waiting.filter(one => !isDone(one))
    for (const { turn, answer } of done) answer(turn.copies)
  }
}
