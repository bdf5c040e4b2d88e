// Empties a thread that an upgrade has replaced (rollout.ts). Its actors move to the replacement a few at a time, and
// are upgraded as they are unpacked (core/behaviors/registry.ts). Actors that arrive meanwhile follow. The thread
// then hands over its channels, and exits once nothing depends on it.
//
// Invariants:
// - An actor that cannot move stays alive, and keeps this thread alive.
// - The work and the goroutines of an upgraded actor are cut at the limit. Those of other actors keep this thread alive,
//   and the upgrade does not wait for them. So does a goroutine of the program, unless `#mustEnd` holds.
// - A goroutine that must end has its signal aborted, and is stopped after a grace period.
// - A supervised goroutine whose actor has moved to another thread is asked to end at once, as its next run waits for that.
//   So is a service on another thread that has goroutines here, as it must start those again.
// - The main thread cannot be replaced, so its actors are upgraded in place.
import type { Cell } from '../turns/cell.ts'
import { announceHomes, leaveChannels } from '../channels/moves/relocation.ts'
import { CLOSE_GRACE_MS, rejectAsks } from '../closing/shutdown.ts'
import { ActorStopped, SystemClosed, UpgradeFailed } from '../errors.ts'
import { familyOf, isFamilyMember } from './family.ts'
import { isGroupProxy } from '../groups/groups.ts'
import { moveAway } from '../moving/evacuation.ts'
import { requestStop } from '../supervision/stop.ts'
import { RESOURCE_CLOSE_TIMEOUT_MS, resourcesOf } from '../resources.ts'
import type { UpgradeThread } from './thread.ts'
import { layersIn, type Named } from '../behaviors/traits.ts'
import { type Cut, cutGoroutine, cutLeftWork, overtimeMs } from '../supervision/cuts.ts'
import { isSettling, settle } from '../supervision/settling.ts'
import { emptyThread, type Round } from '../supervision/emptying.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import { reportLocations } from '../failover/revival.ts'
import { defined, source } from '../behaviors/definition.ts'

/** The poll interval after all actors have left, until the thread may exit. */
const EXIT_POLL_INTERVAL_MS = 50
/**
 * The delay before a thread that an upgrade has replaced tries again to move its remaining actors away, after a
 * failure.
 */
const RETRY_DELAY_MS = 5_000
/** The end of a deadline that is kept for stopping the goroutines of actors. It shortens their grace period. */
const STOP_RESERVE_MS = CLOSE_GRACE_MS + 1_000

const THREAD_ENDS = 'its thread is about to end, for an upgrade'

/** What an upgrade asks of a thread. */
export interface EvacuationLimits {
  /** The deadline for moving the actors, on the clock that all threads share. */
  readonly until: number
  /** How long the work of an upgraded actor may keep it. */
  readonly workMs: number
  /** How long a goroutine may continue after its signal was aborted. */
  readonly graceMs: number
  /** The names of the upgraded behaviors. */
  readonly names: readonly string[]
  /** True if the thread must end, so that the limits apply to all work. */
  readonly isForced: boolean
}
export type Evacuated = [moved: number, cut: Cut[]]

/** For each replaced thread that has not ended yet: what all upgrades since then ask of it. */
const limitsByThread = new WeakMap<UpgradeThread, EvacuationLimits>()

/** Empties this thread of old code. A replaced thread then ends as soon as it can. */
export async function evacuate(core: UpgradeThread, limits: EvacuationLimits): Promise<Evacuated> {
  const { platform, handoffs } = core
  const earlier = limitsByThread.get(core)
  const cuts = (core.cuts = [])
  handoffs.departures.evacuations++
  try {
    const moved = await new Evacuation(core, limits).run()
    if (platform.current(platform.thread) === platform.thread) return [moved, cuts]
    limitsByThread.set(core, { ...limits, until: Infinity, names: [...(earlier?.names ?? []), ...limits.names] })
    if (earlier === undefined) void leave(core)
    return [moved, cuts]
  } finally {
    handoffs.departures.evacuations--
    core.cuts = undefined
  }
}

class Evacuation {
  readonly #core: UpgradeThread
  readonly #limits: EvacuationLimits
  readonly #inPlace: boolean
  readonly #startedAt: number
  readonly #cutAt: number
  readonly #aborted = new Set<Cell>()
  #moved = 0

