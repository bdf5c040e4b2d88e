// The actor of a key on one replica. It wraps the user's behavior, so that each turn works on the replica's state.
//
//   message ─▶ turn, on the replica's state ─▶ its changes go to other disks ─▶ reply
//
// Invariants:
// - The state is the replica's own object, so this actor moves only together with its host.
// - A reply leaves once the turn's changes are on `write` disks, and what it read is on this node's disk. This holds
//   for returned, deferred and forwarded replies.
// - A turn makes one change for each stretch between two awaits. Remote changes may be merged while it waits.
import { type Behavior, type Context, InvalidCall, refusal, Refusal } from '@troupe/actors'
import {
  composed,
  deadLetter,
  declareTraits,
  pinToNode,
  readCall,
  remainingTime,
  type RoutedCall,
  writeCall,
} from '@troupe/actors/hosting'
import { interceptReply, retry, stateOfParent, unowned } from '@troupe/actors/internal'
import { deferReply } from '../sharding/deferred-reply.ts'
import { definitionOf, type Handler } from '../sharding/definition.ts'
import type { Replica } from './protocol/replica.ts'
import { MissingChangeSearch } from './protocol/search.ts'
import type { UntypedRef } from '../sharding/keys/keyed-actor.ts'
import type { VersionVector } from '../mergeable/version-vector.ts'
import { BUILT_IN_METHODS, type Envelopes } from './envelope.ts'
import { awaitArrival } from './host-arrival.ts'
import { plainState } from './inspection.ts'
import { KeyTurn, type ReplyFormat, tooFewCopiesError, type TurnHost } from './key-turn.ts'
import { isTooLong, seenIn, tokenOf } from './session-token.ts'

/** The interface through which a key's actor uses the replica host, which is its parent. */
export interface ReplicaActorHost extends TurnHost {
  readonly envelopes: Envelopes
  /** True while an upgrade moves the host and its keys. */
  readonly isPaused: boolean
  shardOf(key: string): number
  /** Returns how many reachable nodes can store a change of this key now. */
  withinReach(key: string): number
}

/**
 * The refusal of a session call when this side of the network lacks changes that the session has seen. `lost`: no node
 * has them any more.
 */
export const Behind = refusal<{ lost: boolean }>('behind')

/** An internal method that does nothing. Its reply shows that the actor's `started` hook has ended. */
export const AWAIT_STARTED_METHOD = '~after start'

/** How long a session call or a quorum read waits for this replica to fetch changes that other replicas have. */
const CATCH_UP_TIMEOUT_MS = 1_000
/** How often a waiting session call checks whether its changes have arrived. */
const SESSION_POLL_MS = 10
/**
 * How often a waiting call checks whether other replicas have answered a quorum read, or have the no-op change that
 * shortens its session token.
 */
const PEER_POLL_MS = 1
/**
 * How long a session call waits for the other owners to receive a new milestone (the event that shortens its token).
 */
const MILESTONE_WAIT_MS = 300

export const replicaActor = composed<undefined, Behavior<[], unknown, Record<string, Handler>>>(
  import.meta,
  'copied',
  inner => {
    const { handlers, options, started, stopping, mailbox, supervision } = definitionOf(inner)
    const call = (ctx: Context, method: string, args: readonly unknown[], format: ReplyFormat): unknown => {
      const handler = Object.hasOwn(handlers, method) ? handlers[method] : undefined
      if (handler === undefined) throw new InvalidCall(`${ctx.self.id} has no method '${method}'`)
      const run = (): unknown => {
        const host = hostOf(ctx)!
        if (options?.[method]?.readonly !== true) checkReach(ctx, host, method)
        const turn = new KeyTurn(ctx, host, format)
        interceptReply(ctx, turn)
        return turn.run(() => handler(ctx, ...args), method)
      }
      const { read = 1 } = hostOf(ctx)!.settings
      return read > 1 ? waitForReadQuorum(ctx, read).then(run) : run()
    }
    const callBuiltIn = (ctx: Context, routed: RoutedCall): unknown => {
      const run = (format: ReplyFormat): unknown => call(ctx, routed.handler, routed.args, format)
      return routed.isStated ? run(statedReply) : runInSession(ctx, routed, run)
    }
    const builtInHandlers = BUILT_IN_METHODS.map((method): [string, Handler] => [
      method,
      (ctx, ...args) => callBuiltIn(ctx, readCall(method, args)),
    ])
    const wrappedHandlers = Object.keys(handlers).map((method): [string, Handler] => [
      method,
      (ctx, ...args) => {
        const builtInCall = hostOf(ctx)!.envelopes.unwrap(method, args)
        return builtInCall === undefined ? call(ctx, method, args, plainReply) : callBuiltIn(ctx, builtInCall)
      },
    ])
    return {
      state: () => undefined,
      // the state belongs to the replica, so the actor has nothing to carry along
      snapshot: () => undefined,
      restore: () => undefined,
      upgrade: () => undefined,
      started(ctx, why) {
        pinToNode(ctx)
        const start = (): void | Promise<void> => {
          // the parent that holds the replicas is not available here, so stop: it spawns another actor for the key
          if (hostOf(ctx) === undefined) return ctx.stop()
          if (started !== undefined) return runHook(ctx, () => started(ctx, why))
        }
        return why === 'moved' ? awaitArrival(ctx, () => hostOf(ctx)?.isPaused === false).then(start) : start()
      },
      ...(stopping && {
        stopping(ctx, why) {
          if (hostOf(ctx) !== undefined) return runHook(ctx, () => stopping(ctx, why))
        },
      }),
      handlers: Object.fromEntries([...wrappedHandlers, ...builtInHandlers, [AWAIT_STARTED_METHOD, () => {}]]),
      ...(options && { options }),
      ...(mailbox && { mailbox }),
      ...(supervision && { supervision }),
    }
  },
)
declareTraits(replicaActor, { label: 'available replica', inspection: { state: plainState } })

