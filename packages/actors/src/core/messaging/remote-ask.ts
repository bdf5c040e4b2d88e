// An ask that arrived in a frame, identified by the asking thread and the ask's number there.
//
// Invariant: a RemoteAsk is answered once. Because actors move, it may end up on the thread that asked.
import { inMessage } from '../actors/display-names.ts'
import type { Address } from '../actors/address.ts'
import { type Asker, NESTED_DEADLINE_ADVICE } from '../actors/ask.ts'
import type { Chain } from '../actors/chain.ts'
import { NodeLost, type NotSendable, type TroupeError } from '../errors.ts'
import * as frame from '../frames/frame.ts'
import { FORWARDED } from '../frames/move-frame.ts'
import { type HeldFrame, isMessage, wordsOf } from '../frames/frame.ts'
import type { MessagingThread } from './thread.ts'
import type { ThreadPin } from '../peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'

export class RemoteAsk implements Asker {
  readonly #core: MessagingThread
  readonly #thread: number
  readonly #number: number
  /** Keeps the asker's id from being given to another thread, which would get the reply. */
  readonly pin: ThreadPin | undefined
  readonly sender: Address | undefined
  readonly chain: Chain | undefined
  readonly startedAt: number
  readonly until: number
  settled = false

  constructor(
    core: MessagingThread,
    thread: number,
    number: number,
    sender: Address | undefined,
    chain: Chain | undefined,
    until: number,
  ) {
    this.#core = core
    this.#thread = thread
    this.pin =
      thread < FIRST_REMOTE_THREAD ? undefined : (core.threadIds.pins.get(thread) ?? core.threadIds.pin(thread))
    this.#number = number
    this.sender = sender
    this.chain = chain
    this.startedAt = core.scheduler.arrivalTime()
    this.until = until
  }
  begin(): void {}
  /**
   * Notifies the asking thread that its ask was forwarded, so that the ask fails if the new target's thread is lost. A
   * target on this thread needs no notice.
   */
  retarget(to: Address): void {
    const { outbound, platform, asks, routes, peers } = this.#core
    if (this.settled || to.cell !== undefined) return
    if (this.#thread === platform.thread) return asks.find(this.#number)?.retarget(to)
    // A message for a thread that is known to be lost waits here for its replacement.
    const next = routes.threadIdOf(to)
    if (peers.hasLost(next)) outbound.handoff(this.#thread, to, FORWARDED, this.#number, 0, platform.thread)
    else outbound.handoff(this.#thread, to, FORWARDED, this.#number, frame.NAMES_DESTINATION, next)
  }
  deadlineAdvice(): string {
    return this.chain === undefined ? '' : NESTED_DEADLINE_ADVICE
  }
  peekHandle(): { thread: number; number: number } {
    return { thread: this.#thread, number: this.#number }
  }
  handle(): { thread: number; number: number } {
    return { thread: this.#thread, number: this.#number }
  }
  reply(value: unknown, from: Address, method: string): void {
    if (this.settled) return
    this.settled = true
    const { outbound, failures, asks, platform } = this.#core
    // The ask has come back to the thread that sent it.
    if (this.#thread === platform.thread) return asks.forReply(this.#number)?.reply(value, from)
    try {
      outbound.reply(this.#thread, this.#number, value)
    } catch (error) {
      const failure = failures.unsendable(error, `the reply of ${method}`, from.id, method, 'yes')
      outbound.fail(this.#thread, this.#number, failure)
    }
  }
  fail(error: TroupeError): void {
    if (this.settled) return
    this.settled = true
    this.#core.failTo(this.#thread, this.#number, error)
  }
}

/** Fails an ask that this thread forwarded to a lost node. The original asker may not know that it went there. */
export function failOriginalAsk(core: MessagingThread, words: Int32Array, base: number, { id }: Address): void {
  if ((words[base + 1]! & (frame.ROUTED << 8)) === 0) return
  const asker = words[base + frame.FIRST_SENDER]!
  if (asker === core.platform.thread || core.peers.hasLost(asker)) return
  const method = core.platform.methods.text(words[base + 4]! & 0xffff)
  const about = { actor: id, method, ran: 'unknown' as const }
  core.failTo(
    asker,
    words[base + 5]!,
    new NodeLost(`${inMessage(id, method)}: it was under way by a node that is gone`, about),
  )
}

/**
 * Reports a dead letter, and fails the original ask, for a relayed message that could not be encoded for another node.
 */
export function failForwarded(core: MessagingThread, held: HeldFrame, error: NotSendable): void {
  const words = wordsOf(held)
  const to = core.inbound.target(words, 0)
  const operation = words[4]! & 0xffff
  const method = isMessage(held) ? core.platform.methods.text(operation) : `call ${operation}`
  core.deadLetter(to, method, 'unreadable')
  const number = words[5]!
  if (number < 0) return
  const failure = core.failures.unsendable(error, `${inMessage(to.id, method)}: arguments`, to.id, method, 'no')
  core.failTo(words[frame.FIRST_SENDER]!, number, failure)
}
