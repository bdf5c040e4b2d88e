// The main program: runs a generated program in a simulation, disturbs it, stops it, and has its history checked.
import { type Channel, CloseIncomplete, MoveFailed, type Ref, thread, UpgradeFailed } from '@troupe/actors'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { lockServer } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import {
  checkCancellation,
  checkChannels,
  checkCompletion,
  checkCuts,
  checkLocks,
  checkRefusals,
  checkRestart,
  checkStandingWork,
  MAX_BACKOFF_MS,
} from './checks.ts'
import { checkJobs, checkShields } from './job-checks.ts'
import { causesOf, History, type Span } from './history.ts'
import { type Environment, handlesFor, ignore, LEASE_MS, type Performer, placeOf, runStep } from './interpreter.ts'
import { endOf } from './model.ts'
import type * as Code from './performer.ts'
import type { Program, Step, StepOf } from './program.ts'

/** A wait that lasts this long hangs. Asks and turns have longer limits, so that those hide nothing. */
const HANG_MS = 90_000
const LIMITS = { askDeadline: 10 * HANG_MS, turnLimit: 10 * HANG_MS }
/** The first job comes late, so that cancellations meet receivers that wait. */
const FIRST_JOB_MS = 2_000
const JOB_INTERVAL_MS = 400
/** A `fault` event may come this late, and is then not about the state that has just begun. */
const FAULT_EVENT_MS = 20
/** Workers then pause. They could keep an actor busy or restarting for ever, and no job could be judged. */
const BUSY_MS = 5_000
const POLL_MS = 500

const urlOf = (path: string): string => new URL(path, import.meta.url).href
const [ON_NODES, FIRST, SECOND] = ['', '?version=1', '?version=2'].map(query => urlOf(`./performer.ts${query}`)) as [
  string,
  string,
  string,
]
const UNRELATED = urlOf('../under-way/unrelated.ts')
/** What is loaded changes the course of a seed, so no seed may be the first to load a module. */
const modules = new Map<string, typeof Code>()
for (const url of [ON_NODES, FIRST, SECOND, UNRELATED]) modules.set(url, (await import(url)) as typeof Code)

export async function execute(program: Program): Promise<History> {
  const { seed, nodes } = program
  try {
    if (nodes === 0) await simulate(seed, system => new Execution(program, system).run(), LIMITS)
    else
      await simulateNodes(seed, cluster => new Execution(program, cluster.system('a'), cluster).run(), {
        ...LIMITS,
        nodes,
      })
  } catch (error) {
    History.current.violate('the simulation fails', String(error))
  }
  return History.current
}

class Execution {
  readonly #program: Program
  readonly #system: Simulation
  readonly #cluster: SimulatedNodes | undefined
  readonly #history: History
  readonly #code: typeof Code
  readonly #actors: Record<number, Ref<Performer>> = {}
  readonly #keys = new Set<number>()
  readonly #restarts: unknown[] = []
  readonly #joined = new Set<string>()
  readonly #ending = new Set<string>()
  readonly #channelErrors: unknown[] = []
  #env!: Environment
  #restartsEndAt = 0

  constructor(program: Program, system: Simulation, cluster?: SimulatedNodes) {
    this.#program = program
    this.#system = system
    this.#cluster = cluster
    this.#history = History.current = new History(program, system)
    this.#code = modules.get(cluster ? ON_NODES : FIRST)!
    for (const node of cluster?.names ?? ['']) this.#listen(cluster?.system(node) ?? system, node)
  }

