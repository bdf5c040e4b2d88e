// Decides which actor has a name. The main thread holds the table. In a cluster, the table of one node serves all of
// them (core/cluster/name-registry.ts).
//
// Invariant: a name has one entry. An actor that has had the name loses it only to one that has answered that it is alive.
import type { Address } from '../actors/address.ts'
import { nameKey } from '../behaviors/protocol.ts'
import { NameTaken, NodeRefused } from '../errors.ts'
import type { ThreadWithNameRegistry } from './thread.ts'

export interface NameEntry {
  readonly name: string
  readonly address: Address
  /** The main thread of the process that has the actor; 0 for this process. */
  readonly claimer: number
  /**
   * Set after a move or a thread loss, until the actor's process has registered the name again. The actor is probed
   * meanwhile.
   */
  readonly isDoubtful?: true
}
type CompetingNameEntry = NameEntry & { hasLost?: true }

export class NameTable {
  readonly #core: ThreadWithNameRegistry
  protected readonly entries = new Map<string, NameEntry>()
  /**
   * By name: a second actor that claims it. It gets the name once that is free, unless it was told that it has lost.
   */
  protected readonly rivals = new Map<string, CompetingNameEntry>()

  constructor(core: ThreadWithNameRegistry) {
    this.#core = core
  }

  find(key: string): Address | undefined {
    return this.entries.get(key)?.address
  }
  /** Registers a name. Throws NameTaken if another actor has it. `isNew`: the actor has not had the name before. */
  claim(name: string, address: Address, isNew: boolean, claimer: number): void {
    const key = keyOf(name, address)
    const holder = this.entries.get(key)?.address
    if (holder === undefined || holder.equals(address)) this.entries.set(key, { name, address, claimer })
    else if (isNew) throw nameTaken(name, holder)
    else this.#resolveNameConflict(key, holder, { name, address, claimer })
  }
  /** Asks whether `holder` is alive before `rival` loses its name. A blocked thread may report a holder that has stopped. */
  #resolveNameConflict(key: string, holder: Address, rival: CompetingNameEntry): void {
    const { calls } = this.#core
    const known = this.rivals.get(key)
    if (known?.address.equals(rival.address) === false)
      throw new NodeRefused(`it is not known yet which actor has the name '${rival.name}'; try again`)
    if (known?.hasLost && this.rivals.delete(key)) throw nameTaken(rival.name, holder)
    if (known !== undefined) return
    this.rivals.set(key, rival)
    void calls.hasEnded(holder).then(hasEnded => {
      if (this.rivals.get(key) !== rival) return
      if (hasEnded) return this.release(rival.name, holder)
      // The name's holder is alive, so the second actor loses. Notifying it makes it claim the name again.
      rival.hasLost = true
      calls.named(rival.address, rival.name)
    })
  }
  release(name: string, address: Address): void {
    const key = keyOf(name, address)
    if (this.rivals.get(key)?.address.equals(address) === true) this.rivals.delete(key)
    if (this.entries.get(key)?.address.equals(address) === true) this.free(key)
  }
  protected free(key: string): void {
    const rival = this.rivals.get(key)
    this.entries.delete(key)
    if (this.rivals.delete(key)) this.enterAndProbe(rival!)
  }
  /** Gives a name to an actor that may have moved or stopped since it asked for it. */
  protected enterAndProbe({ name, address, claimer }: NameEntry): void {
    this.entries.set(keyOf(name, address), { name, address, claimer, isDoubtful: true })
    this.#core.calls.named(address, name)
  }
}

export function keyOf(name: string, { protocol }: Address): string {
  return nameKey(protocol.name, name)
}

export function nameTaken(name: string, { id }: Address): NameTaken {
  return new NameTaken(`the name '${name}' belongs to ${id}; look that actor up, or choose another name`, { actor: id })
}
