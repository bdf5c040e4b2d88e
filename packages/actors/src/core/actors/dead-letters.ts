// Messages that could not be delivered, published at the end of the slice.
//
// Invariants: every dead letter is counted; those with the same actor, key, method and reason are one event with their
// count, so that a sender in an endless loop costs a number, not memory. Beyond MOST different ones in a slice, the
// rest are counted by reason alone. What a package's actors say to each other, and say again where it is lost, is no
// dead letter once its receiver has ended: users read of those to find out which of their own messages are lost.
import { handlerIn, isRepeated } from '../behaviors/built-in.ts'
import type { ActorId } from '../errors.ts'
import type { Platform } from '../platform.ts'

/**
 * stopped: the actor has ended. expired: its asker had stopped waiting. full: its mailbox, or the way there, was at its
 * limit. overflow: a channel has
 * dropped it, as it was told to. unknown: it has no such method. unreadable: its arguments could not be decoded, or
 * said to the node that its actor has moved to. lost: its thread or node has ended, or its group could not take it.
 */
export type DeadReason = 'stopped' | 'expired' | 'full' | 'overflow' | 'unknown' | 'unreadable' | 'lost'

/**
 * What can happen to a message that an actor was to get. `doubt`: the actor was to move to a node that cannot be
 * reached; only asks end so.
 */
export type Undelivered = Exclude<DeadReason, 'overflow'> | 'doubt'

/** Messages that could not be delivered. */
export interface DeadLetter {
  readonly to: ActorId
  /** The key that they were for, if they were sent to the actor of one. */
  readonly key?: string
  readonly method: string
  readonly reason: DeadReason
  /** If a group has given a tell up: why, in words. It describes the first of those that are counted together. */
  readonly detail?: string
  /** If a group has given a tell up: `'unknown'` if it may have been applied, or may still be. */
  readonly ran?: 'no' | 'unknown'
  /** How many alike. */
  count: number
}

/** What a group says of a tell that it gives up. */
export type GivenUp = Required<Pick<DeadLetter, 'detail' | 'ran'>>

/** Why a message has found no room, and what to write instead. A plain loop of tells is the usual cause. */
export const MAILBOX_FULL =
  'its mailbox, or the way to it, is full; wait for ref.ready(), or send less. ' +
  'In a loop of tells, write: if (i % 1000 === 0) await ref.ready(). For a larger mailbox, set mailbox.capacity'

const MOST = 1_000

/** By the name of a behavior, or of what composed it: part of its definition, like its handlers. */
const expendables = new Map<string, ReadonlySet<string>>()

/**
 * At module level: these messages to a behavior, or to all that a composed one makes, may be lost once their actor has
 * ended. Nobody misses them, so they are no dead letters then. For what actors of a package say to each other, and
 * repeat where it matters.
 */
export function expendable(behavior: string, methods: readonly string[]): void {
  expendables.set(behavior, new Set(methods))
}
function isMissed({ to, method, reason }: DeadLetter): boolean {
  if (isRepeated(method)) return false
  if (reason !== 'stopped' && reason !== 'lost') return true
  const name = to.slice(0, to.lastIndexOf('#'))
  const outer = name.endsWith(')') ? name.slice(0, name.indexOf('(')) : name
  return expendables.get(outer)?.has(method) !== true
}

export class DeadLetters {
  readonly #platform: Platform
  readonly #letters = new Map<string, DeadLetter>()

  constructor(platform: Platform) {
    this.#platform = platform
  }

  add(to: ActorId, sent: string, reason: DeadReason, givenUp?: GivenUp, key?: string): void {
    const method = handlerIn(sent)
    const kind = `${to} ${method} ${reason} ${givenUp?.ran} ${key}`
    const known = this.#letters.get(kind)
    if (known !== undefined) known.count++
    else if (this.#letters.size >= MOST) this.#addTo(reason, { to: '' as ActorId, method: '', reason, count: 1 })
    else this.#addTo(kind, { to, ...(key !== undefined && { key }), method, reason, ...givenUp, count: 1 })
  }

  #addTo(key: string, letter: DeadLetter): void {
    const known = this.#letters.get(key)
    if (known !== undefined) return void known.count++
    if (this.#letters.size === 0) this.#platform.wake()
    this.#letters.set(key, letter)
  }

  publish(): void {
    if (this.#letters.size === 0) return
    const letters = [...this.#letters.values()].filter(isMissed)
    this.#letters.clear()
    for (const letter of letters) this.#platform.emit('deadLetter', letter)
  }
}
