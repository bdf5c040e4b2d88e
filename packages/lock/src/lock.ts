// One lock, and a request for it. The queue is served from its head for as long as the head's permits fit, so small
// requests never overtake a large one. A mutex has one permit, and a semaphore several. A read-write lock has ALL: a
// reader takes one and a writer takes all, so neither starves.
//
// Invariants:
// - `taken` is the sum of the holders' permits, and no grant takes it above the `permits` of the granted request.
// - Each ticket that has not ended is in exactly one of the two queues.
// - All waiters have later tickets than all holders.
import { TicketQueue } from './ticket-queue.ts'

/** The number of permits of a read-write lock: 2^30. */
export const ALL = 2 ** 30

/** A request for a lock, in a `LockTable`. */
export interface Request {
  /** The request's arrival order, which breaks ties between requests that expire at the same time. */
  readonly number: number
  readonly lock: Lock
  /** The id that the client chose. A retry has the same id. */
  readonly id: string
  /** The request's position in the queue and, once granted, its fencing token. */
  readonly ticket: bigint
  /** How many permits the lock has for this request. Requests differ in that while a semaphore is resized. */
  readonly permits: number
  readonly wants: number
  /** The request's owner, for deadlock detection. Undefined if it is unknown. */
  readonly owner: string | undefined
  /** The id of the actor whose end also ends this request. */
  readonly client: string | undefined
  /** The length of the lease, in ms from the grant or the last renewal. */
  lease: number
  /** For how many ms the permits stay blocked after the lease expires or the holder dies. */
  readonly delay: number
  readonly asked: number
  /** When the request was granted; undefined while it waits. */
  granted: number | undefined
  /** When the lease ends; Infinity while the request waits. */
  until: number
  due: number
  place: number
  before: Request | undefined
  behind: Request | undefined
}

/** One lock of a `LockTable`, with its holders and waiters. */
export class Lock {
  readonly name: string
  readonly #initialPermits: number
  readonly holders = new TicketQueue<Request>()
  readonly waiters = new TicketQueue<Request>()
  taken = 0

  constructor(name: string, permits: number) {
    this.name = name
    this.#initialPermits = permits
  }

  /** The request that came last. */
  get newest(): Request | undefined {
    return this.waiters.last ?? this.holders.last
  }
  /** How many permits the lock has, according to its newest request. */
  get permits(): number {
    return this.newest?.permits ?? this.#initialPermits
  }
  get idle(): boolean {
    return this.holders.count === 0 && this.waiters.count === 0
  }
  /** The first waiting request, if enough permits are free to grant it. */
  get next(): Request | undefined {
    const { first } = this.waiters
    return first !== undefined && this.taken + first.wants <= first.permits ? first : undefined
  }
  /** Whether a request that came now would be granted at once. */
  hasRoom(wants: number, permits = this.permits): boolean {
    return this.waiters.count === 0 && this.taken + wants <= permits
  }

  grant(request: Request): void {
    this.waiters.remove(request)
    this.holders.push(request)
    this.taken += request.wants
  }
  /** Removes a request from the holders or the waiters. */
  end(request: Request): void {
    if (request.granted === undefined) return this.waiters.remove(request)
    this.holders.remove(request)
    this.taken -= request.wants
  }
}
