// For packages whose actors have what no other node may have: their last chance when the others have declared this node
// down.
import type { Farewell } from '../core/cluster/farewell.ts'
import { receiver, type Sends } from './host.ts'
import type { Opener } from './hosted.ts'

/**
 * Calls `act` when the others have declared this node down, before the program hears of that and the system closes.
 * `again` gives another system: this process as a new node of the same name, without threads and data, until `act` has
 * settled. `what`: a second call with the same one takes the place of the first. `by` is a system.
 */
export function whenExpelled(by: Sends, what: string, act: (again: () => Promise<Opener>) => Promise<void>): void {
  receiver(by).core.farewells.set(what, act as unknown as Farewell)
}
