// Warns when the clock of this node, or of its database, differs from the agreed time or from the other.
//
// Invariant: a wrong clock is logged once, and again only after it has been right.
import { clearInterval, setInterval } from 'node:timers'
import { describeDispute, describeSkew, isSameTime } from '../../runtime/membership/clock-vote.ts'
import type { Clock } from '../../runtime/lanes/clock.ts'
import { machineTime } from '../../runtime/time/real-time.ts'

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
    const machine = machineTime() - clock.awake()
    const agreed = clock.agreedOffset()
    const used = agreed ?? machine
    const source = clock.offsetOf('cluster') === undefined ? 'database' : 'cluster'
    const describe = (owner: string, ms: number): string =>
      agreed === undefined
        ? describeDispute(owner, ms)
        : `the clock of ${owner} is ${describeSkew(ms)} the ${source}'s time${clock.origin.isCorrected ? ', which this node goes by' : ''}. Set the clock that is wrong, as with NTP`
    this.#report('nodeSkew', machine - used, ms => describe('this node', ms))
    this.#report('databaseSkew', (clock.offsetOf('database') ?? used) - used, ms => describe('the database', ms))
  }
  #report(name: 'nodeSkew' | 'databaseSkew', ms: number, describe: (ms: number) => string): void {
    const [wasWrong, isWrong] = [this.#clock.offsetOf(name) !== undefined, !isSameTime(ms, 0)]
    this.#clock.setOffset(name, isWrong ? Math.round(ms) : undefined)
    if (isWrong && !wasWrong) this.#emit('log', { actor: 'clock', level: 'warn', text: describe(ms), data: undefined })
  }
  close(): void {
    clearInterval(this.#timer)
  }
}
