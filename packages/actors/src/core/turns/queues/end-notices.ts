// Delays the notice of another actor's end until the messages that arrived before it have had their turns. Piped
// results that arrive meanwhile wait behind the notice.
//
// Invariants:
// - A waiting call takes no room in the mailbox, so it is never refused or dropped.
// - A call waits for no more turns than there were messages ahead of it.
// - An interleaving call never waits for a mailbox that another turn blocks, because that turn may be awaiting the
//   call.
import type { Cell } from '../cell.ts'
import type { Mailbox } from './mailbox.ts'
import type { Watch } from '../self-calls.ts'

/** The handler call for a piped promise that has been fulfilled. */
export interface PipedResult {
  readonly method: number
  readonly args: unknown[]
}

interface Notice {
  /**
   * The handler call for a watched actor's end or a `ctx.pipe` result, made once the earlier messages are handled.
   * Undefined for a barrier, which only delays later pipe results.
   */
  readonly call: Watch | PipedResult | undefined
  /**
   * This delayed notice is delivered once the actor has taken this many messages in total from its mailbox.
   * `interleaved` is the same threshold for its queue of reentrant messages.
   */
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

  /**
   * After an actor's move: makes its delayed death-watch notices and pipe results wait for all queued messages, since
   * the mailbox is restored after the notices.
   */
  moveBehindMessages(): void {
    const { mailbox, extra } = this.#cell
    for (const notice of [...this.#exclusive, ...this.#interleaving]) {
      notice.mailbox = this.#takenFromMailbox + (mailbox?.count ?? 0)
      notice.interleaved = this.#takenFromInterleaved + (extra!.interleavedQueue?.count ?? 0)
    }
  }

  /**
   * Counts a message that the actor has dequeued, and releases the death-watch notices and pipe results that waited for
   * it.
   */
  taken(queue: Mailbox): void {
    if (queue === this.#cell.mailbox) this.#takenFromMailbox++
    else if (queue === this.#cell.extra!.interleavedQueue) this.#takenFromInterleaved++
    this.release()
  }

  /**
   * Queues the handler calls for delayed death-watch notices and pipe results whose earlier messages are now handled.
   */
  release(): void {
    const { turn, extra } = this.#cell
    this.#releaseFrom(this.#exclusive, false)
    // An actor that is about to move takes nothing from its mailbox while any turn is open.
    const isHeldUp =
      turn !== undefined ||
      extra!.readers > 0 ||
      (extra!.moving?.isDeparting === true && Boolean(extra!.concurrentTurns?.size))
    this.#releaseFrom(this.#interleaving, isHeldUp)
    if (this.#exclusive.first === undefined && this.#interleaving.first === undefined) extra!.endNotices = undefined
  }
  #releaseFrom(queue: NoticeQueue, passesMailbox: boolean): void {
    const cell = this.#cell
    for (let notice = queue.first; notice !== undefined; notice = queue.first) {
      // A notice waits for a count of earlier messages. Dropped ones are never counted, so an empty queue also frees
      // it.
      if (notice.interleaved > this.#takenFromInterleaved && cell.extra!.interleavedQueue?.count) return
      if (notice.mailbox > this.#takenFromMailbox && cell.mailbox?.count && !passesMailbox) return
      queue.shift()
      const { call } = notice
      if (call === undefined) continue
      if ('args' in call) cell.notify(call.method, call.args)
      else cell.remind(call)
    }
  }

  /** The death-watch notices and pipe results that still wait behind earlier messages, for a snapshot of the actor. */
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
