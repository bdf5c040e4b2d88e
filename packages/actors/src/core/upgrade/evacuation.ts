// Empties a thread that an upgrade has replaced (rollout.ts). Its actors move to the replacement a few at a time, and
// are upgraded as they are unpacked (core/behaviors/registry.ts). Actors that arrive meanwhile follow. Goroutines
// cannot move: their signals are aborted, and they are stopped after a grace period. The thread then hands over its
// channels, and exits once nothing depends on it.
//
// Invariants:
// - An actor that cannot move stays alive, and keeps this thread alive.
// - The main thread cannot be replaced, so its actors are upgraded in place.
import type { Cell } from '../turns/cell.ts'
import { leaveChannels } from '../channels/relocation.ts'
import { rejectAsks } from '../supervision/shutdown.ts'
import { ActorStopped, SystemClosed, UpgradeFailed } from '../errors.ts'
import { isGroupProxy } from '../groups/groups.ts'
import { moveAway } from '../moving/evacuation.ts'
import { requestStop } from '../supervision/lifecycle.ts'
import { RESOURCE_CLOSE_TIMEOUT_MS, resourcesOf } from '../resources.ts'
import type { UpgradeThread } from './thread.ts'

/** The poll interval while actors are leaving. */
const POLL_INTERVAL_MS = 1
/** The poll interval after all actors have left, until the thread may exit. */
const EXIT_POLL_INTERVAL_MS = 50
/**
 * The delay before a thread that an upgrade has replaced tries again to move its remaining actors away, after a
 * failure.
 */
const RETRY_DELAY_MS = 5_000

/**
 * The deadline for moving all actors off a thread that an upgrade replaces, and the time until which goroutines may run
 * there, on the clock that all threads share.
 */
export interface EvacuationLimits {
  readonly until: number
  readonly goroutinesUntil: number
}

export class Evacuation {
  readonly #core: UpgradeThread
  readonly #limits: EvacuationLimits
  readonly #inPlace: boolean
  readonly #aborted = new Set<Cell>()
  #moved = 0

  constructor(core: UpgradeThread, limits: EvacuationLimits) {
    this.#core = core
    this.#limits = limits
    this.#inPlace = this.#target === core.platform.thread
  }
  /** The thread that currently replaces this one. */
  get #target(): number {
    return this.#core.platform.current(this.#core.platform.thread)
  }

  /** Resolves with the number of moved actors once none with old code is left here. Rejects if an actor cannot move. */
  async run(): Promise<number> {
    const core = this.#core
    for (;;) {
      // Include actors that are leaving: they come back if their target is lost.
      const left = [...core.directory, ...core.handoffs.departures.leaving].filter(cell => this.#mustGo(cell))
      if (left.length === 0 && !core.takeover.isReviving) return this.#moved
      const now = core.platform.now()
      if (core.phase.isStoppingAll) throw new SystemClosed('upgrade: the system is closed')
      if (left.length > 0 && now > this.#limits.until) return this.#onDeadline(left)
      for (const cell of left) if (cell.extra?.run !== undefined) this.#endGoroutine(cell, now)
      const actors = left.filter(({ extra }) => extra?.run === undefined)
      const { moved, refused } = await moveAway(core, actors, () => this.#target, this.#limits.until)
      this.#moved += moved
      if (refused.length > 0) throw refused[0]!.error
      await core.sleep(POLL_INTERVAL_MS)
    }
  }
  /** Runs do not fail an upgrade: they follow when their steps have ended. On a replaced thread, `leave` sees to that. */
  #onDeadline(left: readonly Cell[]): number {
    const late = left.filter(({ extra }) => extra?.transactions?.steps === undefined)
    if (late.length > 0) throw deadlineError(late)
    // a run has no state to upgrade, so this fails only if the system closes
    if (this.#inPlace) new Evacuation(this.#core, { ...this.#limits, until: Infinity }).run().catch(() => {})
    return this.#moved
  }
  #mustGo(cell: Cell): boolean {
    const { loaded, extra } = cell
    if (!this.#inPlace) return !isGroupProxy(cell)
    return loaded !== undefined && extra?.run === undefined && this.#core.upgrades.replaces(loaded)
  }

  #endGoroutine(cell: Cell, now: number): void {
    const { id } = cell.address
    if (!this.#aborted.has(cell)) {
      this.#aborted.add(cell)
      cell.context?.abort(new ActorStopped(`${id}: its thread is about to end, for an upgrade`, { actor: id }))
    }
    if (now > this.#limits.goroutinesUntil) requestStop(cell, false)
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
export async function leave(core: UpgradeThread): Promise<void> {
  const { platform } = core
  for (;;) {
    const forever: EvacuationLimits = { until: Infinity, goroutinesUntil: platform.now() }
    try {
      await new Evacuation(core, forever).run()
      await core.groups.end() // no actor is left here to use or create group proxies
      const resources = resourcesOf(core)
      if (!resources.isEmpty) await resources.release(RESOURCE_CLOSE_TIMEOUT_MS)
      if (isQuiet(core) && (await leaveChannels(core.channels, platform.current(platform.thread))) && isQuiet(core))
        break
    } catch (error) {
      if (core.phase.isStoppingAll) return
      core.emit('unhandledRejection', {
        actor: undefined,
        thread: platform.thread,
        error: core.failures.portable(error),
      })
      await core.sleep(RETRY_DELAY_MS)
    }
    await core.sleep(EXIT_POLL_INTERVAL_MS)
    if (core.phase.isStoppingAll) return
  }
  rejectAsks(core)
  core.onEnd(true)
}

function isQuiet(core: UpgradeThread): boolean {
  const { directory, handoffs, asks, routes, platform } = core
  if (!resourcesOf(core).isEmpty) return false
  if (directory.size > 0 || handoffs.pending > 0 || asks.size > 0 || platform.stalled?.() === true) return false
  for (const { held } of routes.all()) if (held.length > 0) return false
  return true
}
