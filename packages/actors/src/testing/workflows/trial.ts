// One simulation of the crash test: it starts the run, sends its signals, restarts the process after its crash, and
// reads the outcome.
//
// Invariants:
// - The test stands outside the process, as a client does. It repeats a call that the crash has cut off.
// - It follows the run in the store, and never asks it. So the run must wake by itself after the crash.
import { KeyedRefs } from '../../core/actors/keyed-ref.ts'
import { InvalidCall } from '../../core/errors.ts'
import type { Ref } from '../../api/ref.ts'
import type { Hosted } from '../../hosting/hosted.ts'
import { readRows } from '../../persistent/state/row-reader.ts'
import { type StateStore, WAKE_AGAIN_MS, WAKE_GRACE_MS } from '../../store/contract.ts'
import { describeCall, readJournal } from '../../workflow/journal/journal.ts'
import { observers } from '../../workflow/observer.ts'
import type { RunState } from '../../workflow/run-state.ts'
import type { RunKey } from '../../workflow/status.ts'
import { checkSimulationOptions, runWorld, type Simulation } from '../simulation/simulation.ts'
import { trackWait } from '../simulation/waiting.ts'
import type { World } from '../simulation/world.ts'
import { structuredCopy } from './difference.ts'
import { inertDecoder } from './inert-refs.ts'
import { type CrashPoint, type Readings, Recorder } from './recorder.ts'
import type { Scenario, TestOutcome, TimedCall } from './scenario.ts'

/** After the run's end, stored tells and other runs go on until nothing has been committed for this long. */
const QUIET_MS = WAKE_AGAIN_MS + WAKE_GRACE_MS + 1_000
/** The limit of that wait, for actors that never come to rest. */
const MAX_SETTLE_MS = 60_000
/** After this long without a commit the clock leaps, each time by this fraction of the time that has been idle. */
const IDLE_BEFORE_LEAP_MS = 60_000
const LEAP_FRACTION = 0.25
const MS_PER_UNIT = { day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1_000 }

type RunRef = Ref<Record<string, (...args: unknown[]) => unknown>>

export class Trial {
  readonly recorder: Recorder
  hasCrashed = false

  readonly #workflow: Hosted<unknown>
  readonly #scenario: Scenario
  readonly #point: CrashPoint | undefined
  readonly #decode = inertDecoder()
  #sim!: Simulation
  #world!: World
  #runs!: KeyedRefs
  #actors: unknown
  /** The time and the store's count of commits at the start of the run. */
  #origin: { readonly time: number; readonly commits: number } | undefined
  /** The state with which the run has ended. A short `keep` deletes it from the store soon after. */
  #ended: RunState | undefined
  /** The test's wait for the next commit, in the simulation's time. */
  #waiting: { readonly since: number; readonly until: number; readonly wake: () => void } | undefined

