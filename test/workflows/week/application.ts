// The code that a node runs in one release: workflows that carry out plans, and tell the referee what they do.
import { behavior, type Keyed, refusal } from '@troupe/actors'
import { persistent, type Step, type Workflow, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import type { Action, Plan, ReceiveAction, StepAction } from './plans.ts'
import type { Referee } from './referee.ts'

export interface Release {
  readonly version: number
  readonly keep: number
  readonly jobsAtOnce: number
  readonly stepsAtOnce: number
  /** True if digests have a rate so low that they pile up. */
  readonly isThrottled: boolean
  readonly hasBug: boolean
}

/** An order has no limit, and a job has. A batch waits for a child under its own limit of one: a deadlock. */
export const GROUPS = ['order', 'job', 'digest', 'batch'] as const
export type Group = (typeof GROUPS)[number]
export const BUG = 'a bug of this release'

type Signals = { note: number; weekend: undefined }
type Ctx = WorkflowContext<Signals>
interface Input {
  readonly plan: Plan
  /** How often the run has continued. */
  readonly part?: number
  readonly priority?: number
}
export type Planned = Workflow<Input, void, Signals>
interface Scope {
  readonly ctx: Ctx
  /** The run's group and key. */
  readonly run: string
  readonly part: number
  readonly beganAt: number
}

const Declined = refusal('declined')
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  handlers: { add: (ctx, amount: number) => (ctx.state.balance += amount) },
})

export class Application {
  readonly system: Simulation
  readonly release: Release
  readonly workflows = {} as Record<Group, Planned>
  readonly groups = {} as Record<Group, Keyed<Planned>>
  readonly exit = Promise.withResolvers<void>()
  accounts!: Keyed<typeof account>
  state: 'starting' | 'up' | 'stopping' | 'stopped' | 'crashed' = 'starting'
  readonly #referee: Referee

  constructor(system: Simulation, release: Release, referee: Referee) {
    this.system = system
    this.release = release
    this.#referee = referee
    const { version, keep, jobsAtOnce, isThrottled } = release
    const limits = {
      order: {},
      job: { limit: ({ priority }: Input) => ({ concurrency: jobsAtOnce, priority }) },
      digest: isThrottled ? { limit: { rate: { count: 1, per: 86_400_000 } } } : {},
      batch: { limit: { concurrency: 1 } },
    }
    for (const name of GROUPS) {
      const run = (ctx: Ctx, input: Input): Promise<void> => this.#run(name, ctx, input)
      this.workflows[name] = workflow(import.meta, { name, version, keep, ...limits[name], run })
    }
  }

  get hasEnded(): boolean {
    return this.state === 'stopped' || this.state === 'crashed'
  }

  async start(): Promise<void> {
    const { system } = this
    this.#referee.listenTo(system)
    this.accounts = await system.spawn(sharded(persistent(account), { shards: 2 }))
    for (const name of GROUPS.toReversed()) {
      const shards = name === 'order' || name === 'job' ? 4 : 1
      this.groups[name] = await system.spawn(sharded(this.workflows[name], { shards }))
    }
    this.state = 'up'
  }

  async #run(group: Group, ctx: Ctx, { plan, part = 0 }: Input): Promise<void> {
    if (ctx.version > 1) await ctx.step(`added in version ${ctx.version}`, () => {})
    if (group === 'batch' && plan.length > 0) await ctx.child(this.workflows.batch, { plan: [] })
    const scope = { ctx, run: `${group}/${ctx.key}`, part, beganAt: ctx.now() }
    await this.#follow(scope, plan)
    this.#referee.finished.set(scope.run, ctx.now())
  }

  async #follow(scope: Scope, plan: Plan): Promise<void> {
    for (const action of plan) await this.#perform(scope, action)
  }

  #perform(scope: Scope, action: Action): Promise<unknown> | undefined {
    const { ctx } = scope
    switch (action.kind) {
      case 'step':
        return this.#step(scope, action)
      case 'book':
        return book(scope)
      case 'receive':
        return receive(scope, action).then(note => note !== undefined && this.#referee.onSignal(note, action.id))
      case 'weekend':
        return ctx.receive('weekend')
      case 'sleep':
        return ctx.sleep(action.ms)
      case 'child':
        return ctx.child(this.workflows.job, { plan: action.plan }, { key: action.key })
      case 'start':
        return ctx.start(this.workflows.job, { plan: action.plan })
      case 'continue':
        return ctx.continueAsNew({ plan: action.plan, part: scope.part + 1 })
      case 'all':
      case 'race':
      case 'any':
        return Promise[action.kind as 'all'](action.branches.map(plan => this.#follow(scope, plan)))
      case 'refuse':
        throw Declined()
      case 'bug':
        if (this.release.hasBug) throw new TypeError(BUG)
        return undefined
    }
  }

  #step({ ctx, run, part }: Scope, action: StepAction): Promise<void> {
    const { id, ms, fate, heedsAbort } = action
    const work = async (step: Step): Promise<void> => {
      const aborted = new Promise(resolve => heedsAbort && step.signal.addEventListener('abort', resolve))
      await Promise.race([this.system.sleep(ms), aborted])
      if (heedsAbort) step.signal.throwIfAborted()
      if (fate === 'refused') throw Declined()
      if ((fate === 'broken' && id > this.#referee.repairedUpTo) || (fate === 'flaky' && step.attempt === 1))
        throw new Error('the service is down')
    }
    const limits = {
      none: undefined,
      concurrency: { name: 'database', group: 'job', concurrency: this.release.stepsAtOnce },
      rate: { rate: { count: 2, per: 1_000 } },
    }
    // a step with an unnamed limit has the name of a workflow, whose limit is another one
    const name = action.limit === 'rate' ? 'job' : `step ${id}`
    return ctx.step(name, step => this.#referee.attempt({ node: this, run, part, action, step }, work), {
      undo: () => this.#referee.onUndo(this, run, action),
      attempts: 2,
      deadline: fate === 'slow' ? ms / 2 : undefined,
      limit: limits[action.limit],
    })
  }
}

function book({ ctx, run, part }: Scope): Promise<number> {
  const add = (step: Step, amount: number): Promise<number> =>
    step.group(account).at(`${run} ${part}`).with(step).ask.add(amount)
  return ctx.step('book', step => add(step, 1), { undo: (result, step) => result !== undefined && add(step, -1) })
}

function receive({ ctx, beganAt }: Scope, { ms, timeout }: ReceiveAction): Promise<number | void> {
  switch (timeout) {
    case 'within':
      return ctx.receive('note', { within: ms })
    case 'from the start':
      return ctx.receive('note', { within: beganAt + 30_000 - ctx.now() })
    case 'race':
      return Promise.race([ctx.receive('note'), ctx.sleep(ms)])
    case 'mapped race':
      return Promise.race([ctx.receive('note').then(Number), ctx.sleep(ms).then(() => {})])
  }
}
