// `system.leaveOnSignal`: ends the process in order on SIGTERM and SIGINT, and when its node is expelled.
//
//   not ready ─▶ delay ─▶ requests end ─▶ steps end, actors move ─▶ close ─▶ `after` ─▶ exit
//
// Invariants:
// - The process exits by the deadline. A stage that hangs or fails leaves time for the later ones.
// - The exit code is 0 only if no stage has failed or was cut off.
// - A system that the program closes gives the signals back.
import { once } from 'node:events'
import { clearTimeout, setTimeout } from 'node:timers'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkOptionKeys } from '../core/behaviors/definition.ts'
import type { Left } from '../core/cluster/drain.ts'
import { messageOf } from '../core/errors.ts'
import type { Health } from './cluster.ts'
import { serveChecks } from './health-checks.ts'
import { checkOption } from '../core/option-checks.ts'

/** The options of `system.leaveOnSignal`. */
export interface SignalOptions {
  /** The time from the signal to the exit, in ms. Keep it below what your platform allows. @default 25,000 */
  readonly deadline?: number | undefined
  /** How long it goes on serving while it is not ready, so that a load balancer notices, in ms. @default 0 */
  readonly delay?: number | undefined
  /** Where to answer `GET /ready` and `GET /alive`: a port of all interfaces, or of one. @default nowhere */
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

/** What the shutdown needs of its system. */
export interface SignalTarget {
  health(): Health
  /** Ends the running calls of the system's gateways, which take no new ones. */
  endRequests(): Promise<unknown>
  /**
   * Moves the actors to other nodes within `moveMs`, if there are any, and leaves within `deadline`. Resolves with the
   * actors that those nodes did not take.
   */
  handOver(deadline: number, moveMs: number): Promise<readonly Left[]>
  close(deadline: number): Promise<void>
  log(level: 'warn' | 'error', text: string): void
}

/** Below the 30 s that Kubernetes, ECS and Heroku allow. */
const DEFAULT_DEADLINE_MS = 25_000
const MAX_DEADLINE_MS = 2 ** 31 - 1
/** A stage leaves the next ones a quarter of the remaining time, but no more than this. */
const MAX_RESERVE_MS = 3_000
/** A package manager passes Ctrl-C on, so one key press may come as two signals within this time. */
const SAME_INTERRUPT_MS = 500
const INTERRUPTED_EXIT_CODE = 130
const SIGNALS = ['SIGTERM', 'SIGINT'] as const

/** How many systems of this process are shutting down. The last one exits. */
let shutdowns = 0

/** npm passes a signal only to the shell of its script, which `exec` replaces with the program. */
function isDeployedUnderNpm(env: NodeJS.ProcessEnv): boolean {
  const isNpmStart = env['npm_lifecycle_event'] === 'start' && env['npm_config_user_agent']?.startsWith('npm/') === true
  return isNpmStart && env['NODE_ENV'] === 'production' && !/\bexec /.test(env['npm_lifecycle_script'] ?? '')
}

export class SignalShutdown {
  readonly #target: SignalTarget
  readonly #options: SignalOptions
  readonly #deadline: number
  #probes: { close(): unknown } | undefined
  #startedAt: number | undefined

  /** Throws InvalidCall. */
  constructor(target: SignalTarget, options: SignalOptions) {
    checkSignalOptions(options)
    this.#target = target
    this.#options = options
    this.#deadline = options.deadline ?? DEFAULT_DEADLINE_MS
  }

  get hasStarted(): boolean {
    return this.#startedAt !== undefined
  }

