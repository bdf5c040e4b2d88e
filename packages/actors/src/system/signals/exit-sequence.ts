// The stages between a signal and the exit of a process, real or simulated.
//
//   not ready ─▶ delay ─▶ set-up and requests end ─▶ steps and jobs end, actors move ─▶ close ─▶ `after`
//
// Invariants:
// - The sequence ends by the deadline. A stage that hangs or fails leaves time for the later ones.
// - The exit code is 0 only if no stage has failed or was cut off, no job or step was cut, the deadline has cost no actor
//   its state, and no other node still needs this one's disk.
// - Slow requests do not hold up the moves, because a platform may kill the process before the deadline.
// - An expulsion skips to the close, because no other node answers any more.
import { once } from 'node:events'
import type { Server } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkOptions } from '../../client/check-options.ts'
import { isLostToDeadline } from '../../core/closing/unmoved-actors.ts'
import { messageOf, SystemClosed } from '../../core/errors.ts'
import { checkOption } from '../../core/option-checks.ts'
import { type StageTimes, stageTimes } from '../../core/closing/stage-times.ts'
import type { Gateways } from '../gateways.ts'
import type { Shutdown } from '../closing/shutdown.ts'

/** The options of `system.leaveOnSignal`. */
export interface SignalOptions {
  /** The time from the signal to the exit, in ms. Keep it below what your platform allows. @default 25,000 */
  readonly deadline?: number | undefined
  /** How long it goes on serving while it is not ready, so that a load balancer notices, in ms. @default 0 */
  readonly delay?: number | undefined
  /** Where to answer `/ready`, `/alive` and `/caught-up`: a port of all interfaces, or of one. @default nowhere */
  readonly probes?: number | { readonly port: number; readonly host: string } | undefined
  /**
   * Your own servers, which close while the actors still answer: those of node:http, or anything whose `close` returns
   * a promise. Gateways, and the servers that `serve` has started for them, need no mention.
   * @default none
   */
  readonly servers?: readonly { close(): unknown }[] | undefined
  /** Runs between the close of the system and the exit, as to flush logs. @default nothing */
  readonly after?: (() => unknown) | undefined
}

/** What the sequence needs of its system. */
export interface ExitingSystem {
  readonly shutdown: Shutdown
  readonly gateways: Gateways
  hasOtherNodes(): boolean
  emit(event: string, data: unknown): void
}

/** What it needs of the process, which outlives the system. */
export interface ExitingProcess {
  /** Sets the exit code to 1. */
  fail(): void
  now(): number
  /** Returns a function that cancels the timer. */
  later(ms: number, run: () => void): () => void
  /** Resolves when a shared system's set-up has ended. */
  readonly setUp?: Promise<unknown> | undefined
  /** Ends the requests of servers that the program has not listed. */
  endRequests?(): Promise<void> | undefined
}

/** Below the 30 s that Kubernetes, ECS and Heroku allow. */
const DEFAULT_DEADLINE_MS = 25_000
/** How long a shutdown waits for HTTP requests before it moves actors to other nodes. `docker stop` allows 10 s. */
const HTTP_DRAIN_BEFORE_ACTOR_MOVES_MS = 1_000
const MAX_DEADLINE_MS = 2 ** 31 - 1
const CLOSED_EARLY =
  'close() was called during the shutdown, so actors that had not moved have ended. leaveOnSignal closes the system itself: remove that call'

export class ExitSequence {
  readonly #system: ExitingSystem
  readonly #process: ExitingProcess
  readonly #options: SignalOptions
  readonly #expelled = Promise.withResolvers<void>()
  #isExpelled = false
  #hasLeft = false
  #endsAt = Infinity

  /** Validates the options of `leaveOnSignal`. Throws InvalidCall. */
  constructor(system: ExitingSystem, process: ExitingProcess, options: SignalOptions) {
    checkSignalOptions(options)
    this.#system = system
    this.#process = process
    this.#options = options
  }

