// Each thread's proxy for one key whose actor has its own host, as in `sharded(replicated(counter))`.
//
//   sender ─▶ shard proxy ─▶ host proxy ─▶ the host's own proxy on this thread
//                               └─ once: which host? ─▶ the key's shard, which opens the host if needed
//
// Invariants:
// - Messages bypass the shard, which could be lost with them. The host's delivery guarantees apply.
// - Messages keep their order. Until the host is known they wait in this actor's mailbox, which bounds them.
// - A `readonly` call creates no key. The shard answers it for a key that does not exist, and that is never cached.
import {
  ActorStopped,
  type AnyRef,
  behavior,
  type Context,
  Expired,
  InvalidCall,
  type Later,
  MailboxFull,
  MoveInDoubt,
  NodeLost,
  Refusal,
  refusal,
  SystemClosed,
  ThreadLost,
} from '@troupe/actors'
import {
  behaviorNamed,
  deadLetter,
  declareTraits,
  detached,
  HOST_KEY,
  keyed,
  readCall,
  remainingTime,
  type RoutedCall,
  tellOnce,
  withKey,
  writeCall,
} from '@troupe/actors/hosting'
import { closing, forwardsToKey, retry, retryLog, stopIfIdle } from '@troupe/actors/internal'
import { closingError } from './closed.ts'
import { deferReply } from './deferred-reply.ts'
import type { UntypedRef } from './keys/keyed-actor.ts'
import type { NonexistentKeyReadResult } from './keys/open-host.ts'
import { reopeningsOf } from './keys/reopen-keys.ts'

/** A reserved method name that asks the shard proxy for the ref of a key's replicated actor. */
export const FIND_HOST = '~host'
/** The call for which a key's actor is being located. Only `handler` is sent until the shard says it is readonly. */
export interface CallAwaitingActorLookup {
  readonly handler: string
  readonly call?: RoutedCall
  readonly sender?: AnyRef | undefined
}
export const HANDLER_IS_READONLY_REPLY = 'is read'
/**
 * Marks an ordinary message, as opposed to a deduplicated tell (ONCE). The proxy for a replicated actor serves only one
 * key, so it takes this marker as its key argument.
 */
export const ANY = ''
/**
 * Marks a tell that is numbered for deduplication, whose first arguments are the sender and the number. The proxy for a
 * replicated actor serves only one key, so it takes this marker as its key argument.
 */
export const ONCE = 'once'
/**
 * The error for a lookup of a key's replicated actor while the key's shard is lost and not yet replaced. The caller
 * retries.
 */
export const NoShard = refusal('no-shard')
/**
 * The errors of a lookup whose shard is gone or out of reach. The lookup is repeated, as the shard's replacement starts
 * or finds the key's actor. A shard that was lost after a move can be reported as stopped.
 */
const SHARD_OUTAGES = [NodeLost, ThreadLost, ActorStopped, SystemClosed, MoveInDoubt, Expired]
/** The delay between two attempts to get the ref of a key's replicated actor from its shard. */
const RETRY_DELAY_MS = 20
/** A readonly call to a key's shard is retried after this time, as it may be stranded on a node that has failed. */
const SHARD_READ_RETRY_AFTER_MS = 45_000
/** A deadline that is further away than this counts as none. */
const MAX_DEADLINE_MS = 86_400_000

interface State {
  readonly group: string
  readonly key: string
  to: UntypedRef | undefined
  /** The thread's count of reopenings, and its value when `to` was looked up. */
  reopenings: { readonly count: number }
  foundAt: number
}
type Ctx = Context<State>
type ReadReplyForNonexistentKey = NonNullable<NonexistentKeyReadResult['answer']>

export const hostProxy = behavior(import.meta, {
  name: 'way to the host of a key',
  state: (name: string): State => {
    const [group, key] = JSON.parse(name) as [string, string]
    return { group, key, to: undefined, reopenings: { count: 0 }, foundAt: 0 }
  },
  handlers: {
    route(ctx, how: string, method: string, ...args: unknown[]): unknown {
      const { to, reopenings, foundAt } = ctx.state
      return to === undefined || foundAt !== reopenings.count
        ? findHostAndForward(ctx, how, method, args)
        : forwardToHost(ctx, to, how, method, args)
    },
    stopKey(ctx): never {
      throw new InvalidCall(
        `${ctx.state.group}/${ctx.state.key}: it is replicated, and cannot be stopped through its ref`,
      )
    },
  },
  options: { route: { deadline: Infinity } },
  supervision: { onFault: 'resume' },
})
declareTraits(hostProxy, {
  label: 'key host proxy',
  internal: true,
  router: true,
  userKey: name => (JSON.parse(name) as [string, string])[1],
})

