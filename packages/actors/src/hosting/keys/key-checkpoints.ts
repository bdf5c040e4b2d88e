// Lets a host's table of keys survive the loss of its thread. A `checkpoint` would copy the whole table in each turn.
import { receiver, type Sends } from '../host.ts'

/** One value for each key of a host, in the memory that outlives its thread. */
type KeyCheckpoints<T> = {
  /** Saves a sendable value at once. `undefined` deletes it. */
  set(key: string, value: T | undefined): void
  /** In `started(ctx, 'revived')`: the saved values, once all actors of the lost thread are back or have ended. */
  revived(): Promise<ReadonlyMap<string, T>>
}

/**
 * Returns the checkpoints of the calling actor's keys. A move saves those that the trait `savedKeys` gives. An actor
 * that is revived with any keeps its children, as if it had a `checkpoint`.
 */
export function keyCheckpoints<T>(ctx: Sends): KeyCheckpoints<T> {
  const { core, cell } = receiver(ctx)
  return {
    set: (key, value) => core.checkpoints.saveKey(cell!, key, value),
    async revived() {
      if (core.takeover.isReviving)
        await core.noted(new Promise<void>(done => core.takeover.afterRevival(done)), 'the revival of its keys')
      return core.checkpoints.takeRevivedKeys(cell!) as ReadonlyMap<string, T>
    },
  }
}