  get remainingMs(): number {
    return Math.max(0, this.#endsAt - this.#process.now())
  }
  get #times(): StageTimes['exit'] {
    return stageTimes({ at: this.#endsAt, isFirm: true }, this.#process.now()).exit
  }

  async run(): Promise<void> {
    const { deadline = DEFAULT_DEADLINE_MS, after } = this.#options
    const { shutdown } = this.#system
    this.#endsAt = this.#process.now() + deadline
    shutdown.cause = 'signal'
    await this.#leave()
    this.#hasLeft = true
    await this.#stage('closing', after ? this.#times.closeLimitMs : this.remainingMs, () =>
      shutdown.close(shutdown.cluster?.isExpelled ? {} : { deadline: this.#times.shutdownMs }),
    )
    if (shutdown.hasCutWork) this.#process.fail()
    if (after) await this.#stage("the function 'after'", this.remainingMs, () => this.#options.after?.())
  }

  onExpelled(): void {
    this.#isExpelled = true
    this.#process.fail()
    this.#expelled.resolve()
  }

  log(level: 'warn' | 'error', text: string): void {
    this.#system.emit('log', { actor: 'shutdown', level, text, data: undefined })
  }

  async #leave(): Promise<void> {
    const { delay = 0 } = this.#options
    const { shutdown } = this.#system
    const wasClosing = shutdown.isClosing
    await this.#whileMember(() => new Promise<void>(done => this.#process.later(delay, done)))
    const { setUp } = this.#process
    if (setUp !== undefined)
      await this.#stage('waiting for the set-up', this.#times.requestsMs, () => this.#whileMember(() => setUp))
    const cancelMoves = this.#process.later(HTTP_DRAIN_BEFORE_ACTOR_MOVES_MS, () => {
      // Start moving actors now, and ignore errors: the later leave moves the rest, and reports what fails.
      if (this.#system.hasOtherNodes()) shutdown.drain({ deadline: this.#times.movesMs }).catch(() => {})
    })
    await this.#stage(
      'ending the requests',
      this.#times.requestsMs,
      () => this.#whileMember(() => this.#endRequests()),
      "raise the deadline, or end your own streams and WebSockets in a close() that you list in 'servers' of leaveOnSignal or actors.start",
    )
    cancelMoves()
    if (shutdown.cluster === undefined || wasClosing) return
    await this.#stage('leaving the cluster', this.#times.leaveLimitMs, () => this.#whileMember(() => this.#handOver()))
  }

  async #endRequests(): Promise<void> {
    const { servers = [] } = this.#options
    // Gateways go first, as they close their own servers more gently.
    const gateways = this.#system.gateways.endRequests()
    const ending = [gateways.then(() => this.#process.endRequests?.()), ...servers.map(closeServer)]
    await Promise.allSettled(ending)
    await Promise.all(ending)
  }

  async #handOver(): Promise<void> {
    const { shutdownMs, movesMs } = this.#times
    const { shutdown } = this.#system
    const isLast = !this.#system.hasOtherNodes()
    try {
      const { left, keepDisk } = await shutdown.handOver(shutdownMs, movesMs)
      if (keepDisk !== undefined || left.some(isLostToDeadline)) this.#process.fail()
    } catch (error) {
      if (!(error instanceof SystemClosed)) throw error
      // After a timeout or an expulsion, the close is this sequence's own.
      if (!isLast && !this.#hasLeft && !this.#isExpelled) this.log('warn', CLOSED_EARLY)
    }
  }

  async #whileMember(work: () => Promise<unknown>): Promise<void> {
    if (!this.#isExpelled) await Promise.race([work(), this.#expelled.promise])
  }

  /** Waits for the work for at most `ms`, and logs a failure. */
  async #stage(what: string, ms: number, work: () => unknown, advice = 'raise the deadline'): Promise<void> {
    const { promise: timedOut, reject } = Promise.withResolvers<never>()
    const cancel = this.#process.later(ms, () => reject(new Error(`it took over ${Math.round(ms)} ms; ${advice}`)))
    try {
      await Promise.race([work(), timedOut])
    } catch (error) {
      this.#process.fail()
      this.log('error', `${what} has failed: ${messageOf(error)}`)
    }
    cancel()
  }
}

/** How often a closing server of node:http drops the connections whose last request has been answered. */
const IDLE_POLL_MS = 50

async function closeServer(server: { close(): unknown }): Promise<void> {
  if (!(server instanceof process.getBuiltinModule('node:net').Server)) return void (await server.close())
  const closed = once(server, 'close')
  server.close()
  await closeIdleUntil(server, closed)
}

export async function closeIdleUntil(server: Server, closed: Promise<object | true>): Promise<void> {
  while ((await Promise.race([closed, sleep(IDLE_POLL_MS)])) === undefined)
    if (!server.listening) (server as { closeIdleConnections?(): void }).closeIdleConnections?.()
}

/** Validates the options of `leaveOnSignal`. Throws InvalidCall. */
export function checkSignalOptions(options: SignalOptions): void {
  checkOptions('leaveOnSignal', options, ['deadline', 'delay', 'probes', 'servers', 'after'])
  const { deadline = DEFAULT_DEADLINE_MS, delay = 0, probes = 0, servers = [], after = () => {} } = options
  const check = (name: keyof SignalOptions, isValid: boolean, wanted: string): void =>
    checkOption('leaveOnSignal', name, options[name], isValid, wanted)
  const isDeadline = typeof deadline === 'number' && deadline > 0 && deadline <= MAX_DEADLINE_MS
  check('deadline', isDeadline, 'a number of ms, above 0 and below 2³¹')
  check('delay', typeof delay === 'number' && delay >= 0 && delay < deadline, 'a number of ms below the deadline')
  if (typeof probes === 'object') checkOptions('leaveOnSignal: probes', probes, { port: 'whole', host: 'name' })
  const port = typeof probes === 'object' ? probes.port : probes
  check('probes', Number.isInteger(port) && port >= 0 && port <= 65_535, 'a port, or { port, host }')
  const areServers = Array.isArray(servers) && servers.every(server => typeof server?.close === 'function')
  check('servers', areServers, 'a list of objects that have close()')
  check('after', typeof after === 'function', 'a function')
}