/** Returns the name under which each thread spawns its proxy for one key's replicated actor. */
export const hostProxyName = (group: string, key: string): string => JSON.stringify([group, key])

async function findHostAndForward(ctx: Ctx, how: string, method: string, args: unknown[]): Promise<unknown> {
  const { state } = ctx
  const isClosing = closing(ctx)
  try {
    const { count } = (state.reopenings = reopeningsOf(ctx))
    const found = await locateKeyActorOrGetReadReply(ctx, how === ANY ? readCall(method, args) : undefined)
    if ('answer' in found) return reply(ctx, found.answer)
    state.to = found.host
    state.foundAt = count
    forwardsToKey(ctx, state.to)
  } catch (error) {
    if (remainingTime(ctx) < Infinity && error instanceof MailboxFull)
      return deferReply(ctx, Promise.reject<void>(error))
    if (remainingTime(ctx) < Infinity) throw error
    // a tell becomes a dead letter here: a throw would report it under this proxy's name, not under the key's
    const to = `${state.group}/${state.key}`
    if (isClosing()) return deadLetter(ctx, to, method, 'stopped')
    return deadLetter(ctx, to, method, 'lost', { detail: (error as Error).message, ran: 'no' })
  }
  return forwardToHost(ctx, state.to, how, method, args)
}

function forwardToHost(ctx: Ctx, ref: UntypedRef, how: string, method: string, args: unknown[]): Later<void> | void {
  if (method === HOST_KEY) {
    const { hostKey, ...call } = readCall(method, args)
    const host: UntypedRef = withKey(ref, hostKey!)
    return ctx.forward(host, ...writeCall(call))
  }
  if (how === ANY) return ctx.forward(ref, method, ...args)
  const [from, number, ...methodArgs] = args as [string, number, ...unknown[]]
  const delivery = tellOnce(ref, from, number, method, methodArgs)
  // delivery may take long, so the turn does not wait for it
  return deferReply(ctx, Promise.resolve(delivery))
}

/** Replies for a key that does not exist, and stops this per-key forwarding actor, or such actors would pile up. */
function reply(ctx: Ctx, answer: ReadReplyForNonexistentKey): Later<unknown> {
  stopIfIdle(ctx, ctx.self as AnyRef).catch(() => {}) // the system is closing
  const later = ctx.later<unknown>()
  if ('error' in answer) later.reject(answer.error)
  else later.resolve(answer.value)
  return later
}

async function locateKeyActorOrGetReadReply(
  ctx: Ctx,
  call: RoutedCall | undefined,
): Promise<{ host: UntypedRef } | { answer: ReadReplyForNonexistentKey }> {
  let found = await askShard(ctx, call && { handler: call.handler })
  if (found === HANDLER_IS_READONLY_REPLY) {
    const read = await askShard(ctx, { handler: call!.handler, call: call!, sender: ctx.sender })
    const { answer } = read as Partial<NonexistentKeyReadResult>
    if (answer !== undefined) return { answer }
    found = await askShard(ctx)
  }
  return { host: found as UntypedRef }
}

async function askShard(ctx: Ctx, first?: CallAwaitingActorLookup): Promise<unknown> {
  const { group, key } = ctx.state
  const isClosing = closing(ctx)
  const proxy = await behaviorNamed(ctx, 'shard gateway')
  const shard = keyed(ctx, proxy, proxy as never, group).at(key) as unknown as UntypedRef
  const [retries, task] = [retryLog(ctx), `find a key of '${group}'`]
  const host = await retry({ every: RETRY_DELAY_MS, signal: ctx.signal }, async () => {
    try {
      // No deadline: later messages wait for this lookup too, so it must outlive the first ask. Starting the key's
      // actor, which may wait in a queue, would also inherit a deadline.
      const deadline = first?.call === undefined ? Infinity : SHARD_READ_RETRY_AFTER_MS
      return await detached(shard).with({ deadline }).ask[FIND_HOST]!(first)
    } catch (error) {
      if (isClosing()) throw closingError(group)
      const ms = remainingTime(ctx)
      // the opening has given up waiting for the key's replicas, but the caller's deadline has not passed
      if (error instanceof Refusal && error.code === 'no-quorum' && ms > 0 && ms <= MAX_DEADLINE_MS) return undefined
      if (!NoShard.is(error) && !SHARD_OUTAGES.some(kind => error instanceof kind)) throw error
      retries.failed(task, error, key)
      return undefined
    }
  })
  retries.succeeded(task, key)
  return host
}
