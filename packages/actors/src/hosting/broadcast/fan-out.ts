// A router's part in a broadcast: it passes one message on to many keys, and gives their replies to a collector.
//
// Invariants:
// - Each key's call takes the place of the broadcast among the router's messages, so the sender's order is kept.
// - Each key's ask has the sender, call chain and deadline of the broadcast. Its outcome reaches the collector once.
import type { Context as PublicContext, Later } from '../../api/behavior.ts'
import type { AnyRef } from '../../api/ref.ts'
import type { Address } from '../../core/actors/address.ts'
import { Ask, type Asker } from '../../core/actors/ask.ts'
import type { Chain } from '../../core/actors/chain.ts'
import { ROUTE } from '../../core/actors/keyed-ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { handlerIn } from '../../core/behaviors/built-in.ts'
import type { Context } from '../../core/context/context.ts'
import type { TroupeError } from '../../core/errors.ts'
import { ASKED, MANY_ARGUMENTS, METHOD_SHIFT, ONE_ARGUMENT } from '../../core/frames/message.ts'
import { receiver } from '../host.ts'
import { spawnRoot } from '../recording/recorded.ts'
import { threadScope } from '../thread-scope.ts'
import type { HostingThread } from '../thread.ts'
import {
  type OutcomeBatch,
  collector,
  type ShardBroadcastReply,
  type Collector,
  isBatchFull,
  type KeyOutcome,
} from './collector.ts'

/**
 * Broadcasts `call`, a method and its arguments, to these keys: directly if `actorOf` gives a key's actor, and
 * otherwise through the router's `route` handler. Call it in that handler, and return its result.
 */
export function fanOut(
  ctx: Pick<PublicContext, 'lookup' | 'later'>,
  keys: readonly string[],
  call: readonly unknown[],
  actorOf: (key: string) => AnyRef | undefined,
  shardIds: readonly string[],
): Later<ShardBroadcastReply> | ShardBroadcastReply | undefined {
  const cell = receiver(ctx).cell!
  const { from, asker, bytes, method: route } = (ctx as unknown as Context).turn!
  if (keys.length === 0) return { count: 0, shardIds }
  const [method, ...args] = call as [string, ...unknown[]]
  const outcomes = asker && new BroadcastReplyBatcher(receiver(ctx).core, asker, handlerIn(method), keys.length)
  const head = (cell.core.platform.methods.intern(ROUTE) << METHOD_SHIFT) | MANY_ARGUMENTS | (asker ? ASKED : 0)
  const sendTo = (key: string): void => {
    const actor = actorOf(key) as ActorRef | undefined
    const ask = outcomes && new BroadcastKeyAsk(outcomes, key, cell.address)
    if (actor !== undefined) actor.sendForward(cell, ask ?? from, ask !== undefined, method, args)
    else {
      const queue = route.interleave
        ? (cell.ensureExtra().interleavedQueue ??= cell.core.newMailbox())
        : (cell.mailbox ??= cell.core.takeMailbox())
      queue.unshift({ head, from: ask ?? from, argument: [key, ...call] }, bytes, undefined)
    }
  }
  // Run this shard's keys before broadcasting to more shards, or all calls would queue at once and strain the GC.
  cell.core.scheduler.sendAndScheduleReceiversFirst(() => keys.forEach(sendTo))
  if (outcomes === undefined) return undefined
  const reply = ctx.later<ShardBroadcastReply>()
  outcomes.collector.then(
    ref => reply.resolve({ collector: ref, count: keys.length, shardIds }),
    (error: Error) => reply.reject(error),
  )
  return reply
}

/** Sends the replies of one shard's keys to the broadcast's collector actor, in batches. It never moves. */
class BroadcastReplyBatcher {
  readonly collector: Promise<Collector>
  readonly asks: BroadcastKeyAsk[] = []
  readonly core: HostingThread
  readonly broadcast: Asker
  readonly method: string
  readonly #cancelTimer: (() => void) | undefined
  #batch: OutcomeBatch | undefined = undefined
  #missingOutcomeCount: number

