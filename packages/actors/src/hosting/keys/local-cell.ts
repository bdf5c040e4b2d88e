// Finds an actor on the caller's thread. Separate from local-actor.ts, so that the package's entry loads less code.
import type { AnyRef } from '../../api/ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { receiver, type Sends } from '../host.ts'

export function localCell(by: Sends, ref: AnyRef): Cell | undefined {
  const { directory, routes } = receiver(by).core
  return directory.at(routes.of((ref as unknown as ActorRef).address))
}
