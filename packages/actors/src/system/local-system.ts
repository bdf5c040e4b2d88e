// Implements the user's handle. Each method passes its call on to a part of the main thread (main-thread.ts).
import { createRequire } from 'node:module'
import type { HostingThread } from '../hosting/thread.ts'
import type { Drained } from '../core/cluster/leave.ts'
import type { CloseOptions } from '../core/closing/close.ts'
import { InvalidCall, SystemClosed } from '../core/errors.ts'
import { SystemScope } from '../core/context/scope.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import type { LogicalThreads, Rollout, Upgraded, UpgradeOptions } from '../core/upgrade/rollout.ts'
import { observeEvents, type ObserveEvents } from './events/announcements.ts'
import type { Decommissioned, StopCheck } from '../hosting/nodes/node-maintenance.ts'
import type { Health, Member } from './cluster/cluster.ts'
import type { Maintenance } from './cluster/maintenance.ts'
import type { ReplicaMoveOptions } from '../hosting/nodes/data-hosts.ts'
import { type Linked, links, standaloneHealth } from './cluster/standalone.ts'
import type { Events } from '../api/events.ts'
import type { Backup, BackupOptions } from '../hosting/backup.ts'
import type { Sends } from '../hosting/host.ts'
import { type Gateways, gateways } from './gateways.ts'
import { idHealth } from './health/id-health.ts'
import type { ExitingSystem, SignalOptions } from './signals/exit-sequence.ts'
import { SignalShutdown } from './signals/signals.ts'
import type { IdleExit } from './closing/idle-exit.ts'
import { type ProbePort, probePort } from './health/probe-port.ts'
import { type RemoteCluster, remoteCluster } from './cluster/remote.ts'
import { awaited } from '../core/keep-alive.ts'
import type { MainThread } from './main-thread.ts'
import type { Methods, System } from './system.ts'

/**
 * The empty table of worker threads and their replacements, for a system that runs all actors on the calling thread.
 */
const NO_LOGICAL_THREADS = { lines: [] } as unknown as LogicalThreads

/** Implements `System`. That interface supplies the precise types, because the core does not know users' types. */
export class LocalSystem extends SystemScope implements Methods<System> {
  readonly #main: MainThread
  #rollout: Promise<Rollout> | undefined

  constructor(main: MainThread) {
    super()
    this.#main = main
  }
  get [gateways](): Gateways {
    return this.#main.gateways
  }
  get [probePort](): ProbePort {
    return this.#main.probePort
  }
  /** For `sharedSystem`, and not part of `System`. */
  get idleExit(): IdleExit | undefined {
    return this.#main.idleExit
  }

