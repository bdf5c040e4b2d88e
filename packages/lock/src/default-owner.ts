// Chooses the owner of a request that an actor or goroutine makes without naming one.
//
// The search for deadlocks assumes that a waiting owner does nothing else. That is wrong for a handler that fans out,
// and for interleaved handlers: the others go on, and release what they hold. So such a request gets an owner of its own.
//
// Invariant: of the requests that the actor itself owns, at most one waits, and at most one is for each semaphore.

/** Who makes one request: the result of `holderOf`. */
interface Requester {
  readonly id: string
  readonly signal: AbortSignal
  readonly isInterleaved: () => boolean
}
/** The open requests of one incarnation of an actor. */
interface OpenRequests {
  /** True while a request that the actor owns has no answer. */
  isWaiting: boolean
  /** The semaphores for which the actor owns a request. */
  readonly semaphores: Set<string>
  /** Who has made the requests that the actor owns, one for each. */
  readonly requesters: Set<Requester>
  /** How many requests with owners of their own are open. */
  concurrent: number
  lastNumber: number
}
export interface DefaultOwner {
  /** Undefined if the actor itself owns the request. */
  readonly name: string | undefined
  /** Call this when the request has been granted or has failed. */
  answered(): void
  /** Call this when the request has failed, or its lock has ended. */
  ended(): void
}

/** By the actor's `ctx.signal`, which lasts as long as its requests can. */
const openRequests = new WeakMap<AbortSignal, OpenRequests>()

/** `semaphore` is the name of the lock, if that is a semaphore. */
export function defaultOwner(actor: Requester, semaphore: string | undefined): DefaultOwner {
  const open = openRequests.get(actor.signal) ?? {
    isWaiting: false,
    semaphores: new Set(),
    requesters: new Set(),
    concurrent: 0,
    lastNumber: 0,
  }
  openRequests.set(actor.signal, open)
  const fansOut = open.isWaiting || open.concurrent > 0 || (semaphore !== undefined && open.semaphores.has(semaphore))
  if (fansOut || open.requesters.values().some(earlier => earlier.isInterleaved())) {
    open.concurrent++
    return { name: `${actor.id} #${++open.lastNumber}`, answered() {}, ended: () => void open.concurrent-- }
  }
  open.isWaiting = true
  open.requesters.add(actor)
  if (semaphore !== undefined) open.semaphores.add(semaphore)
  return {
    name: undefined,
    answered: () => void (open.isWaiting = false),
    ended() {
      open.requesters.delete(actor)
      if (semaphore !== undefined) open.semaphores.delete(semaphore)
    },
  }
}
