// Moves a family in an upgrade: a host with a `Handover`, and the actors of its keys, which cannot run without it.
//
//   no key has work ─▶ the host pauses ─▶ all turns end ─▶ the keys move, and wait ─▶ the host moves
//
// Invariants:
// - No key leaves before all can, since one may wait for another.
// - Before the limit for work, a pause in which the turns do not end is given up, and tried again later.
import type { BehaviorValue } from '../behaviors/definition.ts'
import { moveAway } from '../moving/evacuation.ts'
import { isAlive, requestStop } from '../supervision/stop.ts'
import { settle } from '../supervision/settling.ts'
import type { Cell } from '../turns/cell.ts'
import { Intake } from '../turns/queues/intake.ts'
import type { UpgradeThread } from './thread.ts'
import { backoffMs } from '../../client/backoff.ts'

const NO_METHOD = -1
const POLL_INTERVAL_MS = 2
const MAX_PAUSE_MS = 1_000
/** After a pause in vain, the host serves for this long, and twice as long after each further one. */
const FIRST_RETRY_DELAY_MS = 1_000
/** How long the other keys wait for work that a timer of one has begun while they moved. */
const LATE_WORK_MS = 2_000

const families = new WeakMap<Cell, Family>()

export function familyOf(core: UpgradeThread, host: Cell): Family {
  return families.get(host) ?? families.set(host, new Family(core, host)).get(host)!
}
export function isFamilyMember(core: UpgradeThread, cell: Cell): boolean {
  return hostOf(core, cell)?.extra?.handover !== undefined
}
function hostOf({ directory, routes }: UpgradeThread, { parent }: Cell): Cell | undefined {
  return parent && directory.at(routes.of(parent))
}

class Family {
  readonly #core: UpgradeThread
  readonly #host: Cell
  #isMoving = false
  #retryAt = -Infinity
  #retries = 0

  constructor(core: UpgradeThread, host: Cell) {
    this.#core = core
    this.#host = host
  }

  /** True if this thread has loaded newer code for the keys. */
  get isOutdated(): boolean {
    const inner = this.#host.extra!.handover!.inner as BehaviorValue
    return this.#core.upgrades.newest(inner) !== inner
  }

  /** Moves the family if it can go now, and resolves with the number of moved actors. Rejects if the host cannot move. */
  async tryMove(to: number, until: number, cutAt: number): Promise<number> {
    const now = this.#core.platform.now()
    if (this.#isMoving || this.#host.status !== 'running' || now < Math.min(this.#retryAt, cutAt)) return 0
    if (this.#members(to).filter(cell => !settle(cell, cutAt)).length > 0) return 0
    const handover = this.#host.extra!.handover!
    // A turn of the host that began before the pause could still start a key, which would be left behind.
    const isQuiet = (): boolean =>
      this.#host.turn === undefined && handover.isQuiet() && this.#members(to).every(cell => isFree(cell, cutAt))
    this.#setMoving(true)
    try {
      const pauseEnd = now < cutAt ? now + MAX_PAUSE_MS : until
      while (!isQuiet() && this.#goesOn(pauseEnd)) await this.#core.sleep(POLL_INTERVAL_MS)
      if (isQuiet()) return await this.#move(to, Math.min(cutAt, this.#core.platform.now() + LATE_WORK_MS))
      this.#retryAt = this.#core.platform.now() + backoffMs(FIRST_RETRY_DELAY_MS, this.#retries++)
      return 0
    } finally {
      this.#setMoving(false)
    }
  }
  #setMoving(isMoving: boolean): void {
    const host = this.#host
    this.#isMoving = (host.extra!.intake ??= new Intake(host, NO_METHOD)).isPaused = isMoving
    host.extra!.handover?.pause(isMoving)
    if (host.status === 'running') this.#core.scheduler.enqueue(host)
  }

  /** It has no deadline: the keys that have moved are of no use until their host follows. */
  async #move(to: number, cutAt: number): Promise<number> {
    const core = this.#core
    let count = 0
    while (this.#goesOn(Infinity) && !core.peers.hasLost(to)) {
      const members = this.#members(to)
      const cells = members.length > 0 ? members : [this.#host]
      const { moved, refused } = await moveAway(
        core,
        cells,
        () => to,
        Infinity,
        () => cutAt,
      )
      count += moved
      if (members.length === 0 && refused.length > 0) throw refused[0]!.error
      if (members.length === 0 && moved > 0) break
      for (const { cell } of refused) requestStop(cell, true) // the host has its state
      await core.sleep(POLL_INTERVAL_MS)
    }
    return count
  }

  #goesOn(until: number): boolean {
    const { platform, phase } = this.#core
    return platform.now() < until && !phase.isStoppingAll && isAlive(this.#host)
  }
  /** The keys that have yet to move, or to be upgraded in place. */
  #members(to: number): Cell[] {
    const core = this.#core
    const mustGo = ({ loaded }: Cell): boolean => to !== core.platform.thread || core.upgrades.replaces(loaded!)
    return [...core.directory].filter(cell => hostOf(core, cell) === this.#host && mustGo(cell))
  }
}

/** Messages that wait move along, but their handlers could begin first, and call another key. */
function isFree(cell: Cell, cutAt: number): boolean {
  const { status, turn, extra, mailbox } = cell
  const isHeld = extra?.underWay?.settling?.holdsTurns() === true
  return (
    status === 'running' &&
    turn === undefined &&
    !extra?.concurrentTurns?.size &&
    (isHeld || !mailbox?.count) &&
    settle(cell, cutAt)
  )
}
