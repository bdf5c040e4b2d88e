// A doubly linked queue of requests in ticket order, from which any request can be removed in constant time.
//
// Invariants:
// - Tickets grow from first to last, because they are issued in that order and no request overtakes another.
// - A member is in one queue at a time, and holds its own links, so neither adding nor removing it needs a search.

export interface Ticketed {
  readonly ticket: bigint
  before: this | undefined
  behind: this | undefined
}

export class TicketQueue<Member extends Ticketed> {
  #first: Member | undefined = undefined
  #last: Member | undefined = undefined
  #count = 0

  get first(): Member | undefined {
    return this.#first
  }
  get last(): Member | undefined {
    return this.#last
  }
  get count(): number {
    return this.#count
  }

  /** Appends a request, whose ticket (its arrival number) must be greater than all tickets in the queue. */
  push(member: Member): void {
    member.before = this.#last
    member.behind = undefined
    if (this.#last === undefined) this.#first = member
    else this.#last.behind = member
    this.#last = member
    this.#count++
  }
  remove(member: Member): void {
    const { before, behind } = member
    if (before === undefined) this.#first = behind
    else before.behind = behind
    if (behind === undefined) this.#last = before
    else behind.before = before
    member.before = undefined
    member.behind = undefined
    this.#count--
  }
  *[Symbol.iterator](): Generator<Member, void> {
    for (let at = this.#first; at !== undefined; at = at.behind) yield at
  }
}
