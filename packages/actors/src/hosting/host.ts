// Who calls a function of this entry, as core knows it.
import type { Scope } from '../api/scope.ts'
import { host } from '../core/context/scope.ts'
import type { Core } from '../core/thread/core.ts'
import type { Cell } from '../core/turns/cell.ts'

/** What sends in its own name, or a system's: the context of a turn, or what `open` is given. */
export type Sends = Pick<Scope, 'lookup'>

/** Its thread, and the actor if it is one. Throws when that is over. */
export function receiver(by: Sends): { readonly core: Core; readonly cell: Cell | undefined } {
  return (by as unknown as { readonly [host]: () => ReturnType<typeof receiver> })[host]()
}
