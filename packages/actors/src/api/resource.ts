// `resource(name, { open, close })` declares something that each thread opens for itself, such as a pool of database
// connections. core/resources.ts keeps the values. docs/actors/resources.md is the guide.
//
// Invariant: the declaration holds no value. So systems in one process share nothing, and a moved actor finds the value
// of its new thread.
import { checkOptions } from '../client/check-options.ts'
import { describeValue, InvalidCall } from '../core/errors.ts'
import {
  type DeclaredResource,
  offloadedResources,
  Opening,
  resourceClosedError,
  type ResourceDefinition,
  type ResourceScope,
  resourcesOf,
} from '../core/resources.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { Scope } from './scope.ts'
import type { ContextThread } from '../core/context/thread.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'

export type { ResourceDefinition, ResourceScope }

/** Something that each thread opens for itself, made by `resource`. */
export interface Resource<T> {
  /** The name under which errors and log lines mention it. */
  readonly name: string
  /**
   * Gives the value of the caller's thread, and opens it on first use: `await db.of(ctx)`. Pass a `ctx` or a system; in
   * an offloaded function pass nothing. Rejects with what `open` throws, and the next call tries again. Rejects with
   * SystemClosed after a close. A replicated actor cannot use it.
   */
  of(by?: Pick<Scope, 'lookup'> | ResourceScope): Promise<T>
}
interface Owned {
  [scopeOwner]?(): { readonly core: ContextThread; readonly cell: Cell | undefined }
}

/**
 * Declares something that each thread opens on first use, and closes when the system's actors have stopped: `const db =
 * resource('db', { open: () => new pg.Pool(), close: pool => pool.end() })`. Call it at module level. Throws
 * InvalidCall.
 */
export function resource<T>(name: string, definition: ResourceDefinition<T>): Resource<T> {
  if (typeof name !== 'string' || name === '')
    throw new InvalidCall(`resource: the name must be a string that is not empty, and not ${describeValue(name)}`)
  checkResourceDefinition(`resource '${name}'`, definition)
  const declared: DeclaredResource & Resource<T> = {
    name,
    definitionOn: () => definition as ResourceDefinition<unknown>,
    of: by => valueOf(declared, by) as Promise<T>,
  }
  return declared
}

/** Validates a definition for JavaScript callers. Throws InvalidCall. */
export function checkResourceDefinition<T>(what: string, definition: ResourceDefinition<T>): void {
  if (typeof definition?.open !== 'function') throw new InvalidCall(`${what}: pass { open }, a function that opens it`)
  checkOptions(what, definition, ['open', 'close'])
  if (definition.close !== undefined && typeof definition.close !== 'function')
    throw new InvalidCall(`${what}: close must be a function`)
}

function valueOf(declared: DeclaredResource, by: unknown): Promise<unknown> {
  const { name } = declared
  if (by instanceof Opening) return by.resources.get(declared)
  const offloaded = by === undefined ? offloadedResources.find() : undefined
  if (offloaded !== undefined) return offloaded.get(declared)
  const { core, cell } = (by as Owned | undefined)?.[scopeOwner]?.() ?? {}
  if (core === undefined)
    throw new InvalidCall(
      `resource '${name}': pass ctx or the system to of(); only an offloaded function passes nothing`,
    )
  const recorded = cell?.extra?.recorded
  if (recorded !== undefined) throw recorded.refused(`resource '${name}'`, 'it may use nothing outside of its state')
  // Once the last stage of a close has begun, only the actors that are still stopping may open anything.
  if (core.phase.isStoppingAll && cell === undefined) return Promise.reject(resourceClosedError(name))
  return core.noted(resourcesOf(core).get(declared), `the resource '${name}'`)
}
