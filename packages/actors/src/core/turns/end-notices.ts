// Delays the notice of another actor's end until the messages that arrived before it have had their turns. Piped
// results that arrive meanwhile wait behind the notice.
//
// Invariants:
// - A waiting call takes no room in the mailbox, so it is never refused or dropped.
// - A call waits for no more turns than there were messages ahead of it.
// - An interleaving call never waits for a mailbox that another turn blocks, because that turn may be awaiting the
//   call.
import type { Cell } from './cell.ts'
import type { Mailbox } from './mailbox.ts'
import type { Watch } from './self-calls.ts'

/** The handler call for a piped promise that has been fulfilled. */
export interface PipedResult {
  readonly method: number
  readonly args: unknown[]
}

interface Notice {
  /** The handler call to make when the notice is due. Undefined for a barrier, which only delays later results. */
  readonly call: Watch | PipedResult | undefined
  /** The notice is due once this many messages in total have left the mailbox (`interleaved`: that other queue). */
  mailbox: number
  interleaved: number
  next: Notice | undefined
}

class NoticeQueue {
  first: Notice | undefined = undefined
  last: Notice | undefined = undefined

  push(notice: Notice): void {
    if (this.last === undefined) this.first = notice
    else this.last.next = notice
    this.last = notice
  }
  shift(): void {
    this.first = this.first!.next
    if (this.first === undefined) this.last = undefined
  }
  *[Symbol.iterator](): Iterator<Notice> {
    for (let notice = this.first; notice !== undefined; notice = notice.next) yield notice
  }
}

export class EndNotices {
  readonly #cell: Cell
  readonly #exclusive = new NoticeQueue()
  readonly #interleaving = new NoticeQueue()
  #takenFromMailbox = 0
  #takenFromInterleaved = 0

  constructor(cell: Cell) {
    this.#cell = cell
  }

  /** Delays a watch notice or a piped result until the messages that are queued now have had their turns. */
  add(call: Notice['call']): void {
    const { mailbox, extra, loaded } = this.#cell
    const interleaves = call !== undefined && loaded!.methods[call.method]?.interleave === true
    ;(interleaves ? this.#interleaving : this.#exclusive).push({
      call,
      mailbox: this.#takenFromMailbox + (mailbox?.count ?? 0),
      interleaved: this.#takenFromInterleaved + (extra!.interleavedQueue?.count ?? 0),
      next: undefined,
    })
  }

  /** Puts the notices behind all queued messages after a move, since the mailbox is restored after the notices. */
  moveBehindMessages(): void {
    const { mailbox, extra } = this.#cell
    for (const notice of [...this.#exclusive, ...this.#interleaving]) {
      notice.mailbox = this.#takenFromMailbox + (mailbox?.count ?? 0)
      notice.interleaved = this.#takenFromInterleaved + (extra!.interleavedQueue?.count ?? 0)
    }
  }

  /** Counts a message that has left one of the actor's queues for its turn, and releases the notices that are due. */
  taken(queue: Mailbox): void {
    if (queue === this.#cell.mailbox) this.#takenFromMailbox++
    else if (queue === this.#cell.extra!.interleavedQueue) this.#takenFromInterleaved++
    this.release()
  }

  /** Moves the calls that are due into the actor's system queues. */
  release(): void {
    const { turn, extra } = this.#cell
    this.#releaseFrom(this.#exclusive, false)
    // An actor that is about to move takes nothing from its mailbox while any turn is open.
    const isHeldUp =
      turn !== undefined || extra!.readers > 0 || (extra!.departing && Boolean(extra!.concurrentTurns?.size))
    this.#releaseFrom(this.#interleaving, isHeldUp)
    if (this.#exclusive.first === undefined && this.#interleaving.first === undefined) extra!.endNotices = undefined
  }
  #releaseFrom(queue: NoticeQueue, passesMailbox: boolean): void {
    const cell = this.#cell
    for (let notice = queue.first; notice !== undefined; notice = queue.first) {
      // Dropped messages are not counted as taken, so an empty queue also makes a notice due.
      if (notice.interleaved > this.#takenFromInterleaved && cell.extra!.interleavedQueue?.count) return
      if (notice.mailbox > this.#takenFromMailbox && cell.mailbox?.count && !passesMailbox) return
      queue.shift()
      const { call } = notice
      if (call === undefined) continue
      if ('args' in call) cell.notify(call.method, call.args)
      else cell.remind(call)
    }
  }

  /** The handler calls that are still delayed, for inclusion in a snapshot of the actor. */
  get calls(): (Watch | PipedResult)[] {
    return [...this.#exclusive, ...this.#interleaving].flatMap(({ call }) => call ?? [])
  }
}

/** Queues the call of a watch whose actor has ended, behind the watcher's waiting messages. */
export function queueEnd(cell: Cell, watch: Watch): void {
  const { status } = cell
  const extra = cell.ensureExtra()
  if (status === 'running' && extra.endNotices === undefined && !hasMessages(cell)) return cell.remind(watch)
  ;(extra.endNotices ??= new EndNotices(cell)).add(watch)
  if (status === 'running') cell.core.scheduler.enqueue(cell)
}

/**
 * Delays later `ctx.pipe` results until the messages queued now are handled. Called before a promise reports another
 * actor's end, so that the report cannot overtake that actor's last messages.
 */
export function holdPipedResults(cell: Cell): void {
  if (hasMessages(cell)) (cell.ensureExtra().endNotices ??= new EndNotices(cell)).add(undefined)
}

/** Queues a `ctx.pipe` result behind any delayed end notices, because the result may itself report an actor's end. */
export function queuePipedResult(cell: Cell, method: number, args: unknown[]): void {
  const notices = cell.extra?.endNotices
  if (notices === undefined) return cell.notify(method, args)
  notices.add({ method, args })
  cell.core.scheduler.enqueue(cell)
}

function hasMessages({ mailbox, extra }: Cell): boolean {
  return (mailbox?.count ?? 0) + (extra?.interleavedQueue?.count ?? 0) > 0
}
