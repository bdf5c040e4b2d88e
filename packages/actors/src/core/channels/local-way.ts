// The channel operations of the thread that owns the channel, while its buffer is in that thread's own heap.
import type { Cell } from '../turns/cell.ts'
import type { Chan } from './channel.ts'
import { closedError } from './errors.ts'
import type { Home } from './home.ts'
import { recordSentTo } from './remote/send-order.ts'
import { type HeldValue, hold, offer, takeOffered } from './value.ts'
import type { Wait } from './waiter.ts'
import { NOTHING, type SendMethodName, type ChannelAccess } from './way.ts'

export class LocalChannelAccess implements ChannelAccess<Wait> {
  readonly kind = 'local'
  readonly #chan: Chan
  readonly #home: Home
  constructor(home: Home) {
    this.#chan = home.chan
    this.#home = home
  }

  put(value: unknown): HeldValue {
    const chan = this.#chan
    if (this.#home.state !== 'open' || chan.isClosing) throw closedError(chan.id, 'send')
    const held = hold(chan.core, value)
    return this.#trySendPreparedValue(held, 'send') ? NOTHING : held
  }
  offer(value: unknown, call: SendMethodName, owner: Cell | undefined): boolean {
    const home = this.#home
    const { core, key } = this.#chan
    this.#chan.checkOpen(call)
    if (key !== undefined && owner !== undefined) recordSentTo(core.channels, owner, key)
    home.preview?.beforeSend()
    if (call === 'trySend') home.room?.gauge?.markPolled()
    if (!home.blocked) return this.#trySendPreparedValue(offer(core, value), call)
    home.peers?.revoke()
    return false
  }
  /** Sends a value without waiting. Checks again that the channel is open, as copying the value may have run user code. */
  #trySendPreparedValue(held: HeldValue, call: SendMethodName): boolean {
    const chan = this.#chan
    const home = this.#home
    // For a channel that no other thread knows, the local state is enough to tell that it is open.
    if (home.state !== 'open' || (chan.key ?? chan.broken) !== undefined) chan.checkOpen(call)
    if (chan.way !== this) chan.requestBufferMoveToHeap('order') // a getter may have sent an end of this channel
    home.sent++
    home.noSender = undefined
    if (home.peers?.hasOwnFramesInTransit !== true) return home.place(held, false, call === 'trySend')
    // The channel has just moved here. Do not overtake values that this thread sent to its previous thread.
    if ((call === 'send' && chan.overflow === 'wait') || !home.reserve()) return false
    const taken = takeOffered(held)
    home.peers.afterOwnFrames(() => (chan.broken === undefined ? home.redeem(taken) : chan.dropped('lost')))
    return true
  }

  get(isTry: boolean, isPoll: boolean): HeldValue {
    const home = this.#home
    home.received++
    home.noReceiver = undefined
    const value = home.get(isTry, isPoll)
    home.preview?.afterReceive()
    return value
  }

  enter(wait: Wait): void {
    const home = this.#home
    // A send fails if the HTTP client that streamed from this channel has disconnected.
    const readerLeft = wait.sends ? this.#chan.stream?.sendError : undefined
    if (readerLeft !== undefined) return wait.abandon(readerLeft)
    if (home.peers?.hasOwnFramesInTransit === true && wait.sends)
      return home.peers.afterOwnFrames(() => this.#chan.enter(wait))
    home.enter(wait, wait.sends)
  }

  close(): void {
    const home = this.#home
    this.#chan.checkOpen('close')
    if (home.peers?.hasOwnFramesInTransit !== true) return home.closeAfterSenders()
    this.#chan.isClosing = true
    home.peers.afterOwnFrames(() => home.close())
  }
}
