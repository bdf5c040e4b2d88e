// `system.leaveOnSignal`: runs the exit sequence on SIGTERM and SIGINT, and when the node is expelled, and then exits.
//
// Invariants:
// - Once the sequence has begun, an uncaught error does not end the process before it.
// - A system that the program closes gives the signals back.
import { once } from 'node:events'
import { clearTimeout, setTimeout } from 'node:timers'
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { ActorStopped, SystemClosed } from '../../core/errors.ts'
import type { Health } from '../cluster/cluster.ts'
import { serveChecks } from '../health/health-checks.ts'
import { delayListeners, markOwnListener, startDelay } from './delayed-listeners.ts'
import { type ExitingProcess, type ExitingSystem, ExitSequence, type SignalOptions } from './exit-sequence.ts'
import { exitNow, FrameworkExit } from './framework-exit.ts'

/** A package manager passes Ctrl-C on, so one key press may come as two signals within this time. */
const SAME_INTERRUPT_MS = 500
const INTERRUPTED_EXIT_CODE = 130
const SIGNALS = ['SIGTERM', 'SIGINT'] as const

const REAL_PROCESS: ExitingProcess = {
  fail: () => void (process.exitCode = 1),
  now: () => performance.now(),
  later(ms, run) {
    const timer = setTimeout(run, ms)
    return () => clearTimeout(timer)
  },
}

/** How many systems of this process are shutting down. The last one exits. */
let shutdowns = 0

/** npm passes a signal only to the shell of its script, which `exec` replaces with the program. */
function isDeployedUnderNpm(env: NodeJS.ProcessEnv): boolean {
  const isNpmStart = env['npm_lifecycle_event'] === 'start' && env['npm_config_user_agent']?.startsWith('npm/') === true
  return isNpmStart && env['NODE_ENV'] === 'production' && !/\bexec /.test(env['npm_lifecycle_script'] ?? '')
}

export class SignalShutdown {
  readonly #sequence: ExitSequence
  readonly #options: SignalOptions
  /** Only a shared system has one. That system runs beside a framework, which may handle the signals too. */
  readonly #setUp: Promise<unknown> | undefined
  #framework: FrameworkExit | undefined
  #probes: { close(): unknown } | undefined
  #stopDelaying: (() => void) | undefined
  #startedAt: number | undefined
  #hasLoggedError = false

  /** Throws InvalidCall. */
  constructor(system: ExitingSystem, options: SignalOptions, setUp: Promise<unknown> | undefined) {
    const endRequests = (): Promise<void> | undefined => this.#framework?.endRequests()
    // The pause lets the program's server listen, so that it is closed too. `start` reports a failed set-up.
    const afterSetUp = setUp && Promise.allSettled([setUp]).then(() => sleep(0))
    this.#sequence = new ExitSequence(system, { ...REAL_PROCESS, setUp: afterSetUp, endRequests }, options)
    this.#setUp = setUp
    this.#options = options
  }

  get hasStarted(): boolean {
    return this.#startedAt !== undefined
  }

  /** Listens for the signals at once, and resolves when the probes are served. They wait for the set-up. */
  async listen(health: () => Health): Promise<void> {
    const { probes, delay = 0 } = this.#options
    // First, so that a close() in the program's own listener is known to have come after the signal.
    for (const signal of SIGNALS) process.prependListener(signal, this.#onSignal)
    markOwnListener(this.#onSignal)
    if (this.#setUp !== undefined && delay > 0) this.#stopDelaying = delayListeners(SIGNALS)
    if (isDeployedUnderNpm(process.env)) {
      const problem = "under 'npm start', SIGTERM may not reach this process, which is then killed with its actors"
      this.#sequence.log('warn', `${problem}. Start it with node`)
    }
    if (this.#setUp !== undefined) await this.#setUp
    if (probes !== undefined) await once((this.#probes = serveChecks(probes, health)), 'listening')
  }

  onExpelled(): void {
    this.#sequence.onExpelled()
    if (!this.hasStarted) void this.#shutDown()
  }

  onClosed(): void {
    if (this.hasStarted) return
    for (const signal of SIGNALS) process.off(signal, this.#onSignal)
    this.#stopDelaying?.()
    this.#probes?.close()
  }

  readonly #onSignal = (signal: string): void => {
    if (this.#setUp !== undefined) this.#framework ??= new FrameworkExit(signal)
    if (this.#stopDelaying !== undefined) startDelay(this.#options.delay!)
    if (this.#startedAt === undefined) void this.#shutDown()
    else if (signal === 'SIGINT' && performance.now() - this.#startedAt > SAME_INTERRUPT_MS)
      exitNow(INTERRUPTED_EXIT_CODE)
  }

  /** A module that still awaits a call at its top level fails when the system closes. That is no fault. */
  readonly #onUncaught = (error: unknown): void => {
    // Only the first is logged, as writing to a broken log may be what throws.
    if (error instanceof SystemClosed || error instanceof ActorStopped || this.#hasLoggedError) return
    this.#hasLoggedError = true
    process.exitCode = 1
    this.#sequence.log('error', `it continues after an uncaught error: ${inspect(error)}`)
  }

  async #shutDown(): Promise<void> {
    this.#startedAt = performance.now()
    shutdowns++
    if (process.listenerCount('uncaughtException') === 0) process.on('uncaughtException', this.#onUncaught)
    await this.#sequence.run()
    await this.#framework?.finish(this.#sequence.remainingMs)
    // An exit would drop what waits for a full pipe.
    const flushed = [process.stdout, process.stderr].map(stream => new Promise(done => stream.write('', done)))
    await Promise.race([Promise.all(flushed), sleep(this.#sequence.remainingMs)])
    if (--shutdowns === 0) exitNow()
  }
}
