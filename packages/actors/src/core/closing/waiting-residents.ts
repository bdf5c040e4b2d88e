// Orders the stops of node-pinned actors (residents) during a close. A resident that watches other actors may serve
// them, as a store serves its replicas, so it stops after them.
//
// Invariant: no resident waits for ever. Residents that watch each other stop together. All stop once no watched actor
// has ended for `timeoutMs`.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { isAlive, requestStop } from '../supervision/stop.ts'
import type { ClosingThread } from './thread.ts'

const CHECK_INTERVAL_MS = 1

export class WaitingResidents {
  readonly #core: ClosingThread
  readonly #timeoutMs: number
  readonly #waiting = new Set<Cell>()

  constructor(core: ClosingThread, timeoutMs: number) {
    this.#core = core
    this.#timeoutMs = timeoutMs
  }

  /**
   * During a close: delays the actor's stop, and returns true, if it is a top-level, node-pinned actor that watches
   * live actors. It may be serving them, as a store serves its replicas.
   */
  add(cell: Cell): boolean {
    const waits = cell.parent === undefined && cell.extra?.resident === true && this.#watchedBy(cell).length > 0
    if (waits) this.#waiting.add(cell)
    return waits
  }
  has(cell: Cell): boolean {
    return this.#waiting.has(cell)
  }

  async stopInOrder(): Promise<void> {
    const { platform } = this.#core
    let [fewest, changedAt] = [Infinity, 0]
    while (this.#waiting.size > 0 && !this.#core.phase.isClosed) {
      const watched = new Map([...this.#waiting].map(cell => [cell, isAlive(cell) ? this.#watchedBy(cell) : []]))
      const all = [...watched.values()].flat()
      if (all.length < fewest) [fewest, changedAt] = [all.length, platform.now()]
      const free = [...watched].filter(([, addresses]) => addresses.length === 0).map(([cell]) => cell)
      const isStuck = free.length === 0 && all.every(address => this.#isWaiting(address))
      for (const cell of isStuck || platform.now() - changedAt > this.#timeoutMs ? watched.keys() : free) {
        this.#waiting.delete(cell)
        requestStop(cell, false)
      }
      if (this.#waiting.size > 0) await this.#core.sleep(CHECK_INTERVAL_MS)
    }
  }

  #isWaiting(address: Address): boolean {
    const { directory, routes } = this.#core
    const cell = directory.at(routes.of(address))
    return cell !== undefined && this.#waiting.has(cell)
  }

  /** Returns the live actors of this node that the cell watches, except its own children, which stop only with it. */
  #watchedBy({ address: ownAddress, extra }: Cell): Address[] {
    const { directory, routes } = this.#core
    const isChild = (address: Address): boolean =>
      extra!.remoteChildren?.has(address.id) === true ||
      directory.at(routes.of(address))?.parent?.equals(ownAddress) === true
    return [...(extra!.watching?.values() ?? [])]
      .filter(
        ({ address, how }) =>
          how === undefined && routes.threadIdOf(address) < FIRST_REMOTE_THREAD && !isChild(address),
      )
      .map(({ address }) => address)
  }
}
