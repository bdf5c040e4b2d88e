// Carries out an operator's actions on the actors of one thread.
//
// Invariants:
// - An action uses the ways that a program has: a call is an ask, and a move is a handoff. Only `end` takes a short cut.
// - An action that fails throws, and its message goes to the operator.
import { setTimeout as sleep } from 'node:timers/promises'
import { ActorRef } from '../../core/actors/ref.ts'
import { fromJson } from '../../client/value.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { beginStopping, requestStop } from '../../core/supervision/stop.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { Sends } from '../../hosting/host.ts'
import { Activation } from '../../persistent/activation.ts'
import { type Discarded, discardFailing } from '../../persistent/messages/discard.ts'
import { InspectError } from '../api.ts'
import { valueText } from '../value-text.ts'
import type { ValueText } from '../views.ts'
import { validArguments } from './arguments.ts'
import { contributors } from './contributions.ts'
import { insideOf, isHere } from './labels.ts'

/** How long an operator's request to end an actor waits for that actor's children and `stopping` hook. */
const ACTOR_END_TIMEOUT_MS = 2_000
const ACTOR_END_POLL_INTERVAL_MS = 20

export interface CallWire {
  readonly handler: string
  /** The arguments as tagged JSON (client/value.ts). */
  readonly args: string
  readonly maxStateChars: number
}

export async function call(
  ref: ActorRef,
  behavior: BehaviorValue,
  { handler, args, maxStateChars }: CallWire,
): Promise<ValueText> {
  // The hidden handlers take a caller's identity, or skip the checks of a layer.
  if (handler.startsWith('~')) throw new InspectError('bad-request', `'${handler}' is no handler of the behavior`)
  const values = await validArguments(behavior, handler, fromJson(args) as unknown[])
  return valueText(await ref.askUnknown(handler, values), maxStateChars)
}

export async function discard(cell: Cell, name: string): Promise<Discarded> {
  const activation = cell.extra?.transactions
  return activation instanceof Activation ? await discardFailing(activation, name) : 'busy'
}

export async function move(cell: Cell, to: { node?: string; thread?: number }): Promise<void> {
  refuseReplica(cell, 'move')
  await new ActorRef(cell.address, undefined).move(to as { node: string })
}

/** Ends an actor without waiting for its turn. Resolves with false if it is still ending after ACTOR_END_TIMEOUT_MS. */
export async function end(cell: Cell): Promise<boolean> {
  refuseReplica(cell, 'end')
  // A goroutine is interrupted by a request, and a moving actor has no turn to wait for.
  if (cell.extra?.run === undefined && (cell.status === 'running' || cell.status === 'starting'))
    beginStopping(cell, 'stopped', undefined)
  else requestStop(cell, false)
  for (let ms = 0; isHere(cell) && ms < ACTOR_END_TIMEOUT_MS; ms += ACTOR_END_POLL_INTERVAL_MS)
    await sleep(ACTOR_END_POLL_INTERVAL_MS)
  return !isHere(cell)
}

function refuseReplica(cell: Cell, action: string): void {
  if (insideOf(cell) !== undefined)
    throw new InspectError('failed', `${action} does not work for a replicated actor: replace one of its replicas`)
}

export function breakLock(by: Sends, cell: Cell, lock: string, token: string | null): Promise<number> {
  const [server] = contributors(by, [cell], 'breakLock')
  if (server === undefined) throw new InspectError('not-found', 'that actor is no lock server')
  return server.hooks.breakLock(server.actor, lock, token === null ? undefined : BigInt(token))
}

export function replaceReplica(by: Sends, cell: Cell, from: string, to: string): Promise<void> {
  const [replica] = contributors(by, [cell], 'replaceReplica')
  if (replica === undefined) throw new InspectError('not-found', 'that actor is not replicated')
  return replica.hooks.replaceReplica(replica.actor, from, to)
}
