// The interface of a system, the user's handle. local-system.ts implements it, and so does the simulator.
import type { CloseOptions } from '../core/closing/close.ts'
import type { Upgraded, UpgradeOptions } from '../core/upgrade/rollout.ts'
import type { Clustered } from './cluster/cluster.ts'
import type { AnyBehavior } from '../api/behavior.ts'
import type { Events } from '../api/events.ts'
import type { Backup, BackupOptions } from '../hosting/backup.ts'
import type { HandleOf, Hosted, SpawnOf } from '../hosting/hosted.ts'
import type { Scope, Place } from '../api/scope.ts'
import type { AnyRef } from '../api/ref.ts'
import type { SignalOptions } from './signals/exit-sequence.ts'
import type { RemoteCluster } from './cluster/remote.ts'

/**
 * A running system. It keeps the process alive until it is closed, unless it has `allowExitOnIdle`.
 * `await using system = await createSystem()` closes it at the end of the block.
 */
export interface System extends Omit<Scope, 'spawn'>, Clustered, AsyncDisposable {
  /**
   * Starts an actor, `await system.spawn(counter, 5, { name: 'visits' })`, or opens a group such as `sharded(…)`.
   * Resolves when it has started. Rejects with SpawnFailed, NameTaken, BehaviorUnavailable, NotSendable, MailboxFull,
   * InvalidCall, ThreadLost, NodeLost or SystemClosed.
   */
  spawn<T extends AnyBehavior | Hosted<unknown>>(what: T, ...args: SpawnOf<T>): Promise<HandleOf<T>>
  /**
   * Another cluster on the same NATS, whose exposed actors can be called: `await
   * system.remote('eu').lookup(orderDesk, 'desk')`. Throws InvalidCall if this process is no node over NATS.
   */
  remote(cluster: string): RemoteCluster
  /**
   * Moves one or many actors, as `ref.move` does. Resolves when all have arrived. Several failures are thrown as one
   * AggregateError.
   */
  move(refs: AnyRef | readonly AnyRef[], to: Place): Promise<void>
  /**
   * Brings newer code to the running system (docs/operate/deployment.md). `module` is the URL of a module whose
   * behaviors have the names of the running ones and higher versions. Resolves when all actors run the new code.
   * Rejects with UpgradeFailed, BehaviorUnavailable, InvalidCall or SystemClosed.
   *
   * Later spawns use the new version, and a message for a removed handler fails with UnknownMethod. Supervised
   * goroutines get the new code. Functions of `run` do not, nor do shared modules on the main thread. Goroutines of
   * `system.go` are asked to end. After UpgradeFailed, call it again with the same version or a higher one.
   */
  upgrade(module: string | URL, options?: UpgradeOptions): Promise<Upgraded>
  /**
   * Saves the `dataDir`s of all nodes and the store into a new folder, while they run (docs/operate/backups.md). Rejects
   * if the folder exists, or a node does not answer, and with `backup-incomplete` if it would lack data of actors.
   */
  backup(folder: string, options?: BackupOptions): Promise<Backup>
  /** Calls the listener for each event of that name, from all threads. The names are those of `Events`. */
  on<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this
  /** Removes a listener. */
  off<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this
  /**
   * Handles the messages that were sent before, and for at most 5 s those that these cause. Then stops all actors,
   * children first, and ends the threads. Actors with a `stopping` hook stop first, so that their hooks can call the
   * others. Waits for earlier messages and hooks until `deadline`, or by default as long as one ends every 10 s. If it
   * has to cut any off, it still closes the system, and then rejects with CloseIncomplete, which names their actors. A
   * second call returns the first one's promise.
   */
  close(options?: CloseOptions): Promise<void>
  /**
   * Makes SIGTERM and SIGINT end this process in order, with or without a cluster (docs/operate/closing.md): it stops
   * being ready, ends its requests, leaves and exits, all within one deadline. An expelled node exits with code 1.
   * Rejects with InvalidCall, SystemClosed, or the error of Node.js if the port of the probes is taken.
   */
  leaveOnSignal(options?: SignalOptions): Promise<void>
}

/** Requires all members of `T`, with any types. */
export type Methods<T> = { readonly [K in keyof T]: unknown }
