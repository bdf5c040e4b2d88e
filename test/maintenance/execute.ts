// Carries out a plan on simulated nodes with simulated disks, and reports the promises that the product has broken.
import { InvalidCall, type ReplicaMoveOptions, TroupeError } from '@troupe/actors'
import { type SimulatedNodes, type Simulation, SimulationFailed } from '@troupe/actors/testing'
import { Random } from '../../packages/paxos/test/fixtures/random.ts'
import { copyDisk, eraseDisk, simulateWithDisks } from '../harness/disks.ts'
import { problemsIn, type Step, stepFor } from './advice.ts'
import { application, type Call } from './application.ts'
import { Checker } from './checker.ts'
import { describeOperation, type Ending, type Group, type Interruption, type Operation, type Plan } from './plan.ts'

/** The virtual time within which whatever must succeed has to. */
const TIME_LIMIT_MS = 60_000
/** How long a careless operator waits for a command, and how long any operator lets a node take to leave. */
const SHORT_WAIT_MS = 3_000
/** The deadline of calls that may be refused. */
const CALL_DEADLINE_MS = 1_500
/** All simulated nodes know of a start or a stop after this time. */
const GOSSIP_MS = 50
const POLL_MS = 100
/** The nodes have counted the replicas again this long after a change. */
const RECOUNT_MS = 7_000
const MAX_ADVICE_STEPS = 20

type Trace = (at: number, source: string, text: string) => void
type Move = (system: Simulation, options: ReplicaMoveOptions) => Promise<unknown>

/** Returns undefined if the plan passes, and otherwise the violations and the operations. `print` gets a timed trace. */
export async function execute(plan: Plan, print?: (line: string) => void): Promise<string | undefined> {
  const { seed, operator, placement, threads, operations } = plan
  const checker = new Checker()
  const trace: Trace = (at, source, text) => print?.(`${at.toFixed(1).padStart(9)} ${source} ${text}`)
  let current: Operation | undefined
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    for (const node of cluster.names) traceEvents(cluster.system(node), node, trace)
    const execution = new Execution(cluster, plan, checker, trace)
    void execution.watchForFalseAlarms()
    await execution.requireAnswers()
    for (current of operations) {
      await execution.perform(current)
      if (checker.violations.length > 0) return
    }
    current = undefined
    await execution.finish()
  }
  try {
    await simulateWithDisks(seed, run, {
      threads,
      steps: 2_000_000,
    })
  } catch (error) {
    if (!(error instanceof SimulationFailed)) throw error
    print?.(`${error.message}\n${(error.cause as Error).stack}`)
    checker.violations.push(String(error.cause))
  }
  if (checker.violations.length === 0) return undefined
  return [
    `seed ${seed} (${operator}, ${placement} placement, threads: ${threads}): ${checker.violations.join('\n  and ')}`,
    ...operations.map(operation => `  ${operation === current ? '→' : ' '} ${describeOperation(operation)}`),
  ].join('\n')
}

function traceEvents(system: Simulation, node: string, trace: Trace): void {
  system
    .on('log', ({ level, text }) => trace(system.now(), node, `${level}: ${text}`))
    .on('fault', ({ actor, error }) => trace(system.now(), node, `fault of ${actor}: ${String(error)}`))
    .on('deadLetter', () => {})
}

class Execution {
  readonly #cluster: SimulatedNodes
  readonly #plan: Plan
  readonly #checker: Checker
  readonly #trace: (source: string, text: string) => void
  readonly #random: Random
  /** Virtual time is the same for all nodes, and goes on when they stop. */
  readonly #clock: Pick<Simulation, 'now' | 'sleep'>
  readonly #traceEvents: (system: Simulation, node: string) => void
  /** The program of each node that is up. */
  readonly #running = new Map<string, Call>()
  readonly #stopped = new Set<string>()
  readonly #restorers = new Map<string, () => void>()
  #restores = 0
  readonly #groups: Group[]
  #writes = 0
  /** True until a node stops, and again once the operator has followed all advice. */
  #isHealthy = true
  #addedNodes = 0

  constructor(cluster: SimulatedNodes, plan: Plan, checker: Checker, trace: Trace) {
    this.#cluster = cluster
    this.#plan = plan
    this.#checker = checker
    this.#groups = [...plan.busyGroups, 'sleepy/0']
    this.#random = new Random(~plan.seed)
    this.#clock = cluster.system('a')
    this.#trace = (source, text) => trace(this.#clock.now(), source, text)
    this.#traceEvents = (system, node) => traceEvents(system, node, trace)
    for (const node of cluster.names) this.#running.set(node, application(cluster.system(node), plan, checker))
  }