function hostOf(ctx: Context): ReplicaActorHost | undefined {
  return (stateOfParent(ctx) as { group?: ReplicaActorHost } | undefined)?.group
}

const plainReply: ReplyFormat = value => value
const statedReply: ReplyFormat = (value, copies, { age }) => ({ value, age, copies })

function checkReach(ctx: Context, host: ReplicaActorHost, method: string): void {
  const { least } = host.settings
  if (least === 1) return // a minimum of one reachable node is always met, by this node itself
  const reachable = host.withinReach(ctx.key ?? '')
  if (reachable >= least) return
  const refused = tooFewCopiesError(ctx.self.id, reachable, least, 'no')
  if (remainingTime(ctx) === Infinity)
    deadLetter(ctx, ctx.self.id, method, 'lost', { detail: refused.message, ran: 'no' })
  throw refused
}
/**
 * Runs a lifecycle hook as a turn, even if fewer than `least` nodes are reachable. Otherwise the actor could not start
 * to serve a `readonly` call.
 */
function runHook(ctx: Context, run: () => unknown): void | Promise<void> {
  return new KeyTurn(ctx, hostOf(ctx)!, plainReply).run(run) as void | Promise<void>
}

/** Runs a call in its session. `run` executes the handler. */
function runInSession(ctx: Context, call: RoutedCall, run: (format: ReplyFormat) => unknown): unknown {
  const host = hostOf(ctx)!
  const key = ctx.key ?? ''
  const [shard, replica] = [host.shardOf(key), host.copyOf(key)]
  if (isTooLong(call.session)) throw behindError(ctx.self.id, true, 'more than a token can hold: begin a new one')
  const seen = seenIn(call.session, shard)
  if (!replica.has(seen)) return retryWhenCaughtUp(ctx, replica, seen, call)
  const format: ReplyFormat = (value, _, { sessionEvents }) => ({ value, seen: tokenOf(shard, sessionEvents) })
  return replica.shortenTokens(key) ? waitForMilestone(replica).then(() => run(format)) : run(format)
}
/** Repeats a call once this replica has everything that the session has seen. Other turns run meanwhile. */
function retryWhenCaughtUp(ctx: Context, replica: Replica<object>, seen: VersionVector, call: RoutedCall): unknown {
  const [builtIn, ...written] = writeCall(call)
  const [method, args] = hostOf(ctx)!.envelopes.wrap(builtIn, written)
  const self = unowned(ctx.self as unknown as UntypedRef)
  const retry = self.with({ deadline: remainingTime(ctx), caller: ctx.caller }).ask
  const answer = waitForChanges(ctx.self.id, replica, seen).then(() => retry[method]!(...args))
  return deferReply(ctx, answer)
}
/**
 * Waits briefly until the reachable owners have the latest milestone (a no-op change that session tokens name in place
 * of a long version vector). Otherwise a node that lacks only that could reject the session.
 */
async function waitForMilestone(replica: Replica<object>): Promise<void> {
  await retry({ every: PEER_POLL_MS, within: MILESTONE_WAIT_MS }, () => replica.isMilestoneSpread)
}
/**
 * Catches up with `read` replicas before a handler runs. The wait is bounded, as a silent replica may be unreachable.
 */
async function waitForReadQuorum(ctx: Context, read: number): Promise<void> {
  const replica = hostOf(ctx)!.copyOf(ctx.key ?? '')
  const asked = replica.requestStatuses()
  await retry({ every: PEER_POLL_MS, within: CATCH_UP_TIMEOUT_MS }, () => replica.isUpTo(asked, read))
}
async function waitForChanges(id: string, replica: Replica<object>, seen: VersionVector): Promise<void> {
  const search = new MissingChangeSearch(replica, seen)
  const hasArrived = await retry({ every: SESSION_POLL_MS, within: CATCH_UP_TIMEOUT_MS }, () => {
    const found = search.poll()
    if (found === 'lost') throw behindError(id, true, 'on no disk any more: begin a new one')
    return found === 'here'
  })
  if (!hasArrived) throw behindError(id, false, 'on the other side of a split network: try again later')
}
function behindError(id: string, lost: boolean, what: string): Refusal {
  return new Refusal(Behind.code, { lost }, { message: `${id}: what this session has seen is ${what}`, ran: 'no' })
}
