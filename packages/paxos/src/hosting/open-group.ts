// What spawning `replicated(behavior)` does: it finds or starts the group's replicas, and creates the state once.
//
// Invariant: each step can be repeated, so an attempt that the loss of a node interrupts starts again from the top.
import {
  ActorStopped,
  type AnyBehavior,
  type AnyRef,
  Expired,
  InvalidCall,
  NodeRefused,
  type Ref,
  SpawnFailed,
  SystemClosed,
} from '@troupe/actors'
import { type HostOptions, keyed, type Opener } from '@troupe/actors/hosting'
import { clock, copyValue, isStoppingAll, type KeyHostOptions, plannedNodes, retry } from '@troupe/actors/internal'
import { OVERLOAD } from './client/overload.ts'
import { hasExpired, isRefusedForNodes, isTransient } from './group-errors.ts'
import { findReplicas, type ReplicaKind } from './group-status.ts'
import { checkGroupExistence, supervisorOf } from './group-supervisor.ts'
import { nodesOf } from './node-replicas.ts'
import { BEGIN, CALL, groupProxy } from './replica-client.ts'
import type { GroupSpec } from './replica-spec.ts'
import { answerFromInitialState, isReadonlyHandlerCall } from './unknown-keys.ts'
import { ACCEPT_REPLAY } from './machine/state-repair.ts'

/** The parameters of one spawn of a replicated actor. `acceptReplay` applies to this spawn only, and is not stored. */
export type Opening = GroupSpec & { readonly acceptReplay?: true }

/** The deadline for starting a group's replicas, and again for creating its state. Also limits the time for retries. */
const OPEN_DEADLINE_MS = 30_000
/** The delay between two attempts to open a group. */
const OPEN_RETRY_DELAY_MS = 50
/** How much later than the spawning node the group's supervisor may learn that a node is up. */
const MEMBERSHIP_LAG_MS = 1_000

/** `kind` is the behavior of the replicas of `b`. */
export async function openGroup(
  system: Opener,
  kind: ReplicaKind,
  b: AnyBehavior,
  spec: Opening,
  init: unknown,
  { name: group = spec.group, on, pinned, key, idle = Infinity, onStalled, read }: HostOptions & KeyHostOptions,
): Promise<AnyRef> {
  if (on !== undefined || pinned)
    throw new InvalidCall(
      `replicated '${group}': leave out on and pinned, as its replicas run on several nodes; replicated(…, { nodes }) chooses them`,
    )
  const ownInit = copyValue(system, init) // `moved` bytes can be sent only once
  const until = clock(system) + OPEN_DEADLINE_MS
  const options = {
    ...spec.options,
    ...(key !== undefined && { isKeyed: true as const }),
    ...(key !== undefined && group.split('/').length > 2 && { owner: group.slice(0, -key.length - 1) }),
    ...(idle < Infinity && { idle }),
  }
  // a spawn waits for nodes that have yet to start, but the caller of a key needs a prompt answer
  const planned = key === undefined ? plannedNodes(system) : 1
  let lackedNodesAt = clock(system)
  const opened = await retry({ every: OPEN_RETRY_DELAY_MS }, async () => {
    const nodes = nodesOf(system)
    if (nodes.length < planned) lackedNodesAt = clock(system)
    const awaitsNodes = planned > 1 && clock(system) < lackedNodesAt + MEMBERSHIP_LAG_MS
    try {
      const opening = { ...spec, group, options }
      if (read === undefined) return await attempt(system, kind, b, opening, ownInit, key, onStalled)
      const isUnknown = isReadonlyHandlerCall(read) && (await checkGroupExistence(system, kind, opening)) === 'unknown'
      return { answer: isUnknown ? answerFromInitialState(system, b, ownInit, key!, read) : undefined } as never
    } catch (error) {
      // a close interrupts the attempt at any of its steps, each of which has an error of its own
      if (key === undefined && isStoppingAll(system) && !(error instanceof SystemClosed))
        throw new SystemClosed(`replicated '${group}': the system is closed`)
      // a key has only waited behind other keys, and its callers have deadlines of their own
      if (key !== undefined && error instanceof Expired && error.cause === OVERLOAD) return undefined
      // the program cannot set the deadlines of the asks inside an attempt, so only that of the whole spawn counts
      if (hasExpired(error)) {
        if (clock(system) < until) return undefined
        const text = `replicated '${group}': it has not started within ${OPEN_DEADLINE_MS} ms, as a node is overloaded or cannot be reached; try again`
        throw new Expired(text, { cause: error })
      }
      // retry if a node was lost or has closed meanwhile, as others take over, or if this key's replicas have just been
      // stopped as idle, or the name registry is moving
      const mayRetry =
        isTransient(error) ||
        isFromClosedNode(system, error, nodes) ||
        (key !== undefined && (error instanceof ActorStopped || isNameRefused(error))) ||
        (awaitsNodes && isRefusedForNodes(error))
      // nothing waits for a key's opening in a close, so a pause would outlast the system
      if (!mayRetry || clock(system) > until || isStoppingAll(system)) throw error
      return undefined
    }
  })
  return opened!
}
/** True if an attempt that began with `nodes` may have failed because another of them has closed. */
function isFromClosedNode(system: Opener, error: unknown, nodes: readonly string[]): boolean {
  if (isStoppingAll(system)) return false
  // a spawn on a node that has left is an InvalidCall
  if (error instanceof InvalidCall) return nodes.some(name => !nodesOf(system).includes(name))
  return error instanceof ActorStopped || error instanceof SystemClosed
}
const isNameRefused = (error: unknown): boolean =>
  error instanceof NodeRefused || (error instanceof SpawnFailed && error.cause instanceof NodeRefused)

async function attempt(
  system: Opener,
  kind: ReplicaKind,
  b: AnyBehavior,
  { acceptReplay, ...spec }: Opening,
  init: unknown,
  key: string | undefined,
  onStalled: (() => void) | undefined,
): Promise<AnyRef> {
  const supervisor = await supervisorOf(system, kind, spec)
  if ((await supervisor.with({ deadline: OPEN_DEADLINE_MS }).ask.open(spec)) === 'no majority') onStalled?.()
  if (acceptReplay) await allowReplay(system, spec.group)
  const refs = keyed(system, b, groupProxy, spec.group)
  const first = refs.at(BEGIN) as unknown as Ref<{ begin(init: unknown, key?: string): boolean }>
  await first.with({ deadline: OPEN_DEADLINE_MS }).ask.begin(init, key)
  return refs.at(CALL)
}
/**
 * Allows all replicas, as any may become the leader, to keep the state from a log replay that gave other replies than
 * the original run (the `acceptReplay` option).
 */
async function allowReplay(system: Opener, group: string): Promise<void> {
  const running = await findReplicas(system, group)
  await Promise.allSettled(running.map(({ ref }) => ref.ask.receive('', ACCEPT_REPLAY)))
}
