// The reader's side of a broadcast to a group: it merges the replies of nodes, or of the shards' collectors.
//
// Invariants:
// - Each member gives one entry. A shard whose outcomes do not all arrive gives one more, with the error.
// - Replies are fetched only while the reader waits, at most `MAX_CONCURRENT_FETCHES` batches at a time.
// - When the reader leaves, each collector is stopped, also one that becomes known later.
import type { ActorRef, AskLimits } from '../../core/actors/ref.ts'
import {
  Aborted,
  ActorStopped,
  BehaviorUnavailable,
  InvalidCall,
  type TroupeError,
  withRan,
} from '../../core/errors.ts'
import { slotOf } from '../../core/groups/key-slot.ts'
import type { NodeInfo } from '../../core/peers/node-settings.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import { unowned } from '../detached.ts'
import type { HostingThread } from '../thread.ts'
import { type ShardBroadcastReply, type Collector, MINUTE_MS, type KeyOutcome } from './collector.ts'

/**
 * One result of a broadcast: a member's reply, a member's error, or the error of a shard whose remaining keys are unknown.
 * In a `perNode` group, `key` is the name of the node.
 */
export type MemberReply<T> =
  | { readonly key: string; readonly value: T; readonly error?: undefined; readonly shard?: undefined }
  | { readonly key: string; readonly value?: undefined; readonly error: TroupeError; readonly shard?: undefined }
  | { readonly key?: undefined; readonly value?: undefined; readonly error: TroupeError; readonly shard: number }

const MAX_CONCURRENT_FETCHES = 8
const SHARD_TOO_OLD_MESSAGE = 'its node runs a version of Troupe without broadcasts to groups; update it'

export class ReplyStream implements AsyncIterable<MemberReply<unknown>> {
  readonly #core: HostingThread
  readonly #group: string
  readonly #limits: AskLimits
  readonly #collectors = new Set<Collector>()
  /** For each collector actor with unread replies: a function that starts the fetch of its next batch. */
  readonly #pendingReplyBatchFetches: (() => void)[] = []
  #replies: MemberReply<unknown>[] = []
  /** The number of nodes and shards from which replies to the broadcast are still expected. */
  #pendingNodeAndShardCount = 0
  #runningReplyFetchCount = 0
  #status: 'unread' | 'reading' | 'closed' = 'unread'
  #failure: { readonly error: unknown } | undefined = undefined
  #wakeReader: (() => void) | undefined = undefined
  #lastKeepAliveAt: number
  #allReplies: Promise<MemberReply<unknown>[]> | undefined = undefined

  constructor(core: HostingThread, group: string, limits: AskLimits) {
    this.#core = core
    this.#group = group
    this.#limits = limits
    this.#lastKeepAliveAt = core.platform.now()
  }