  drain(options?: CloseOptions): Promise<Drained> {
    return this.#main.shutdown.drain(options)
  }
  leave(options?: CloseOptions): Promise<Drained> {
    return this.#main.shutdown.leave(options)
  }
  /** `setUp` is that of `sharedSystem`, and not part of `System`. */
  async leaveOnSignal(options: SignalOptions = {}, setUp?: Promise<unknown>): Promise<void> {
    if (this.isClosing) throw new SystemClosed('leaveOnSignal: the system is closed')
    if (this.#main.signals !== undefined) throw new InvalidCall('leaveOnSignal: it has been called before')
    const system: ExitingSystem = {
      shutdown: this.#main.shutdown,
      gateways: this.#main.gateways,
      hasOtherNodes: () => this.nodes().some(({ self }) => !self),
      emit: this.#main.emit,
    }
    await (this.#main.signals = new SignalShutdown(system, options, setUp)).listen(() => this.health())
  }
  /** True once a signal has begun the end of the process. For `sharedSystem`, and not part of `System`. */
  get isExiting(): boolean {
    return this.#main.signals?.hasStarted === true
  }
  remote(cluster: string): RemoteCluster {
    const { node } = this.#main.settings
    return remoteCluster(this as unknown as Sends, cluster, node?.cluster, node?.over)
  }
  nodes(): Member[] {
    return this.#main.cluster?.nodes() ?? []
  }
  health(): Health {
    const isClosing = this.isClosing || this.isExiting
    const health = this.#main.cluster?.health(isClosing) ?? standaloneHealth(this.#main.core, isClosing)
    const groupsWithoutMajority = isClosing ? [] : this.#main.groupHealth.withoutMajority(performance.now())
    const store = this.#main.store?.health
    const { replicas } = this.#main.groupHealth
    const blockedThreads = this.#main.hosts?.blocked ?? []
    return {
      ...health,
      ...(blockedThreads.length > 0 && { blockedThreads }),
      ...(groupsWithoutMajority.length > 0 && { groupsWithoutMajority }),
      ...(replicas && { replicas }),
      ...(store && { store }),
      ...idHealth(this.#main.core),
    }
  }

  async [links](): ReturnType<Linked[typeof links]> {
    return (await this.#main.cluster?.unconfirmed()) ?? []
  }
  [scopeOwner](): HostingThread {
    return this.#main.core
  }
  get [observeEvents](): ObserveEvents {
    this.#main.hosts?.watch()
    return this.#main.announcements.observe
  }

  on<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    if (event === 'threadBlocked') this.#main.hosts?.watch()
    this.#main.core.hasListener ??= name => this.#main.events.listenerCount(name) > 0
    this.#main.events.on(event, listener)
    return this
  }
  off<E extends keyof Events>(event: E, listener: (event: Events[E]) => void): this {
    this.#main.events.off(event, listener)
    return this
  }

  async upgrade(module: string | URL, options?: UpgradeOptions): Promise<Upgraded> {
    const rollout = await (this.#rollout ??= this.#loadRollout())
    return await this.#main.shutdown.untilClose('upgrade', () => rollout.upgrade(module, options))
  }
  async #loadRollout(): Promise<Rollout> {
    let loaded = await import('../core/upgrade/rollout.ts')
    if (loaded.InvalidCall !== InvalidCall) loaded = createRequire(import.meta.url)('./start-rollout.js')
    return new loaded.Rollout(this.#main.core, this.#main.hosts ?? NO_LOGICAL_THREADS)
  }
  async backup(folder: string, options?: BackupOptions): Promise<Backup> {
    if (this.isClosing) throw new SystemClosed('backup: the system is closed')
    let loaded = await import('./storage/backup.ts')
    if (loaded.InvalidCall !== InvalidCall) loaded = createRequire(import.meta.url)('./start-backup.js')
    const { core, settings } = this.#main
    return await awaited(core, loaded.backUp(this as unknown as Sends, settings, folder, options))
  }

  async canStop(node?: string, options?: { wait?: number }): Promise<StopCheck> {
    return await (await this.#loadMaintenance()).canStop(node, options)
  }
  async decommission(node: string, options?: ReplicaMoveOptions): Promise<Decommissioned> {
    return await (await this.#loadMaintenance()).decommission(node, options)
  }
  async rebalanceReplicas(options?: ReplicaMoveOptions): Promise<{ moved: number }> {
    return await (await this.#loadMaintenance()).rebalanceReplicas(options)
  }
  async acceptLoss(node: string): Promise<boolean> {
    return await (await this.#loadMaintenance()).acceptLoss(node)
  }
  async deleteReplicated(group: string): Promise<{ deleted: number }> {
    return await (await this.#loadMaintenance()).deleteReplicated(group)
  }
  async #loadMaintenance(): Promise<Maintenance> {
    let loaded = await import('./cluster/maintenance.ts')
    if (loaded.InvalidCall !== InvalidCall) loaded = createRequire(import.meta.url)('./start-maintenance.js')
    return new loaded.Maintenance(this as unknown as System, this.#main.shutdown)
  }

  protected get isClosing(): boolean {
    return this.#main.shutdown.isClosing
  }
  close(options?: CloseOptions): Promise<void> {
    return this.#main.shutdown.close(options)
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.#main.shutdown.dispose()
  }
}
