// Converts an actor's state to what a move, a checkpoint or a timed-out turn copies, and back.
//
// Invariant: the restored state acts as the original did, or its conversion throws.
import {
  type InitialStateFactory,
  ShapedState,
  findGettersAndPrototypes,
  type StateGettersAndPrototypes,
  restoreGettersAndPrototypes,
} from '../actors/state-shape.ts'
import { stateOf } from '../behaviors/definition.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { stateFrom } from '../behaviors/registry.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Cell } from './cell.ts'

/** Returns the getters and prototypes that copying an actor's state would lose, if any. Throws NotSendable. */
export function shapeOfState(cell: Cell): StateGettersAndPrototypes | undefined {
  const { behavior, protocol } = cell.loaded!
  if (typeof cell.state !== 'object' || traitsOf(protocol)?.internal === true) return undefined
  return findGettersAndPrototypes(behavior, cell.state, initialStateFactoryOf(cell))
}

/** Sets an actor's state from a copy that the same version of its behavior has made. The actor must have its init. */
export function restoreStateFromCopy(cell: Cell, from: Pick<Protocol, 'version'>, copy: unknown): void {
  const { plain, shape } = copy instanceof ShapedState ? copy : { plain: copy, shape: undefined }
  const build = (): unknown => stateFrom(cell.loaded!, from, plain)
  cell.state = shape === undefined ? build() : restoreGettersAndPrototypes(shape, build, initialStateFactoryOf(cell))
}

export function initialStateFactoryOf(cell: Cell): InitialStateFactory {
  const copy = <T>(value: T): T => cell.core.copyFor(value, cell) as T
  return () => stateOf(cell.loaded!.behavior, copy, copy(cell.init), undefined)
}