  constructor(workflow: Hosted<unknown>, scenario: Scenario, point?: CrashPoint, readings?: Readings) {
    this.#workflow = workflow
    this.#scenario = scenario
    this.#point = point
    this.recorder = new Recorder({
      seed: scenario.seed,
      point,
      readings,
      commits: () => (this.#origin === undefined ? 0 : this.#sim.store.commits - this.#origin.commits),
      isMain: ({ group, key }) => group === this.#runs.group.name && key === scenario.key,
      crash: () => this.#sim.crash(),
      fail: message => this.#world.scheduler.fail(new Error(message)),
    })
  }

  /** Rejects with SimulationFailed if a run is stuck, or if this one does not end. */
  run(): Promise<TestOutcome<unknown, unknown>> {
    const onStep = (): void => {
      if (this.recorder.noteCommits() || this.#world.store.hasCrashed) this.#waiting?.wake()
    }
    const onStart = (world: World): void => {
      this.#world = world
      for (const thread of world.threads) observers.set(thread.core, this.recorder.observerOf(thread))
    }
    const options = { ...checkSimulationOptions('crashTest', {}), seed: this.#scenario.seed, onStep }
    return runWorld({ ...options, leapTo: () => this.#leapTarget() }, sim => this.#play(sim), onStart)
  }

  async #play(sim: Simulation): Promise<TestOutcome<unknown, unknown>> {
    const { reset, observe } = this.#scenario
    await this.#boot(sim)
    await reset?.(this.#actors)
    this.#origin = { time: sim.now(), commits: sim.store.commits }
    const point = this.#point
    if (point !== undefined && 'commit' in point) void sim.store.crashAt(point.commit, point.when)
    const { status, outcome } = await this.#runToEnd()
    await this.#settle()
    this.#origin = undefined // what `observe` and the close commit is not the run's
    const effects = structuredCopy(await observe?.(this.#actors))
    const end = 'value' in outcome! ? { result: outcome.value } : outcome!
    return { status: status as 'done', ...end, effects }
  }

  async #boot(sim: Simulation): Promise<void> {
    this.#sim = sim
    // as in a program: the groups that a stored run calls exist before it wakes
    this.#actors = await this.#scenario.setup?.(sim)
    const runs = await sim.spawn(this.#workflow)
    if (!(runs instanceof KeyedRefs && runs.protocol.isPersistent))
      throw new InvalidCall('crashTest takes the group of a workflow: sharded(order)')
    this.#runs = runs
  }

  get #elapsed(): number {
    return this.#sim.now() - this.#origin!.time
  }
  get #store(): StateStore {
    return this.#world.store.faults.connection
  }

  async #runToEnd(): Promise<RunState> {
    const { calls, within } = this.#scenario
    for (let next = 0; ;) {
      const state = await this.#check()
      if (this.#ended !== undefined) return this.#ended
      const call = calls[next]
      if (call !== undefined && call.at <= this.#elapsed) next += Number(await this.#send(call, next))
      else if (this.#elapsed < within) await this.#pause(Math.min(call?.at ?? Infinity, within))
      else {
        const unreceived = await this.#describeUnreceived()
        throw new Error(`the run has not ended within ${describeTime(within)}: ${describeWaits(state)}${unreceived}`)
      }
    }
  }

  async #describeUnreceived(): Promise<string> {
    const query = { group: this.#runs.group.name, key: this.#scenario.key, limit: Infinity }
    const rows = await readRows(page => this.#store.rows(page), query)
    const { notices } = readJournal(rows, this.#decode)
    const names = new Set(notices.flatMap(([, notice]) => (notice.kind === 'signal' ? [`'${notice.name}'`] : [])))
    return names.size === 0
      ? ''
      : `. Nothing has received the signal${names.size > 1 ? 's' : ''} ${[...names].join(', ')}`
  }

  async #settle(): Promise<void> {
    const latest = this.#elapsed + MAX_SETTLE_MS
    let isActive: boolean
    do {
      isActive = await this.#pause(Math.min(this.#elapsed + QUIET_MS, latest))
      await this.#check()
    } while (isActive && this.#elapsed < latest)
  }

  /** Returns false if the crash has cut the call off. */
  async #send({ method, args }: TimedCall, number: number): Promise<boolean> {
    const run = this.#runs.at(this.#scenario.key) as unknown as RunRef
    const once = method === 'signal' ? run.with({ idempotencyKey: `signal ${number}` }) : run
    try {
      await once.with({ deadline: MAX_SETTLE_MS }).ask[method]!(...args(this.#actors))
      return true
    } catch (error) {
      if (this.#world.store.hasCrashed) return false
      throw error
    }
  }

  /** Waits until a time since the start. Returns true if a commit or the crash has ended the wait sooner. */
  async #pause(until: number): Promise<boolean> {
    if (this.#world.store.hasCrashed) return true
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const { scheduler, threads } = this.#world
    // rounded up, or a rest too small for the clock would never pass
    const cancel = scheduler.timer(Math.ceil(until - this.#elapsed), threads[0], () => resolve(false))
    this.#waiting = { since: scheduler.now, until: this.#origin!.time + until, wake: () => resolve(true) }
    try {
      return await trackWait('the end of the run', promise)
    } finally {
      cancel()
      this.#waiting = undefined
    }
  }

  /** Returns a time that passes neither a stored message, such as the end of a run's sleep, nor the test's next call. */
  #leapTarget(): number {
    const { now, store, threads } = this.#world
    const { since, until } = this.#waiting ?? { since: now, until: now }
    if (now - since < IDLE_BEFORE_LEAP_MS) return now
    return Math.min(now + (now - since) * LEAP_FRACTION, until, now + store.nextWake - threads[0]!.wall())
  }

  /** Reads the run's state, throws if any run is stuck, and restarts the process if it has crashed. */
  async #check(): Promise<RunState | undefined> {
    const state = await this.#stateOf({ group: this.#runs.group.name, key: this.#scenario.key })
    if (state?.outcome !== undefined) this.#ended ??= state
    for (const group of this.recorder.groups) {
      const [stuck] = (await this.#store.keys({ group, status: 'stuck', limit: 1 })).items
      if (stuck === undefined) continue
      const { why } = (await this.#stateOf({ group, key: stuck.key }))!
      throw new Error(`the run '${this.recorder.normalize(stuck.key)}' of '${group}' is stuck: ${why}`)
    }
    if (!this.#world.store.hasCrashed) return state
    this.hasCrashed = true
    await this.#boot(this.#sim.restart())
    return await this.#check()
  }

  async #stateOf(run: RunKey): Promise<RunState | undefined> {
    const stored = await this.#store.peek(run)
    return stored === null ? undefined : (this.#decode(stored.state) as RunState)
  }
}

/** Describes a time in the largest unit that divides it: `400 days`, `90 seconds`. */
function describeTime(ms: number): string {
  const [unit, size] = Object.entries(MS_PER_UNIT).find(([, length]) => ms % length === 0) ?? []
  return size === undefined ? `${ms} ms` : `${ms / size} ${unit}${ms === size ? '' : 's'}`
}

function describeWaits(state: RunState | undefined): string {
  const waits = state?.steps.map(({ kind, name }) => describeCall({ kind, name, count: 1 })) ?? []
  const hint = state?.steps.some(({ kind }) => kind === 'child') ? ". Spawn a child's workflow in setup" : ''
  return waits.length === 0 ? `it is ${state?.status ?? 'new'}` : `it waits for ${waits.join(', ')}${hint}`
}
