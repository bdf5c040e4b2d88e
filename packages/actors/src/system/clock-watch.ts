// Warns when the clock of this node, or of its database, is not the time that the cluster goes by.
//
// Invariant: a wrong clock is logged once, and again only after it has been right.
import { clearInterval, setInterval } from 'node:timers'
import { isSameTime } from '../core/membership/clock-vote.ts'
import type { Clock } from '../runtime/lanes/clock.ts'

const CHECK_INTERVAL_MS = 1_000

export class ClockWatch {
  readonly #clock: Clock
  readonly #emit: (event: string, data: unknown) => void
  readonly #timer = setInterval(() => this.check(), CHECK_INTERVAL_MS).unref()

  constructor(clock: Clock, emit: (event: string, data: unknown) => void) {
    this.#clock = clock
    this.#emit = emit
  }

  check(): void {
    const clock = this.#clock
    this.#compare('nodeSkew', 'this node', Date.now() - clock.awake())
    this.#compare('databaseSkew', 'the database', clock.offsetOf('database'))
  }
  #compare(name: 'nodeSkew' | 'databaseSkew', owner: string, offset: number | undefined): void {
    const clock = this.#clock
    const cluster = clock.offsetOf('cluster')
    const used = cluster ?? clock.offsetOf('database')
    const ms = offset === undefined || used === undefined || isSameTime(offset, used) ? undefined : offset - used
    const wasWrong = clock.offsetOf(name) !== undefined
    clock.setOffset(name, ms && Math.round(ms))
    if (wasWrong || ms === undefined) return
    const skew = `${Math.round(Math.abs(ms) / 1_000)} s ${ms > 0 ? 'ahead of' : 'behind'}`
    const text = `the clock of ${owner} is ${skew} the ${cluster === undefined ? 'database' : 'cluster'}'s time, which this node goes by. Set the clock that is wrong, as with NTP`
    this.#emit('log', { actor: 'clock', level: 'warn', text, data: undefined })
  }
  close(): void {
    clearInterval(this.#timer)
  }
}
