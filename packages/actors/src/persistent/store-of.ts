// Gives actors and systems their thread's client of the store.
//
// Invariant: a thread creates its client on first use, so a system that has only a `dataDir` opens no store by itself.
import { InvalidCall } from '../core/errors.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import { StoreClient } from '../store/client.ts'

/** True if the caller's system has a store: it was given `store` or `dataDir`, or is simulated. Opens nothing. */
export function hasStore(by: Sends): boolean {
  return receiver(by).core.platform.store !== undefined
}

/** Returns the client of the caller's thread. Throws InvalidCall if the system has no store. */
export function storeOf(by: Sends): StoreClient {
  const { core } = receiver(by)
  const { store } = core.platform
  if (store === undefined) {
    throw new InvalidCall(
      "persistent actors need a store: give createSystem a `dataDir`, such as './data', or `store: postgres(url)`",
    )
  }
  return (core.storeClient ??= new StoreClient(core, store)) as StoreClient
}
