// The connection to one other node, and when to dial it.
import type { NotConnected } from '../events.ts'
import type { MembershipTimes } from '../times.ts'
import { backoffMs } from '../../../client/backoff.ts'

export class PeerLink {
  readonly #retry: MembershipTimes['retry']
  #state: 'closed' | 'dialing' | 'connected' = 'closed'
  #wasConnected = false
  #retryAt: number
  #retries = 0

  /** Only one of two nodes dials first, so that there is one connection. The other dials if none arrives. */
  constructor({ retry }: MembershipTimes, dialsFirst: boolean, now: number) {
    this.#retry = retry
    this.#retryAt = dialsFirst ? now : now + retry[1]
  }

  get isConnected(): boolean {
    return this.#state === 'connected'
  }
  /** True if this incarnation of the peer was ever connected. */
  get wasConnected(): boolean {
    return this.#wasConnected
  }

  /** Returns true if it is time to dial, which the caller must then do. */
  tryDial(now: number): boolean {
    if (this.#state !== 'closed' || now < this.#retryAt) return false
    this.#state = 'dialing'
    return true
  }
  connect(): void {
    this.#state = 'connected'
    this.#wasConnected = true
    this.#retries = 0
  }
  close(now: number): void {
    if (this.#state === 'dialing') return
    this.#state = 'closed'
    this.#retryAt = now
  }
  /** Records a failed dial. The peer may have connected from its side meanwhile. */
  failed(now: number): void {
    const [first, longest] = this.#retry
    if (this.#state === 'dialing') this.#state = 'closed'
    this.#retryAt = now + backoffMs(first, this.#retries++, longest)
  }

  /** Returns the reason for which a failed dial proves that the peer has ended, if it does. */
  evidenceOfEnd(why: NotConnected): string | undefined {
    if (this.isConnected || !(why === 'replaced' || (why === 'refused' && this.#wasConnected))) return undefined
    return `its connection closed, and ${why === 'refused' ? 'nobody' : 'another'} answers there`
  }
}
