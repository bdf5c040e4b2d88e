// Gives a package a last chance to hand off data that no other node has, after the cluster has declared this node down.
import type { LastHandoff } from '../../core/cluster/last-handoff.ts'
import { receiver, type Sends } from '../host.ts'
import type { Opener } from '../hosted.ts'

/**
 * Calls `act` when the cluster has declared this node down, before the program is notified and the system closes.
 * `rejoin` returns a temporary system: this process as a new node of the same name, without worker threads or data,
 * until `act` has settled. A second call with the same `id` replaces the first. `by` must be a system.
 */
export function whenExpelled(by: Sends, id: string, act: (rejoin: () => Promise<Opener>) => Promise<void>): void {
  receiver(by).core.lastHandoffs.set(id, act as unknown as LastHandoff)
}
