// The hub's side of `node: 'auto'`: listens with the store's key, and carries the referee's check-ins to the store.
//
// Invariant: the calls go straight to the store's thread, so neither users' code nor a disk can block the hub.
import { setTimeout } from 'node:timers/promises'
import type { MembershipEvent } from '../membership/events.ts'
import type { CheckIn } from '../membership/node-table.ts'
import type { AutoSettings } from '../../core/peers/node-settings.ts'
import { reasonOf, StoreUnavailable } from '../../store/errors.ts'
import type { NodeRegistry } from '../../store/sql/node-registry.ts'
import type { Links } from '../net/links.ts'
import { PskTransport } from '../net/psk.ts'
import { thisProcess } from '../store/local-process.ts'
import { PortConnection, type StoreAccess } from '../store/port-connection.ts'
import { advertisedAddresses, listenAddress } from './auto-addresses.ts'

const RETRY_DELAY_MS = 500
/** How long a closing node tries to delete its row. Otherwise the other members delete it. */
const CHECK_OUT_TIMEOUT_MS = 400

export class RegistryClient {
  readonly transport: PskTransport = new PskTransport()
  readonly #store: PortConnection
  readonly #process = thisProcess()

  constructor(store: StoreAccess) {
    this.#store = new PortConnection(store)
  }

  /** Starts to listen, and returns the addresses for this node's row. `waits` receives the reason for a delay. */
  async listen(links: Links, { listen, advertise }: AutoSettings, waits: (why: string) => void): Promise<string[]> {
    const route = await this.#route(waits)
    const listening = await Promise.all(listen.map(address => links.listen(listenAddress(address, route))))
    return advertisedAddresses(listening, advertise, route)
  }

  async checkIn({ enter, ...rest }: CheckIn): Promise<MembershipEvent> {
    try {
      const checkIn = { ...rest, ...(enter && { enter: { ...enter, process: this.#process.pid } }) }
      const { key, ...table } = await this.#call('checkIn', checkIn)
      this.transport.setKey(key)
      const rows = table.rows.map(row => ({ ...row, hasExited: this.#process.hasEnded(row.process) }))
      return { kind: 'checkedIn', table: { ...table, rows } }
    } catch (error) {
      return { kind: 'checkInFailed', reason: reasonOf(error) }
    }
  }

  async close(id: string): Promise<void> {
    const timedOut = setTimeout(CHECK_OUT_TIMEOUT_MS, undefined, { ref: false })
    await Promise.race([this.#call('checkOut', id).catch(() => {}), timedOut])
    this.#store.close()
  }

  async #route(waits: (why: string) => void): Promise<string> {
    for (; ; await setTimeout(RETRY_DELAY_MS, undefined, { ref: false })) {
      try {
        return (await this.#call('localAddress')) ?? '127.0.0.1'
      } catch (error) {
        if (!(error instanceof StoreUnavailable)) throw error
        waits(error.message)
      }
    }
  }
  #call<M extends keyof NodeRegistry>(method: M, ...args: Parameters<NodeRegistry[M]>): ReturnType<NodeRegistry[M]> {
    return this.#store.call('registry', [method, ...args]) as ReturnType<NodeRegistry[M]>
  }
}
