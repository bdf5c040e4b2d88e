// Lets a key answer `readonly` calls while its process cannot renew its row in the store, as on a full disk.
//
// Invariant: a call passes only if the store has shown the key's epoch and state in a read that was sent after the call
// had arrived. Another process would have had to claim the key, which raises the epoch.
import type { Activation } from './activation.ts'

export class ReadonlyOwnershipCheck {
  /** How many queued messages arrived before the store last confirmed this actor's owner, so may read from memory. */
  covered = 0
  readonly #activation: Activation
  #isReading = false

  constructor(activation: Activation) {
    this.#activation = activation
  }

  /** True if the next readonly call may be answered from memory. If not, asks the store who owns the actor's key. */
  permitReadOrVerifyKeyOwner(): boolean {
    if (this.#isReading) return false
    if (this.covered > 0) return true
    this.#isReading = true
    this.#activation.core.platform.store!.defer(() => void this.#verifyOwnershipAtStore())
    return false
  }

  async #verifyOwnershipAtStore(): Promise<void> {
    const activation = this.#activation
    const { group, key, cell, thread } = activation
    const peek = (): ReturnType<typeof thread.store.peek> => {
      this.covered = cell.mailbox?.count ?? 0
      return thread.store.peek({ group, key })
    }
    const stored = await thread.store.retrying(peek, () => !thread.sharing.hasView).catch(() => null)
    this.#isReading = false
    if (stored?.epoch === activation.ownership.epoch && activation.storedState.equals(stored.state))
      activation.proceed()
    else this.covered = 0
  }
}
