// The order in which a close stops the actors that belong to their node. One that watches others may serve them, as a
// store serves its replicas, so it stops after them.
//
// Invariant: no actor waits for ever. Those that watch each other stop together, as do all once nothing that they watch
// has ended for `timeoutMs`.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { FIRST_FAR } from '../platform.ts'
import { isGoing, requestStop } from './lifecycle.ts'
import type { SupervisionThread } from './thread.ts'

const CHECK_INTERVAL_MS = 1

export class WaitingResidents {
  readonly #core: SupervisionThread
  readonly #timeoutMs: number
  readonly #waiting = new Set<Cell>()

  constructor(core: SupervisionThread, timeoutMs: number) {
    this.#core = core
    this.#timeoutMs = timeoutMs
  }

  /** Takes the actor if it has to wait, and returns whether it has. */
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
    while (this.#waiting.size > 0 && !this.#core.over) {
      const watched = new Map([...this.#waiting].map(cell => [cell, isGoing(cell) ? this.#watchedBy(cell) : []]))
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

  /** The living actors of this node that it watches. Its own children do not count: they stop only with it. */
  #watchedBy({ address: own, extra }: Cell): Address[] {
    const { directory, routes } = this.#core
    const isChild = (address: Address): boolean =>
      extra!.away?.has(address.id) === true || directory.at(routes.of(address))?.parent?.equals(own) === true
    return [...(extra!.watching?.values() ?? [])]
      .filter(({ address, how }) => how === undefined && routes.placeOf(address) < FIRST_FAR && !isChild(address))
      .map(({ address }) => address)
  }
}
