// The events that a system emits, by name: `system.on('deadLetter', …)`.
//
// Invariant: each event is plain data, and names the actor, thread or node that it concerns.
import type { StoreHealth } from '../store/health.ts'
import type { DeadLetter } from '../core/actors/dead-letters.ts'
import type { ActorId } from '../core/errors.ts'
import type { MemberState } from '../runtime/membership/events.ts'
import type { Place, Spot } from './scope.ts'

/**
 * The events of a system, for `system.on`. All are plain data. docs/reference/errors.md says which are printed if they have no
 * listener. An event about the actor of a key also has that `key`.
 */
export interface Events {
  /** Messages could not be delivered: `count` with the same actor, method and reason. */
  deadLetter: DeadLetter
  /**
   * A handler or a goroutine threw anything but a Refusal, a turn took too long, a child could not start, or a task
   * failed and nobody handled it. `decision` says what was done: `'restart'`, `'resume'`, `'stop'` or `'escalate'`.
   */
  fault: {
    actor: ActorId
    key?: string
    method: string
    error: unknown
    decision: 'restart' | 'resume' | 'stop' | 'escalate'
  }
  /** An actor has moved to another thread or node. It processed no messages for `ms` milliseconds. */
  moved: { actor: ActorId; key?: string; from: Spot; to: Spot; ms: number }
  /** `ctx.moveTo` or balancing could not move an actor. It continues where it was. */
  moveFailed: { actor: ActorId; key?: string; to: Place; error: unknown }
  /** An actor whose thread was lost continues on another one: with its last checkpoint, or with fresh state. */
  revived: { actor: ActorId; checkpoint: boolean }
  /**
   * A shard of a sharded group has lost its keys' states in a crash, and takes calls again. Its keys are those with
   * `shardOf(key, shards) === shard`. Only one node gets the event, and it waits until some node listens.
   */
  shardLost: { group: string; shard: number; shards: number }
  /**
   * An actor's turns have crashed or blocked three threads within a minute, so it is no longer restarted on a
   * replacement thread.
   */
  quarantined: { actor: ActorId }
  /** An actor was restarted after a fault; `times` counts its restarts. */
  restarted: { actor: ActorId; key?: string; error: unknown; times: number }
  /** The balance policy threw an error or asked for something impossible. It is called again in the next round. */
  balanceFailed: { error: unknown }
  /** `system.spawn` was rejected. */
  spawnFailed: { behavior: string; error: unknown }
  /** Nobody has handled a rejection, or caught an exception on a host thread. All actors go on. */
  unhandledRejection: { thread: number; error: unknown }
  /**
   * An actor cannot be revived if its thread is lost, as the thread's vault (the shared memory for spawn records and
   * checkpoints) has no room for its `bytes`. Raise `createSystem({ vault })`.
   */
  vaultFull: { actor: ActorId; key?: string; thread: number; bytes: number }
  /** A host thread has ended unexpectedly: it crashed, could not start, or was blocked for too long. */
  threadLost: { thread: number; error: unknown }
  /**
   * The new thread `by` has replaced the lost thread `thread`. From now on, `thread(n)` with the lost thread's number
   * refers to the new one.
   */
  threadReplaced: { thread: number; by: number }
  /** A lost thread is not replaced; `why` says the reason. */
  threadNotReplaced: { thread: number; why: string }
  /**
   * A thread has been blocked for `ms` milliseconds. `actor` and `method` are set if they are known. For thread 0 the
   * event comes when it continues. For others it comes while they are blocked, and `at` is the
   * line of your code that blocks, as `path:line`.
   */
  threadBlocked: { thread: number; ms: number; actor: ActorId | undefined; method: string | undefined; at?: string }
  /**
   * The heap of a thread is more than 85 % full (`heap`, 0 to 1). It gets no new actors while another thread has room.
   */
  threadFull: { thread: number; heap: number }
  /**
   * A lost thread is in a native call and cannot be ended. It is cut off from the system, but the process cannot exit
   * before that call returns.
   */
  threadStuck: { thread: number }
  /** A node has joined or left the cluster, or its state has changed. `from` is `undefined` for a new node. */
  nodeChanged: { node: string; id: string; from: MemberState | undefined; to: MemberState; why: string }
  /**
   * This node can reach a majority of the voting nodes, again or for the first time: it reaches `heard` out of `of`.
   */
  majority: { heard: number; of: number }
  /** This node cannot reach a majority. The others may continue without it, and declare it down. */
  minority: { heard: number; of: number; why: string }
  /** The other nodes have declared this node down, or its own connection thread failed. Its system closes. */
  expelled: { by: string | undefined; why: string; error: Error }
  /** Another node has sent invalid data. The connection with it was ended. */
  linkFailed: { node: string; error: Error }
  /** During a network partition, both sides gave the same name to an actor. This actor has lost the name. */
  nameLost: { actor: ActorId; name: string; error: unknown }
  /**
   * The leader or the voters of a replicated group with a replica on this node have changed. All are given as node
   * names. A replica that has moved counts under its original node.
   */
  groupChanged: { group: string; leader: string | undefined; voters: readonly string[] }
  /**
   * The store of persistent actors has opened, become slow, gone down or recovered (docs/operate/stores.md). `error` says why it
   * is down, or why it is slow if that is known.
   */
  storeChanged: { from: StoreHealth['state']; to: StoreHealth['state']; location: string; error: string | undefined }
  /**
   * The store has lost commits that it had confirmed, as when a backup is restored or a lagging replica takes over. This
   * node's persistent actors load their state again.
   */
  storeRewound: { location: string }
  /**
   * A run of a workflow has `'failed'`, is `'stuck'`, or keeps its status with a `'warning'`. `error` has the stack and
   * the causes of what was thrown, if anything was. The log sums up many of these, but each run has its event.
   */
  runProblem: {
    actor: ActorId
    group: string
    key: string
    kind: 'failed' | 'stuck' | 'warning'
    why: string
    error: unknown
  }
  /** A handler has called `ctx.log`. `trace` is set if its message belongs to a distributed trace (docs/operate/metrics.md). */
  log: {
    actor: ActorId
    key?: string
    level: 'info' | 'warn' | 'error'
    text: string
    data: unknown
    trace?: { traceId: string; spanId: string }
  }
}