  /** Listens for the signals at once, and resolves when the probes are served. */
  async listen(): Promise<void> {
    const { probes } = this.#options
    for (const signal of SIGNALS) process.on(signal, this.#onSignal)
    if (isDeployedUnderNpm(process.env)) {
      const problem = "under 'npm start', SIGTERM may not reach this process, which is then killed with its actors"
      this.#target.log('warn', `${problem}. Start it with node`)
    }
    if (probes !== undefined) await once((this.#probes = serveChecks(probes, () => this.#target.health())), 'listening')
  }

  onExpelled(): void {
    process.exitCode = 1
    if (!this.hasStarted) void this.#shutDown(async () => {})
  }

  onClosed(): void {
    if (this.hasStarted) return
    for (const signal of SIGNALS) process.off(signal, this.#onSignal)
    this.#probes?.close()
  }

  readonly #onSignal = (signal: string): void => {
    if (this.#startedAt === undefined) void this.#shutDown(() => this.#leave())
    else if (signal === 'SIGINT' && performance.now() - this.#startedAt > SAME_INTERRUPT_MS)
      process.exit(INTERRUPTED_EXIT_CODE)
  }

  async #shutDown(leave: () => Promise<void>): Promise<void> {
    this.#startedAt = performance.now()
    shutdowns++
    await leave()
    await this.#stage('closing', this.#remainingMs, ms => this.#target.close(lessReserve(ms)))
    await this.#stage("the function 'after'", this.#remainingMs, () => this.#options.after?.())
    // An exit would drop what waits for a full pipe.
    const flushed = [process.stdout, process.stderr].map(stream => new Promise(done => stream.write('', done)))
    await Promise.race([Promise.all(flushed), sleep(this.#remainingMs)])
    if (--shutdowns === 0) process.exit()
  }

  async #leave(): Promise<void> {
    const { delay = 0, servers = [] } = this.#options
    const target = this.#target
    await sleep(delay)
    await this.#stage('ending the requests', this.#remainingMs / 2, async () => {
      const ending = [target.endRequests(), ...servers.map(closeServer)]
      await Promise.allSettled(ending)
      await Promise.all(ending)
    })
    // Hooks get as long as outside a cluster. Half of the reserve is for reporting those that are cut off.
    const ms = lessReserve(this.#remainingMs)
    await this.#stage('leaving the cluster', (ms + this.#remainingMs) / 2, async () => {
      const [first, ...others] = await target.handOver(ms, lessReserve(ms))
      const more = others.length > 0 ? `, nor could ${others.length} more` : ''
      if (first !== undefined) target.log('warn', `${first.actor} could not move (${first.why})${more}`)
    })
  }

  get #remainingMs(): number {
    return Math.max(0, this.#startedAt! + this.#deadline - performance.now())
  }

  /** Waits for the work for at most `ms`. Logs a failure, and sets the exit code. */
  async #stage(what: string, ms: number, work: (ms: number) => unknown): Promise<void> {
    const { promise: timedOut, reject } = Promise.withResolvers<never>()
    const timer = setTimeout(() => reject(new Error(`it took over ${Math.round(ms)} ms; raise the deadline`)), ms)
    try {
      await Promise.race([work(ms), timedOut])
    } catch (error) {
      process.exitCode = 1
      this.#target.log('error', `${what} has failed: ${messageOf(error)}`)
    }
    clearTimeout(timer)
  }
}

const lessReserve = (ms: number): number => ms - Math.min(ms / 4, MAX_RESERVE_MS)

/** How often a closing server of node:http drops the connections whose last request has been answered. */
const IDLE_POLL_MS = 50

async function closeServer(server: { close(): unknown; closeIdleConnections?(): void }): Promise<void> {
  const closeIdle = (): void => server.closeIdleConnections?.()
  if (!(server instanceof process.getBuiltinModule('node:net').Server)) return void (await server.close())
  const closed = once(server, 'close')
  server.close()
  while ((await Promise.race([closed, sleep(IDLE_POLL_MS)])) === undefined) closeIdle()
}

function checkSignalOptions(options: SignalOptions): void {
  checkOptionKeys('leaveOnSignal', options, ['deadline', 'delay', 'probes', 'servers', 'after'])
  const { deadline = DEFAULT_DEADLINE_MS, delay = 0, probes = 0, servers = [], after = () => {} } = options
  const check = (name: keyof SignalOptions, isValid: boolean, wanted: string): void =>
    checkOption('leaveOnSignal', name, options[name], isValid, wanted)
  const isDeadline = typeof deadline === 'number' && deadline > 0 && deadline <= MAX_DEADLINE_MS
  check('deadline', isDeadline, 'a number of ms, above 0 and below 2³¹')
  check('delay', typeof delay === 'number' && delay >= 0 && delay < deadline, 'a number of ms below the deadline')
  check('probes', Number.isInteger(typeof probes === 'object' ? probes?.port : probes), 'a port, or { port, host }')
  const areServers = Array.isArray(servers) && servers.every(server => typeof server?.close === 'function')
  check('servers', areServers, 'a list of objects that have close()')
  check('after', typeof after === 'function', 'a function')
}