  async perform(operation: Operation): Promise<unknown> {
    this.#trace('»', describeOperation(operation))
    if (operation.do === 'stop') for (const node of operation.nodes) this.#stopped.add(node)
    if (operation.do === 'start') for (const node of operation.nodes) this.#stopped.delete(node)
    this.#checker.isExposed = this.#restorers.size >= 2 && this.#stopped.difference(this.#restorers).size > 0
    switch (operation.do) {
      case 'start':
        return await Promise.all(operation.nodes.map(node => this.#start(node)))
      case 'stop':
        return await Promise.all(operation.nodes.map(node => this.#stop(node, operation.how)))
      case 'await canStop':
        return await this.#awaitCanStop(operation.node)
      case 'erase disk':
        return eraseDisk(operation.node)
      case 'copy disk':
        return this.#restorers.set(operation.node, copyDisk(operation.node))
      case 'restore disk':
        if (this.#plan.operator === 'careless' && ++this.#restores === 2) this.#checker.mayLoseExposed()
        return this.#restorers.get(operation.node)!()
      case 'decommission':
        return await this.#move(operation, (system, options) => system.decommission(operation.node, options))
      case 'rebalance':
        return await this.#move(operation, (system, options) => system.rebalanceReplicas(options))
      case 'wait':
        return await this.#clock.sleep(operation.ms)
      case 'call all':
        return await this.#tryCalls(this.#groups)
      case 'create key':
        return await this.#tryCalls([this.#newKey()])
      case 'start writes':
        return void this.#writeInBackground()
    }
  }

  async finish(): Promise<void> {
    this.#trace('»', 'final checks')
    if (this.#plan.operator === 'careless') {
      await this.#tryCalls([...this.#groups, ...this.#plan.busyGroups])
      await this.#followAdvice()
    }
    await this.#awaitRepair()
    this.#isHealthy = true
    this.#newKey()
    await this.requireAnswers()
    this.#isHealthy = false
  }

  async watchForFalseAlarms(): Promise<void> {
    for (; this.#checker.violations.length === 0; await this.#clock.sleep(POLL_MS)) {
      const [first] = this.#isHealthy ? problemsIn(this.#systems) : []
      if (first?.severity === 'error') this.#checker.violations.push(`false alarm: ${first.text}`)
    }
  }
  get #systems(): Map<string, Simulation> {
    return new Map(this.#running.keys().map(node => [node, this.#cluster.system(node)]))
  }

  // ── the operator ──────────────────────────────────────────────────────────────────────────────────────────────

  async #start(node: string): Promise<void> {
    await this.#require(`the start of ${node}`, this.#cluster.join(node))
    const system = this.#cluster.system(node)
    this.#traceEvents(system, node)
    this.#running.set(node, application(system, this.#plan, this.#checker))
    await this.#clock.sleep(GOSSIP_MS)
  }
  async #stop(node: string, how: Ending): Promise<void> {
    const system = this.#cluster.system(node)
    this.#running.delete(node)
    this.#isHealthy = false
    if (how === 'kill') system.crash()
    else
      await this.#require(`the ${how} of ${node}`, this.#outcome(node, how, system[how]({ deadline: SHORT_WAIT_MS })))
    await this.#clock.sleep(GOSSIP_MS)
  }
  async #awaitCanStop(node: string): Promise<void> {
    const from = this.#anyNode()
    const answer = this.#cluster.system(from).canStop(node, { wait: TIME_LIMIT_MS })
    const { ok, reasons } = await this.#require(`canStop on ${from}`, answer, 2 * TIME_LIMIT_MS)
    if (!ok) throw new Error(`canStop on ${from} never passes: ${reasons.join(' ')}`)
  }
  async #move(operation: { do: string; interruption: Interruption | undefined }, move: Move): Promise<void> {
    if (operation.interruption) await this.#tryMove(operation.do, move, operation.interruption)
    if (this.#plan.operator === 'careless')
      return await this.#tryMove(operation.do, move, { by: 'abort', ms: SHORT_WAIT_MS })
    const from = this.#anyNode()
    const moved = move(this.#cluster.system(from), {
      onProgress: progress => this.#trace(from, JSON.stringify(progress)),
    })
    await this.#require(`${operation.do} on ${from}`, moved)
  }
  async #tryMove(what: string, move: Move, { by, ms }: Interruption): Promise<void> {
    const from = this.#anyNode()
    const controller = new AbortController()
    const moved = move(this.#cluster.system(from), { signal: controller.signal })
    await Promise.race([this.#outcome(from, what, moved), this.#clock.sleep(ms)])
    this.#trace('»', `${by} on ${from}`)
    if (by === 'abort') return controller.abort()
    await this.#stop(from, 'kill')
    await this.#start(from)
  }
  /** Obeys `troupe problems` until it shows none. Each node that is down may or may not have its disk. */
  async #followAdvice(): Promise<void> {
    const hasDisk = new Set('abcdefghijklmnop'.split('').filter(() => this.#random.chance(0.3)))
    const canStart = (node: string): boolean => hasDisk.has(node) && !this.#running.has(node)
    for (let steps = 0; ; steps++) {
      await this.#clock.sleep(RECOUNT_MS)
      const [problem] = problemsIn(this.#systems)
      if (problem === undefined) return
      if (steps === MAX_ADVICE_STEPS) throw new Error(`the advice does not help: ${problem.text}. ${problem.advice}`)
      const step = stepFor(problem, canStart)
      this.#trace('»', `${problem.text}: ${JSON.stringify(step)}`)
      await this.#require(`the advice for '${problem.text}'`, this.#obey(step), 5 * TIME_LIMIT_MS)
    }
  }
  async #obey(step: Step): Promise<void> {
    const system = this.#cluster.system(this.#anyNode())
    if (step.do === 'wait') return
    if (step.do === 'delete') {
      this.#checker.mayRestart(step.group)
      await system.deleteReplicated(step.group)
    } else if (step.do === 'start') for (const node of step.nodes) await this.#start(node)
    else if (step.do === 'accept loss') {
      this.#checker.mayRestart()
      for (const node of step.nodes) await system.acceptLoss(node)
    } else
      for (const node of step.nodes) {
        await this.#start(String.fromCharCode('z'.charCodeAt(0) - this.#addedNodes++))
        await system.decommission(node)
      }
    // a plain group that is gone must be spawned again
    for (const [node, one] of this.#systems) this.#running.set(node, application(one, this.#plan, this.#checker))
  }
  /** Waits until every node reports that all groups have all their replicas. Calls no group. */
  async #awaitRepair(): Promise<void> {
    const healthOf = (node: string) => this.#cluster.system(node).health().replicas
    const hasProblem = (node: string): boolean => {
      const health = healthOf(node)
      return !health?.caughtUp || health.underReplicated + health.missingNodes.length + health.uncountedOn.length > 0
    }
    for (const end = this.#clock.now() + TIME_LIMIT_MS; ; await this.#clock.sleep(POLL_MS)) {
      const node = [...this.#running.keys()].find(hasProblem)
      if (node === undefined) return
      if (this.#clock.now() > end) throw new Error(`not repaired: ${node} reports ${JSON.stringify(healthOf(node))}`)
    }
  }

  // ── the callers ───────────────────────────────────────────────────────────────────────────────────────────────

  async requireAnswers(): Promise<void> {
    await Promise.all(
      this.#groups.map(async group => {
        const from = this.#anyNode()
        const reply = this.#running.get(from)!(group, ++this.#writes, TIME_LIMIT_MS / 2)
        this.#trace(from, `${group}: ${await this.#require(`the call of ${group} on ${from}`, reply)}`)
      }),
    )
  }
  /** Opening a group can outlast the deadline. Such a call goes on in the background, and is still checked. */
  async #tryCalls(groups: readonly Group[]): Promise<void> {
    await Promise.race([Promise.all(groups.map(group => this.#tryCall(group))), this.#clock.sleep(CALL_DEADLINE_MS)])
  }
  async #tryCall(group: Group): Promise<void> {
    if (this.#running.size === 0) return
    const [from, write] = [this.#anyNode(), ++this.#writes]
    await this.#outcome(from, `call ${write} of ${group}`, this.#running.get(from)!(group, write, CALL_DEADLINE_MS))
  }
  async #writeInBackground(): Promise<void> {
    for (const longestPause of [10, 40, 150, 0]) {
      void this.#tryCall(this.#random.chance(0.08) ? this.#newKey() : this.#random.pick(this.#plan.busyGroups))
      await this.#clock.sleep(this.#random.below(longestPause))
    }
  }
  #newKey(): Group {
    const group: Group = `sleepy/${this.#groups.length}`
    this.#groups.push(group)
    return group
  }
  #anyNode(): string {
    return this.#random.pick([...this.#running.keys()])
  }

  /** Traces the outcome of work that may be refused. A refusal must be one of Troupe's errors, or the operator's abort. */
  async #outcome(node: string, what: string, work: Promise<unknown>): Promise<void> {
    try {
      this.#trace(node, `${what}: ${JSON.stringify((await work) ?? 'done')}`)
    } catch (error) {
      this.#trace(node, `${what}: ${String(error)}`)
      if (error instanceof InvalidCall || !(error instanceof TroupeError || error instanceof DOMException))
        this.#checker.violations.push(`unexpected error in ${what}: ${(error as Error).stack}`)
    }
  }
  /** Fails the run unless `work` succeeds within `ms`. */
  async #require<T>(what: string, work: Promise<T>, ms = TIME_LIMIT_MS): Promise<T> {
    const timeout = this.#clock.sleep(ms).then(() => Promise.reject(new Error(`no end within ${ms} ms`)))
    try {
      return await Promise.race([work, timeout])
    } catch (error) {
      throw new Error(`${what} has failed: ${String(error)}`, { cause: error })
    }
  }
}
