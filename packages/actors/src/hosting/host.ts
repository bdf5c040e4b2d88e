// Resolves the caller of a hosting function to the core's internal objects.
import type { Scope } from '../api/scope.ts'
import { scopeOwner } from '../core/context/scope.ts'
import type { Core } from '../core/thread/core.ts'
import type { Cell } from '../core/turns/cell.ts'

/** The caller of a hosting function: the context of a turn, or the system that a host's `open` receives. */
export type Sends = Pick<Scope, 'lookup'>

/** Returns the core of the caller's thread, and its cell if the caller is an actor. Throws if the caller has ended. */
export function receiver(by: Sends): { readonly core: Core; readonly cell: Cell | undefined } {
  return (by as unknown as { readonly [scopeOwner]: () => ReturnType<typeof receiver> })[scopeOwner]()
}
