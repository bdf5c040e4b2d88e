// Tells which actors the running code holds in a transaction (persistent/transactions/coordinator.ts). They answer no ask until it ends.
//
// Invariant: the list travels in the async context, as the transaction's function runs in no turn, and has no call chain.
import { type ActorId, AskCycle } from '../errors.ts'
import type { ActorThread } from './thread.ts'
import { runningCode } from './running-code.ts'

export interface HeldActors {
  readonly core: ActorThread
  readonly ids: readonly string[]
}

/** Returns the ids of the actors, if the running code is a transaction's function or one of its handlers. */
export function heldActors(core: ActorThread): readonly string[] | undefined {
  const { coordinator, transaction } = runningCode(core.platform)
  const held = (coordinator ?? transaction)?.held
  return held?.core === core ? held.ids : undefined
}

export function askOfHeldActor(actor: string, method: string): AskCycle {
  const advice = "call it through the parameter of the transaction's function, or use tell"
  const text = `${actor}.${method}: this ask would wait for its own transaction, which holds the actor; ${advice}`
  return new AskCycle(text, { actor: actor as ActorId, method })
}
