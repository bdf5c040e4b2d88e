// Decides when the shard of a singleton may start its actor without a message.
//
// Invariant: it does so only after the coordinator has published it. A coordinator that is lost earlier leaves a shard
// that no table names, and its successor spawns another. Messages never reach the first, but a timer would.
import type { Context, Timer } from '@troupe/actors'
import { keyGate } from '@troupe/actors/internal'
import { shardCoordinator } from './shard-coordinator.ts'

/** The key of a singleton in its group. With the empty key, the id of its ref is the group's name. */
export const SINGLETON_KEY = ''
/** The interval at which the shard checks that its singleton runs. It also paces the restarts of one that fails. */
const CHECK_INTERVAL_MS = 1_000
/** How many checks of a singleton's lock may fail before a warning. Taking a free lock needs up to two. */
const FAILED_LOCK_CHECKS_BEFORE_WARNING = 4

/** The part of a shard's state for running a singleton. Sent between nodes: the field names are fixed. */
export interface SingletonStart {
  /** True once the shard has found itself in a published table. It then stays the group's shard until it ends. */
  isPublished?: true
  /** True while another process on the store may run the singleton, so that messages must not start it. */
  lacksLock?: boolean
  /** For how many consecutive checks of the singleton's lock messages have been waiting for it. */
  blockedChecks?: number
}

/** Makes a shard check regularly that its singleton runs. */
export function scheduleStarts(ctx: Context<SingletonStart, 'sweep'>): Timer {
  return ctx.every(CHECK_INTERVAL_MS, 'sweep')
}

/** Resolves with true if the calling shard is the published shard of its group. With false, the caller tries again. */
export async function isPublished(ctx: Context<SingletonStart>, group: string): Promise<boolean> {
  const { state, self } = ctx
  try {
    const coordinator = state.isPublished ? undefined : await ctx.lookup(shardCoordinator, group)
    // the table that names a new shard is published after the shard has started, so wait for newer tables
    for (let epoch = 0; coordinator !== undefined && !state.isPublished;) {
      const table = await coordinator.ask.table(epoch)
      if (table.routers[0]?.id === self.id) state.isPublished = true
      epoch = table.epoch
    }
  } catch {
    // the coordinator is lost, or has published nothing new within the ask's deadline
  }
  return state.isPublished === true
}

/** Records whether this process holds the singleton's lock, and retries the messages that wait for the lock. */
export function onSingletonLockStatus(ctx: Context<SingletonStart>, group: string, isHeld: boolean): void {
  const [{ state }, gate] = [ctx, keyGate(ctx, group)]
  const wasWaiting = state.lacksLock === true && gate.has(SINGLETON_KEY)
  state.lacksLock = !isHeld
  state.blockedChecks = wasWaiting && !isHeld ? (state.blockedChecks ?? 0) + 1 : 0
  if (state.blockedChecks === FAILED_LOCK_CHECKS_BEFORE_WARNING)
    ctx.log.warn(
      `singleton '${group}' runs in another process on this store, so calls wait for that to end; to reach it there, form a cluster with node: 'auto'`,
    )
  if (wasWaiting) gate.release(SINGLETON_KEY)
}