  /** Adds one node's reply to the stream. A node whose actor has ended because the node leaves adds no entry. */
  addNode(id: string, reply: Promise<unknown>): void {
    const key = nameOf(id)
    const isLeaving = (node: NodeInfo): boolean => node.id === id && (node.state === 'leaving' || node.state === 'left')
    const hasLeft = (error: TroupeError): boolean =>
      error instanceof ActorStopped && error.ran === 'no' && this.#core.nodes.all.some(isLeaving)
    this.#trackReplySource(
      reply.then(value => void this.#replies.push({ key, value })),
      error => hasLeft(error) || this.#replies.push({ key, error }),
    )
  }
  /** Adds one shard's replies to the stream. `id` is the shard asked; if it is lost, its replacement may answer. */
  addRepliesOfShard(shard: number, id: string, answer: Promise<unknown>): void {
    const name = `shard ${shard} of '${this.#group}'`
    const read = async (collected: ShardBroadcastReply | undefined): Promise<void> => {
      if (collected === undefined) throw new BehaviorUnavailable(`${name}: ${SHARD_TOO_OLD_MESSAGE}`, { ran: 'no' })
      await this.#readCollector(collected, true, outcomes => this.#replies.push(...(outcomes as never[])))
      if (collected.shardIds[0] !== id) throw new ActorStopped(`${name} was lost with its keys`, { ran: 'unknown' })
    }
    this.#trackReplySource((answer as Promise<ShardBroadcastReply | undefined>).then(read), error =>
      this.#replies.push({ shard, error }),
    )
  }
  /** Adds all shards' replies to the stream. `answer` comes from the actor that forwarded the broadcast to them. */
  addRepliesOfAllShards(answer: Promise<unknown>): void {
    const read = (collected: ShardBroadcastReply): Promise<void> =>
      this.#readCollector(collected, false, outcomes => {
        for (const { key, value, error } of outcomes) {
          const shard = slotOf(key, collected.count)
          this.addRepliesOfShard(
            shard,
            collected.shardIds[shard]!,
            error ? Promise.reject(error) : Promise.resolve(value),
          )
        }
      })
    this.#trackReplySource((answer as Promise<ShardBroadcastReply>).then(read), error => (this.#failure = { error }))
  }
  #trackReplySource(part: Promise<void>, onError: (error: TroupeError) => unknown): void {
    this.#pendingNodeAndShardCount++
    void part.catch(onError).then(() => {
      this.#pendingNodeAndShardCount--
      this.#wakeReader?.()
    })
  }

  /** Fetches all replies from a collector actor. With `isPaced`, it fetches as fast as the reader consumes them. */
  async #readCollector(
    { collector, count }: ShardBroadcastReply,
    isPaced: boolean,
    take: (outcomes: KeyOutcome[]) => void,
  ): Promise<void> {
    if (collector === undefined) return
    const { deadline = this.#core.limits.askDeadline, signal } = this.#limits
    const bound = collector as unknown as ActorRef
    // The asks to the keys may take until the deadline, so the wait for their results gets twice as long.
    const { ask } = bound.with({ deadline: 2 * deadline, signal, lasting: true }) as unknown as Collector
    const isWanted = (): boolean => !isPaced || this.#status !== 'closed'
    if (isPaced) this.#collectors.add(collector)
    try {
      for (let hasMore = false; count > 0 && isWanted();) {
        if (!hasMore) await ask.wait()
        if (isPaced && isWanted())
          await new Promise<void>(fetch => (this.#pendingReplyBatchFetches.push(fetch), this.#wakeReader?.()))
        if (!isWanted()) break
        const batch = await ask.take().finally(() => isPaced && (this.#runningReplyFetchCount--, this.#wakeReader?.()))
        take(batch.outcomes)
        this.#wakeReader?.()
        count -= batch.outcomes.length
        hasMore = batch.hasMore
      }
    } catch (error) {
      throw withRan(error, 'unknown') // the keys have had the call
    } finally {
      this.#collectors.delete(collector)
      if (count > 0) stopBroadcastReplyCollector({ collector })
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<MemberReply<unknown>> {
    if (this.#status !== 'unread') throw new InvalidCall('broadcast: its replies can be read only once')
    this.#status = 'reading'
    try {
      while (this.#pendingNodeAndShardCount > 0 || this.#replies.length > 0) {
        for (
          ;
          this.#runningReplyFetchCount < MAX_CONCURRENT_FETCHES && this.#pendingReplyBatchFetches.length > 0;
          this.#runningReplyFetchCount++
        )
          this.#pendingReplyBatchFetches.shift()!()
        if (this.#replies.length === 0)
          await this.#core.noted(new Promise<void>(wake => (this.#wakeReader = wake)), 'the replies to a broadcast')
        const replies = this.#replies
        this.#replies = []
        for (const reply of replies) {
          this.#throwIfFailedOrKeepAlive()
          yield reply
        }
      }
      this.#throwIfFailedOrKeepAlive()
    } finally {
      this.#status = 'closed'
      for (const fetch of this.#pendingReplyBatchFetches.splice(0)) fetch()
      for (const collector of this.#collectors) stopBroadcastReplyCollector({ collector })
    }
  }
  /** Throws if the whole broadcast has failed. Otherwise tells the collector actors that the reader is still there. */
  #throwIfFailedOrKeepAlive(): void {
    const { signal } = this.#limits
    if (signal?.aborted)
      throw new Aborted('broadcast: its signal was aborted', { cause: signal.reason, ran: 'unknown' })
    if (this.#failure !== undefined) throw this.#failure.error
    if (this.#core.platform.now() - this.#lastKeepAliveAt < MINUTE_MS) return
    this.#lastKeepAliveAt = this.#core.platform.now()
    for (const collector of this.#collectors) unowned(collector).tell.keep()
  }

  // oxlint-disable-next-line unicorn/no-thenable -- `await broadcast(…)` works as it does for a pool
  then<A, B>(onValue?: (all: MemberReply<unknown>[]) => A, onError?: (error: unknown) => B): Promise<A | B> {
    return (this.#allReplies ??= this.#readAll()).then(onValue, onError)
  }
  async #readAll(): Promise<MemberReply<unknown>[]> {
    const all: MemberReply<unknown>[] = []
    for await (const reply of this) all.push(reply)
    const failed = all.find(({ error }) => error !== undefined)
    if (failed !== undefined)
      throw withRan(failed.error, all.every(({ error }) => error?.ran === 'no') ? 'no' : 'unknown')
    return all
  }
}

/** Stops the actor that collects a broadcast's replies, given a router's answer, even one that has come too late. */
export function stopBroadcastReplyCollector(answer: unknown): void {
  const collector = (answer as ShardBroadcastReply | undefined)?.collector
  if (collector !== undefined)
    unowned(collector)
      .stop({ drain: false })
      .catch(() => {})
}
