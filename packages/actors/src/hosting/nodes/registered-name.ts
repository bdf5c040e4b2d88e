// Tells an actor the name under which it was spawned, by which `lookup` finds it.
//
// Invariant: the name stays the same when the actor moves, restarts or is revived.
import { receiver, type Sends } from '../host.ts'

/** Returns the `name` option of the calling actor's spawn, or undefined if it had none. */
export function registeredName(ctx: Sends): string | undefined {
  return receiver(ctx).cell?.extra?.name
}