  async run(): Promise<void> {
    const [system, history, { capacity, body }] = [this.#system, this.#history, this.#program]
    const [jobs, results] = [system.channel<string>({ capacity }), system.channel<string>({ capacity })]
    const locks = await system.spawn(lockServer, undefined, { on: thread(0) })
    const handles = { actors: this.#actors, locks, jobs: jobs.receiver, results: results.sender }
    this.#env = { ctx: system, handles, routine: this.#code.routine }
    const feeding = new AbortController()
    this.#feed(jobs, feeding.signal).catch(
      (error: unknown) => feeding.signal.aborted || this.#channelErrors.push(error),
    )
    void this.#collectResults(results)
    for (const step of body) if (step.do === 'spawn') await this.#spawn(step)
    for (const step of body) if (step.do === 'at') this.#begin(step, span => this.#at(step, span))

    if (await this.#settle()) {
      checkCompletion(history)
      checkCuts(history)
      checkJobs(history)
      checkShields(history)
      checkStandingWork(history)
      for (const error of this.#restarts) checkRestart(history, error)
      await system.sleep(POLL_MS) // the stops should meet workers at work
      // Callers stop first, since a call would wake a key again.
      for (const step of body.toReversed()) {
        if (step.do !== 'spawn') continue
        this.#begin(step, () => this.#retire(step.actor))
        await this.#settle()
        if (!this.#isWokenByOwnJob(step.actor)) continue
        this.#begin(step, () => this.#retire(step.actor))
        await this.#settle()
      }
      feeding.abort()
      this.#collect(jobs)
      await system.sleep(POLL_MS)
      if (this.#channelErrors.length === 0) checkChannels(history)
      if ((await locks.ask.inspect()).locks > 0) await system.sleep(2 * LEASE_MS)
      for (const { name } of (await locks.ask.inspect()).listed) history.violate('a lock outlives its holder', name)
    }
    // A departing node cannot tell the program's stop of a key from its host's, and fails the channels of that key.
    const stopsDepartingKey = history.steps.some(
      step =>
        step.do === 'stop' &&
        this.#keys.has(step.actor) &&
        history.statesOf(step.actor).some(({ node }) => history.departingNodes.has(node)),
    )
    if (history.losses.length === 0 && !stopsDepartingKey)
      for (const error of this.#channelErrors) history.violate('a channel fails without a reason', String(error))
    checkCancellation(history)
    checkRefusals(history)
    checkLocks(history)
  }

  #listen(system: Simulation, node: string): void {
    const { faults, losses, clock } = this.#history
    system.on('fault', ({ actor, decision, error, method }) => {
      // The checks may run before the actor has started again. checkRestart judges the cause.
      const state = this.#history.spans.find(({ actorId, endedAt }) => actorId === actor && endedAt === undefined)
      if (decision === 'restart' && state) {
        if (state.startedAt + FAULT_EVENT_MS < clock.now()) this.#history.cancel(state)
        // So young a state may be the one that has failed, or its successor. The next start tells them apart.
        else this.#restartsEndAt = clock.now() + MAX_BACKOFF_MS
      }
      // Piped work that fails because its actor is stopping costs no state.
      const isAfterStop = decision === 'stop' && causesOf(error).some(({ name }) => name === 'TurnEnded')
      if (method === 'body') faults.push(String(error))
      else if (decision !== 'resume' && !isAfterStop) this.#restarts.push(error)
    })
    system.on('deadLetter', ({ method, count }) => method.startsWith('routine') && (this.#history.deadStarts += count))
    system.on(
      'log',
      ({ text }) => /\bcut\b/.test(text) && losses.push({ text, node, from: clock.now(), to: clock.now() }),
    )
    system.on('log', ({ text }) => text.includes('was refused, as it began after') && this.#history.refusalWarnings++)
    system.on('unhandledRejection', ({ error }) => this.#history.violate('a rejection is unhandled', String(error)))
  }
  async #feed(jobs: Channel<string>, signal: AbortSignal): Promise<void> {
    for (let number = 1; ; number++) {
      await this.#system.sleep(number === 1 ? FIRST_JOB_MS : JOB_INTERVAL_MS)
      await jobs.send(`job ${number}`, { signal })
      this.#history.sent.add(`job ${number}`)
    }
  }
  #collect(channel: Channel<string>): void {
    Array.fromAsync(channel, value => this.#history.receive(value)).catch((error: unknown) =>
      this.#channelErrors.push(error),
    )
  }
  /** A goroutine that throws may be the last with the sender. Later ones send again, so the reader goes on. */
  async #collectResults(results: Channel<string>): Promise<void> {
    try {
      await Array.fromAsync(results, value => this.#history.receive(value))
    } catch (error) {
      const { name, message } = error as Error
      const isThrown = this.#history.spans.some(span => (span.error as Error | undefined)?.message === message)
      // A goroutine also throws the loss of the channel itself. One that a drained node has refused is another matter.
      const isChannelLoss = name.endsWith('Lost') && !message.startsWith('routine#')
      if (!isThrown || isChannelLoss) return void this.#channelErrors.push(error)
      this.#system.sleep(POLL_MS / 4).then(() => this.#collectResults(results), ignore)
    }
  }
  #begin(step: Step, code: (span: Span) => Promise<void>): void {
    this.#history.run(this.#history.begin('main', step, undefined), code).catch(ignore)
  }

  /** Waits until only idle workers run, twice in a row. Returns false if something hangs. */
  async #settle(): Promise<boolean> {
    const history = this.#history
    const since = this.#system.now()
    const isEndless = (span: Span): boolean =>
      span.kind === 'state' ||
      history.hasLostThread(span) ||
      (span.step.do === 'worker' && (span.kind === 'idle' || span.signalledAt === undefined))
    for (let quiet = 0; quiet < 2;) {
      await this.#system.sleep(POLL_MS)
      const isDisturbed = history.spans.some(span => span.kind === 'main' && history.isRunning(span))
      history.areWorkersPaused = this.#system.now() > since + (isDisturbed ? HANG_MS / 2 : BUSY_MS)
      const open = history.spans.filter(span => history.isRunning(span) && !isEndless(span))
      const mayRestart = this.#system.now() < Math.min(this.#restartsEndAt, since + HANG_MS)
      quiet = open.length === 0 && !mayRestart ? quiet + 1 : 0
      if (open.length === 0 || this.#system.now() < since + HANG_MS) continue
      // Once the main program has lost a channel, nobody serves those who wait on it.
      if (this.#channelErrors.length === 0)
        for (const span of open)
          if (!span.children.some(child => open.includes(child))) history.violate('a wait hangs', span)
      return false
    }
    history.areWorkersPaused = false
    return true
  }

  async #spawn(step: StepOf<'spawn'>): Promise<void> {
    const { performer, tidyPerformer } = this.#code
    const init = { step: this.#history.steps.indexOf(step), handles: handlesFor(step, this.#env.handles) }
    const definition = step.hasStopping ? tidyPerformer : performer
    if (step.on !== undefined) {
      this.#actors[step.actor] = await this.#system.spawn(definition, init, { on: placeOf(step.on) })
      return
    }
    const group = await this.#system.spawn(sharded(definition, { shards: 2, init }))
    this.#keys.add(step.actor)
    await (this.#actors[step.actor] = group.at(`key ${this.#program.seed}`)).ask.holdsLock()
  }
  async #retire(actor: number): Promise<void> {
    if (!(await this.#actors[actor]!.ask.holdsLock().catch(() => true)))
      this.#history.violate('an actor has lost its lock', `actor ${actor}`)
    await this.#stop(actor)
  }
  /** A job reports its end to its key. If the key is stopping, that call starts the next actor, which takes the lock. */
  #isWokenByOwnJob(actor: number): boolean {
    const history = this.#history
    const [next, stopped] = history.statesOf(actor).toReversed()
    if (!this.#keys.has(actor) || stopped?.cancelledAt === undefined || !history.isRunning(next!)) return false
    return stopped.children.some(run => run.step.do === 'once' && history.lastMomentOf(run) >= stopped.cancelledAt!)
  }
  async #stop(actor: number): Promise<void> {
    const history = this.#history
    const states = history.statesOf(actor)
    for (const state of states) history.cancel(state)
    await this.#actors[actor]!.stop({ drain: false })
    for (const state of this.#keys.has(actor) ? states : history.statesOf(actor)) history.endState(state)
  }

  async #at({ ms, body = [] }: StepOf<'at'>, parent: Span): Promise<void> {
    await this.#system.sleep(ms)
    const history = this.#history
    for (const step of body)
      if (['ask', 'go', 'goAll', 'stream', 'produce'].includes(step.do)) await runStep(this.#env, step, parent)
      else await history.run(history.begin(step.do, step, parent), () => this.#disturb(step))
  }
  async #disturb(step: Step): Promise<void> {
    if (step.do === 'crash') await this.#actors[step.actor]!.ask.crash().catch(ignore)
    else if (step.do === 'stop') await this.#stop(step.actor)
    else if (step.do === 'move' && !this.#keys.has(step.actor))
      try {
        await this.#actors[step.actor]!.with({ deadline: step.deadline }).move(placeOf(step.to))
      } catch (error) {
        if (!(error instanceof MoveFailed || this.#ending.has(step.to[0]))) throw error
      }
    else if ('node' in step && !this.#ending.has(step.node)) await this.#disturbNode(step)
  }
  async #disturbNode(step: Step & { node: string }): Promise<void> {
    const [history, cluster, { node }] = [this.#history, this.#cluster, step]
    if (step.do === 'join') {
      if (this.#joined.has(node)) return
      this.#joined.add(node)
      return this.#listen(await cluster!.join(node), node)
    }
    const system = cluster?.system(node) ?? this.#system
    const from = history.clock.now() + ('deadline' in step ? step.deadline / 2 : 0)
    const noteCuts = ({ cut = [], left = [] }: { cut?: readonly unknown[]; left?: readonly unknown[] }): void => {
      const loss = { text: JSON.stringify({ cut, left }), node, from, to: history.clock.now() }
      if (cut.length + left.length > 0) history.losses.push({ ...loss, endsActors: left.length > 0 })
    }
    const startedAt = system.now()
    const rethrowUnexpected = (error: unknown): void => {
      // An upgrade fails if an actor's turn outlasts its deadline.
      const isLate = error instanceof UpgradeFailed && 'deadline' in step && system.now() >= startedAt + step.deadline
      if (!isLate && !this.#ending.has(node)) throw error
    }
    if (step.do === 'upgrade') {
      const module = step.isUnrelated ? UNRELATED : cluster ? ON_NODES : SECOND
      return await system.upgrade(module, { deadline: step.deadline }).then(noteCuts, rethrowUnexpected)
    }
    history.departingNodes.add(node)
    if (step.do === 'drain') return await system.drain({ deadline: step.deadline }).then(noteCuts, rethrowUnexpected)
    this.#ending.add(node)
    if (step.do === 'leave') noteCuts(await this.#leave(node, step.deadline))
    else {
      history.closedNodes.add(node)
      history.losses.push({ text: `${node} closes`, node, from, to: Infinity, endsActors: true })
      await system.close({ drain: false })
    }
    history.endedNodes.set(node, this.#system.now())
  }
  /** An actor whose `started` waits for a lock beyond the deadline cannot move, so the leave fails if it has messages. */
  async #leave(node: string, deadline: number): Promise<{ cut?: readonly unknown[]; left?: readonly unknown[] }> {
    const until = this.#history.clock.now() + deadline
    try {
      return await this.#cluster!.leave(node, { deadline })
    } catch (error) {
      const isStarting = this.#history.spans.some(
        span => span.kind === 'keep' && span.node === node && endOf(span) >= until,
      )
      if (error instanceof CloseIncomplete && isStarting) return { left: error.actors }
      throw error
    }
  }
}
