// The calls that tell an actor of another one's end: the handler of a watch, and piped results that come meanwhile.
// They wait here until the messages that arrived before them have had their turns.
//
// Invariants: a call that waits here takes no room in the mailbox, so it is never refused or dropped. It waits for no
// more turns than there were messages ahead of it. A call of an interleaving handler never waits for a mailbox that
// another turn holds up: that turn may be waiting for this very call.
import type { Cell } from './cell.ts'
import type { Mailbox } from './mailbox.ts'
import type { Watch } from './own-calls.ts'

/** What a piped promise has given. */
export interface PipedResult {
  readonly method: number
  readonly args: unknown[]
}

interface Notice {
  /** Undefined for a barrier, which only holds back the piped results behind it. */
  readonly call: Watch | PipedResult | undefined
  /** It is due once so many messages have left the mailbox, and the interleaved queue. */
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

  /** Puts the call behind the messages that wait at this moment. */
  add(call: Notice['call']): void {
    const { mailbox, extra, loaded } = this.#cell
    const interleaves = call !== undefined && loaded!.methods[call.method]?.interleave === true
    ;(interleaves ? this.#interleaving : this.#exclusive).push({
      call,
      mailbox: this.#takenFromMailbox + (mailbox?.count ?? 0),
      interleaved: this.#takenFromInterleaved + (extra!.aside?.count ?? 0),
      next: undefined,
    })
  }

  /** The mailbox of an actor that moves arrives after its notices. This puts them behind it again. */
  moveBehindMessages(): void {
    const { mailbox, extra } = this.#cell
    for (const notice of [...this.#exclusive, ...this.#interleaving]) {
      notice.mailbox = this.#takenFromMailbox + (mailbox?.count ?? 0)
      notice.interleaved = this.#takenFromInterleaved + (extra!.aside?.count ?? 0)
    }
  }

  /** A message has left one of the actor's queues for its turn. */
  taken(queue: Mailbox): void {
    if (queue === this.#cell.mailbox) this.#takenFromMailbox++
    else if (queue === this.#cell.extra!.aside) this.#takenFromInterleaved++
    this.release()
  }

  /** Hands the calls that are due to the actor's own queues. */
  release(): void {
    const { turn, extra } = this.#cell
    this.#releaseFrom(this.#exclusive, false)
    // An actor that is about to move takes nothing from its mailbox while any turn is open.
    const isHeldUp = turn !== undefined || extra!.readers > 0 || (extra!.departing && Boolean(extra!.beside?.size))
    this.#releaseFrom(this.#interleaving, isHeldUp)
    if (this.#exclusive.first === undefined && this.#interleaving.first === undefined) extra!.endNotices = undefined
  }
  #releaseFrom(queue: NoticeQueue, passesMailbox: boolean): void {
    const cell = this.#cell
    for (let notice = queue.first; notice !== undefined; notice = queue.first) {
      // Dropped messages are not counted as taken, so an empty queue also makes it due.
      if (notice.interleaved > this.#takenFromInterleaved && cell.extra!.aside?.count) return
      if (notice.mailbox > this.#takenFromMailbox && cell.mailbox?.count && !passesMailbox) return
      queue.shift()
      const { call } = notice
      if (call === undefined) continue
      if ('args' in call) cell.notify(call.method, call.args)
      else cell.remind(call)
    }
  }

  /** The calls that wait, for a snapshot. */
  get calls(): (Watch | PipedResult)[] {
    return [...this.#exclusive, ...this.#interleaving].flatMap(({ call }) => call ?? [])
  }
}

/** A watched actor has ended. */
export function queueEnd(cell: Cell, watch: Watch): void {
  const { more, status } = cell
  if (status === 'running' && more.endNotices === undefined && !hasMessages(cell)) return cell.remind(watch)
  ;(more.endNotices ??= new EndNotices(cell)).add(watch)
  if (status === 'running') cell.core.scheduler.enqueue(cell)
}

/** A promise is about to tell the actor of an end. If the actor pipes it, the result must not overtake messages. */
export function holdPipedResults(cell: Cell): void {
  if (hasMessages(cell)) (cell.more.endNotices ??= new EndNotices(cell)).add(undefined)
}

/** A piped promise is fulfilled. It may derive from one that tells of an end, so it never overtakes a notice. */
export function queuePipedResult(cell: Cell, method: number, args: unknown[]): void {
  const notices = cell.extra?.endNotices
  if (notices === undefined) return cell.notify(method, args)
  notices.add({ method, args })
  cell.core.scheduler.enqueue(cell)
}

function hasMessages({ mailbox, extra }: Cell): boolean {
  return (mailbox?.count ?? 0) + (extra?.aside?.count ?? 0) > 0
}