  constructor(core: UpgradeThread, limits: EvacuationLimits) {
    this.#core = core
    this.#limits = limits
    this.#inPlace = this.#target === core.platform.thread
    this.#startedAt = core.platform.now()
    this.#cutAt = this.#startedAt + limits.workMs
  }
  /** The thread that currently replaces this one. */
  get #target(): number {
    return this.#core.platform.current(this.#core.platform.thread)
  }

  /** Resolves with the number of moved actors once none with old code is left here. Rejects if an actor cannot move. */
  async run(): Promise<number> {
    await emptyThread(this.#core, this.#inPlace ? 'in place' : 'upgrade', {
      why: THREAD_ENDS,
      deadlines: [this.#cutAt, this.#limits.until],
      reachesAll: cell => this.#core.platform.now() >= this.#cutAt && this.#mustGo(cell),
      advance: round => this.#advance(round),
    })
    if (this.#limits.isForced) cutLeftWork(this.#core, THREAD_ENDS)
    return this.#moved
  }
  async #advance(round: Round): Promise<boolean> {
    const [core, cutAt, { until, isForced }] = [this.#core, this.#cutAt, this.#limits]
    const now = core.platform.now()
    const due = (...lists: Cell[][]): Cell[] => lists.flat().filter(cell => this.#mustGo(cell))
    const [actors, hosts, goroutines] = [due(round.move), due(round['hand over']), due(round['ask to end'], round.wait)]
    // Include actors that are leaving: they come back if their target is lost.
    const left = actors.concat(hosts, goroutines, due(core.handoffs.departures.leaving))
    if (left.length === 0 && !core.takeover.isReviving && !(isForced && now < cutAt && hasUsersWork(core))) return true
    if (core.phase.isStoppingAll) throw new SystemClosed('upgrade: the system is closed')
    if (left.length > 0 && now > until) return this.#onDeadline(left)
    const hasOvertime = goroutines.some(({ extra }) => extra!.run!.needsOvertime && extra!.run!.isAskedToEnd)
    for (const cell of goroutines) this.#endGoroutine(cell, now, hasOvertime ? overtimeMs(until - cutAt) : 0)
    const cutAtOf = (cell: Cell): number => (this.#isUpgraded(cell.address) ? cutAt : Infinity)
    const { moved, refused } = await moveAway(core, actors, () => this.#target, until, cutAtOf)
    this.#moved += moved
    if (refused.length > 0) throw refused[0]!.error
    for (const host of hosts) {
      const keysCutAt = this.#hasUpgradedKeys(host) ? cutAt : Infinity
      this.#moved += await familyOf(core, host).tryMove(this.#target, until, keysCutAt)
    }
    return false
  }
  /**
   * Runs, and actors of other behaviors, do not fail an upgrade: they follow when their steps or turns have ended. On a
   * replaced thread, `leave` sees to that.
   */
  #onDeadline(left: readonly Cell[]): true {
    const late = left.filter(
      ({ extra, address }) =>
        extra?.run !== undefined || (extra?.transactions?.steps === undefined && this.#isUpgraded(address)),
    )
    if (late.length > 0) throw deadlineError(late)
    // a run has no state to upgrade, so this fails only if the system closes
    if (this.#inPlace) new Evacuation(this.#core, { ...this.#limits, until: Infinity }).run().catch(() => {})
    return true
  }
  #mustGo(cell: Cell): boolean {
    const { loaded, extra, address, parent } = cell
    if (isFamilyMember(this.#core, cell)) return false
    // A family of other behaviors follows when the upgrade is over.
    if (extra?.handover !== undefined)
      return this.#hasUpgradedKeys(cell) || limitsByThread.get(this.#core) === this.#limits
    if (this.#inPlace) return loaded !== undefined && this.#core.upgrades.replaces(loaded)
    if (this.#isUpgraded(address)) return true
    if (extra?.run !== undefined) return parent === undefined ? this.#mustEnd(cell) : this.#isUpgraded(parent)
    return !isSettling(cell) || settle(cell, Infinity)
  }
  /** Each upgrade aborts the signal of a goroutine of the program. One that has no use for it ends only if its code is old. */
  #mustEnd({ loaded, context }: Cell): boolean {
    const isInItsModule = (name: string) => loaded && defined({ url: loaded.behavior[source].url, name })
    return context?.isSignalTaken === true || this.#limits.names.some(isInItsModule)
  }
  #hasUpgradedKeys(host: Cell): boolean {
    return this.#inPlace
      ? familyOf(this.#core, host).isOutdated
      : this.#isUpgraded({ protocol: host.extra!.handover!.inner.name })
  }
  #isUpgraded({ protocol }: { readonly protocol: Named }): boolean {
    const { names, isForced } = this.#limits
    return isForced || this.#inPlace || layersIn(protocol).some(({ name }) => names.includes(name))
  }

  /** A goroutine of the program is aborted at once, so that the program can start it again. An actor's may finish. */
  #endGoroutine(cell: Cell, now: number, extraMs: number): void {
    const { workMs, graceMs } = this.#limits
    const { address, parent } = cell
    const isDraining = this.#core.goroutines.remoteStages.awaitsService(cell, now >= this.#cutAt)
    if (isDraining && now < Math.min(this.#cutAt + workMs / 2, this.#limits.until - STOP_RESERVE_MS)) return
    const abortAt = this.#startedAt + (parent === undefined ? 0 : workMs)
    const stopAt = abortAt + (parent === undefined ? graceMs : Math.min(graceMs, workMs - STOP_RESERVE_MS))
    if (now < abortAt + (parent === undefined ? 0 : extraMs)) return
    if (!this.#aborted.has(cell)) {
      this.#aborted.add(cell)
      const cause = parent !== undefined || this.#limits.isForced ? cutGoroutine(cell, THREAD_ENDS) : undefined
      const reason = new ActorStopped(`${address.id}: ${THREAD_ENDS}`, { actor: address.id, cause })
      cell.extra!.waits?.abandonRunsAndLocks(() => reason)
      cell.context?.abort(reason)
    }
    if (now <= stopAt) return
    cutGoroutine(cell, THREAD_ENDS)
    requestStop(cell, false)
  }
}

function deadlineError(left: readonly Cell[]): UpgradeFailed {
  const { address, extra } = left[0]!
  const what = extra?.run === undefined ? 'actor' : 'goroutine'
  const others = left.length === 1 ? '' : `, and ${left.length - 1} others`
  return new UpgradeFailed(
    `upgrade: the deadline has passed, and the ${what} ${address.id}${others} could not leave its thread`,
    { actor: address.id },
  )
}

/** Ends a thread that an upgrade has replaced and emptied of actors, as soon as nothing depends on it. */
async function leave(core: UpgradeThread): Promise<void> {
  const { platform } = core
  core.handoffs.departures.evacuations++
  for (;;) {
    try {
      await new Evacuation(core, limitsByThread.get(core)!).run()
      if (!hasUsersWork(core) && [...core.directory].every(isGroupProxy) && (await release(core))) break
    } catch (error) {
      if (core.phase.isStoppingAll) return
      core.emit('unhandledRejection', { thread: platform.thread, error: core.failures.portable(error) })
      await core.sleep(RETRY_DELAY_MS)
    }
    await core.sleep(EXIT_POLL_INTERVAL_MS)
    if (core.phase.isStoppingAll) return
  }
  // The replacement's own actors would take those that have moved from here for stopped, until the others report.
  reportLocations(core, platform.current(platform.thread))
  rejectAsks(core)
  core.onEnd()
}

function hasUsersWork({ work }: UpgradeThread): boolean {
  return work.values().some(({ cell }) => cell === undefined || !managesOwnWork(cell))
}

/** Gives up the proxies, resources and channels that no code is left to use. True if the thread may exit. */
async function release(core: UpgradeThread): Promise<boolean> {
  const { platform, groups, channels } = core
  await groups.end()
  const resources = resourcesOf(core)
  if (!resources.isEmpty) await resources.release(RESOURCE_CLOSE_TIMEOUT_MS)
  if (isQuiet(core)) await announceHomes(channels, platform.current(platform.thread))
  // An actor can arrive during each wait.
  return isQuiet(core) && (await leaveChannels(channels, platform.current(platform.thread))) && isQuiet(core)
}

function isQuiet(core: UpgradeThread): boolean {
  const { directory, handoffs, asks, routes, platform, goroutines } = core
  if (!resourcesOf(core).isEmpty) return false
  if (directory.size > 0 || handoffs.pending > 0 || platform.stalled?.() === true) return false
  // The task that a moved actor has left here may wait for an endless goroutine.
  if (goroutines.unreportedRunOutcomes.size > 0 || [...asks].some(({ method }) => method !== 'supervise')) return false
  for (const { held } of routes.all()) if (held.length > 0) return false
  return true
}
