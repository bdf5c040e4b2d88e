// Detects losses that keep flights from landing: a lost message, a failed airport, a lost thread or node. The system
// emits these events on its main thread, and a channel carries them to the feeder on any thread.
//
// Invariants:
// - Only the first loss is reported. It is the cause, and later failures may follow from it.
// - A deliberately crashed thread is not a loss, nor are its messages. A failure to replace that thread is one.
import { type ActorId, ActorFault, NodeLost, type Receiver, Refusal, type System } from '@troupe/actors'

export interface Loss {
  readonly text: string
  /** The actor whose id appears in `text`, so that the receiver can substitute a better name. */
  readonly actor?: ActorId
  readonly cause?: unknown
}

/**
 * Returns a Go-style channel that receives the first failure that loses flights, such as a lost thread or node. If
 * `expected`, the loss of one thread is ignored. `others` is called with a function for reporting losses that this
 * system does not emit.
 */
export function firstLossOf(
  system: System,
  expected = false,
  others: (lose: (loss: Loss) => void) => void = () => {},
): Receiver<Loss> {
  const losses = system.channel<Loss>({ capacity: 1 })
  let any = false
  const lose = (loss: Loss): void => {
    if (any) return
    any = true
    losses.trySend(loss)
  }
  system.on('deadLetter', ({ to, method, reason }) => {
    // a lost thread or node, or an expired ask, is reported separately
    if (reason === 'lost' || reason === 'expired') return
    lose({ actor: to, text: `a flight is lost: ${to} got no ${method} (${reason})` })
  })
  system.on('fault', ({ actor, key, method, error }) => {
    if (error instanceof NodeLost) return // the lost node is reported separately
    // the fault came from another actor that this one asked, and is reported for that actor
    if (error instanceof ActorFault && error.actor !== actor) return
    lose({ actor, text: `${key ?? actor} failed at ${method}`, cause: error })
  })
  let lostThreads = 0
  system.on('threadLost', ({ thread, error }) => {
    if (expected && lostThreads++ === 0) return
    lose({ text: `thread ${thread} has ended: ${error instanceof Error ? error.message : String(error)}` })
  })
  system.on('threadNotReplaced', ({ thread, why }) => lose({ text: `thread ${thread} is not replaced: ${why}` }))
  others(lose)
  return losses.receiver
}

export interface Replaced {
  readonly thread: number
  /** The replacement thread. `ms` is how long after the loss it took over. */
  readonly by: number
  readonly ms: number
}

/**
 * Listens for the loss and replacement of a thread. Returns a function that gives the first replacement so far. `now`
 * is a clock in ms.
 */
export function replacedThread(system: System, now: () => number): () => Replaced | undefined {
  let lostAt = 0
  let replaced: Replaced | undefined
  system.on('threadLost', () => (lostAt = now()))
  system.on('threadReplaced', ({ thread, by }) => (replaced ??= { thread, by, ms: now() - lostAt }))
  return () => replaced
}

const FLIGHTS_LOST = 'flights-lost'

/**
 * Returns the user-facing error for flights lost with an actor, thread or node, as opposed to an error in the input
 * file.
 */
export function lossError({ text, cause }: Loss): Refusal {
  return new Refusal(FLIGHTS_LOST, undefined, { message: text, cause })
}
export const isLossError = (error: unknown): error is Refusal => error instanceof Refusal && error.code === FLIGHTS_LOST