  constructor(core: HostingThread, broadcast: Asker, method: string, count: number) {
    this.core = core
    this.broadcast = broadcast
    this.method = method
    this.#missingOutcomeCount = count
    this.collector = spawnRoot(threadScope(core), collector, count, { on: { thread: core.platform.thread } })
    const expire = (): void => this.asks.forEach(ask => ask.expire())
    if (broadcast.until < Infinity) this.#cancelTimer = core.later(broadcast.until - core.platform.now(), expire)
  }
  add(outcome: KeyOutcome, bytes: number): void {
    if (--this.#missingOutcomeCount === 0) this.#cancelTimer?.()
    if (this.#batch === undefined || isBatchFull(this.#batch)) {
      const batch = (this.#batch = { outcomes: [], bytes: 0 })
      const send = (ref: Collector): void => {
        if (this.#batch === batch) this.#batch = undefined
        const { cell } = (ref as unknown as ActorRef).address
        if (cell === undefined) return ref.tell.add(batch)
        // The replies were already copied, so the batch is delivered without copying them again.
        const head = (this.core.platform.methods.intern('add') << METHOD_SHIFT) | ONE_ARGUMENT
        this.core.deliver(cell, head, undefined, batch, batch.bytes)
      }
      // A failure is ignored here, as the broadcast's reader reports the shard whose outcomes are missing.
      this.collector.then(send).catch(() => {})
    }
    this.#batch.outcomes.push(outcome)
    this.#batch.bytes += bytes
  }
}

/** A broadcast's ask to one key. To save memory, it has a promise and a number only for a deferred or remote reply. */
class BroadcastKeyAsk implements Asker {
  readonly sender: Address | undefined
  readonly chain: Chain | undefined
  readonly startedAt: number
  readonly until: number
  settled = false
  readonly #key: string
  readonly #outcomes: BroadcastReplyBatcher
  #target: Address
  #hasBegun = false
  #relay: RelayedBroadcastAsk | undefined = undefined

  constructor(outcomes: BroadcastReplyBatcher, key: string, router: Address) {
    ;({ sender: this.sender, chain: this.chain, startedAt: this.startedAt, until: this.until } = outcomes.broadcast)
    this.#key = key
    this.#outcomes = outcomes
    this.#target = router
    outcomes.asks.push(this)
  }
  begin(): void {
    this.#hasBegun = true
  }
  retarget(to: Address): void {
    this.#target = to
    this.#relay?.retarget(to)
  }
  handle(): { thread: number; number: number } {
    this.begin()
    return this.settled ? { thread: -1, number: -1 } : this.#getOrCreateRelayedAsk().handle()
  }
  expire(): void {
    if (!this.settled) this.#getOrCreateRelayedAsk().fire()
  }
  reply(value: unknown, from: Address): void {
    if (this.settled) return
    const { core, method } = this.#outcomes
    const isMeasured = typeof value !== 'number' && typeof value !== 'boolean' && value !== undefined
    try {
      if (isMeasured) value = core.copyFor(value, undefined)
    } catch (error) {
      return this.fail(core.failures.unsendable(error, `the reply of ${method}`, from.id, method, 'yes'))
    }
    this.#settle({ key: this.#key, value }, isMeasured ? core.copied.bytes : 0)
  }
  fail(error: TroupeError): void {
    if (!this.settled) this.#settle({ key: this.#key, error }, 0)
  }
  #settle(outcome: KeyOutcome, bytes: number): void {
    this.settled = true
    if (this.#relay?.settled === false) this.#relay.settle(undefined)
    this.#outcomes.add(outcome, bytes)
  }
  #getOrCreateRelayedAsk(): RelayedBroadcastAsk {
    if (this.#relay !== undefined) return this.#relay
    const { core, method } = this.#outcomes
    const relay = (this.#relay = new RelayedBroadcastAsk(core, this.#target, method, this.sender, this.chain))
    Object.assign(relay, { startedAt: this.startedAt, until: this.until, ran: this.#hasBegun ? 'unknown' : 'no' })
    relay.promise().then(
      value => this.reply(value, relay.target),
      (error: TroupeError) => this.fail(error),
    )
    return relay
  }
}
/** An ask that forwards a broadcast to one key. A node that leaves the cluster waits for its answer. */
class RelayedBroadcastAsk extends Ask {
  override get isRelay(): boolean {
    return true
  }
}
