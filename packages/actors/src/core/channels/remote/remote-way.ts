// The channel operations of a thread that neither owns the channel nor shares a ring with its owner. They go through
// the proxy. Each first joins the shared-memory ring that the owner may have opened meanwhile.
import type { Cell } from '../../turns/cell.ts'
import { MovedBytes, refusingMoved } from '../../values/transfer.ts'
import type { Chan } from '../channel.ts'
import { mayHaveLeft } from '../moves/lookup.ts'
import { isProducer } from '../stream.ts'
import { type HeldValue, hold, WHOLE_VALUE_ONLY } from '../value.ts'
import type { Wait } from '../waiter.ts'
import { NOTHING, type SendMethodName, type ChannelAccess } from '../way.ts'
import type { Proxy } from './proxy.ts'
import { recordSentTo } from './send-order.ts'

export class RemoteChannelAccess implements ChannelAccess<Wait> {
  readonly kind = 'remote'
  readonly #chan: Chan
  constructor(chan: Chan) {
    this.#chan = chan
  }

  put(value: unknown, owner: Cell | undefined): HeldValue {
    const chan = this.#chan
    const proxy = chan.proxy!
    chan.checkOpen('send') // also joins a ring, if there is one
    if (chan.way !== this) return chan.way.put(value, owner)
    if (owner !== undefined) recordSentTo(chan.core.channels, owner, proxy.key)
    // The proxy encodes the value at once, so it needs no copy.
    if (proxy.put(value)) return NOTHING
    if (value instanceof MovedBytes) return value.take()
    return chan.capacity > 0 && chan.remote === undefined ? hold(chan.core, value) : value
  }
  offer(value: unknown, call: SendMethodName, owner: Cell | undefined): boolean {
    const chan = this.#chan
    const proxy = chan.proxy!
    const isTry = call === 'trySend'
    chan.checkOpen(call)
    if (chan.way !== this) return chan.way.offer(value, call, owner)
    if (owner !== undefined) recordSentTo(chan.core.channels, owner, proxy.key)
    if (typeof value === 'object' ? sendRefusingNestedTransfers(proxy, value, isTry) : proxy.put(value, isTry))
      return true
    chan.checkOpen(call) // the gauge may have shown a close
    return false
  }

  get(isTry: boolean, isPoll: boolean): HeldValue {
    const chan = this.#chan
    const port = chan.capacity > 0 ? chan.proxy?.joinRing(chan) : undefined
    return port === undefined ? NOTHING : port.get(isTry, isPoll)
  }

  enter(wait: Wait): void {
    // A goroutine's send fails if this stream's HTTP client has left. A handler's goes ahead, as it may find room.
    const readerLeft = wait.sends ? this.#chan.stream?.sendError : undefined
    if (readerLeft !== undefined && isProducer(wait.owner)) return wait.abandon(readerLeft)
    wait.selection?.publish() // the select may have begun in a ring
    this.#chan.proxy!.enter(wait)
  }

  close(mayBeClosed: boolean): void {
    const proxy = this.#chan.proxy!
    const lostWith = proxy.closed ? -1 : proxy.entry.lostWith
    // The owning node has left, which ended the channel and its waiters. Only this thread's stand-in is left to close.
    if (lostWith >= 0 && mayHaveLeft(proxy.core, lostWith)) return proxy.close()
    this.#chan.checkOpen('close')
    proxy.close(mayBeClosed)
  }
}

/** Sends a value to a remote channel. Like a local send, it refuses a `moved` buffer nested inside the value. */
function sendRefusingNestedTransfers(proxy: Proxy, value: unknown, isTry: boolean): boolean {
  return refusingMoved(WHOLE_VALUE_ONLY, () => proxy.put(value, isTry))
}
