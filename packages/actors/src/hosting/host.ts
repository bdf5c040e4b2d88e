// Resolves the caller of a hosting function to the core's internal objects.
import type { Scope } from '../api/scope.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { HostingThread } from './thread.ts'

/**
 * The first argument of most functions in this module, which identifies their caller: an actor's context, or the
 * system.
 */
export type Sends = Pick<Scope, 'lookup'>

/**
 * Returns the runtime (core) of the caller's thread, and the caller's internal actor record (cell) if it is an actor.
 * Throws if the caller has ended.
 */
export function receiver(by: Sends): { readonly core: HostingThread; readonly cell: Cell | undefined } {
  return (by as unknown as { readonly [scopeOwner]: () => ReturnType<typeof receiver> })[scopeOwner]()
}
