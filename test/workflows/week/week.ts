// An ordinary week, from a seed. Each day, customers start, signal and cancel runs while an operator changes the cluster.
// On the last day a sound release comes, and all runs must end. A day is cut short once its runs have settled.
import type { Ref } from '@troupe/actors'
import { queueOf } from '@troupe/actors/persistent'
import {
  checkSimulationOptions,
  runCluster,
  type SimCluster,
} from '../../../packages/actors/test/fixtures/internals.ts'
import type { Application, Group, Planned, Release } from './application.ts'
import { Audit } from './audit.ts'
import { Fleet } from './fleet.ts'
import { Dice, type Plan, Planner } from './plans.ts'
import { Referee } from './referee.ts'

const HOUR_MS = 3_600_000
const WORKDAYS = 5

/** Lives through the week of a seed, and returns its referee. */
export async function liveWeek(seed: number): Promise<Referee> {
  let now = (): number => 0
  const referee = new Referee(() => now())
  const live = (cluster: SimCluster): Promise<void> => {
    now = () => cluster.scheduler.now
    return new Week(cluster, referee).live()
  }
  const { count, ...options } = checkSimulationOptions('liveWeek', { threads: seed % 4 === 0 ? 1 : 0, steps: 500_000 })
  await runCluster({ ...options, seed, counts: [count], room: 2 ** 20 }, live).catch((error: unknown) =>
    referee.fault('the week breaks off', String(error)),
  )
  return referee
}

class Week {
  readonly #dice: Dice
  readonly #planner: Planner
  readonly #fleet: Fleet
  readonly #audit: Audit
  readonly #referee: Referee
  readonly #hasCrashes: boolean
  readonly #awaitWeekend: string[] = []
  #previous: Release
  #newestVersion = 1
  #signals = 0

  constructor(cluster: SimCluster, referee: Referee) {
    this.#referee = referee
    this.#dice = new Dice(() => cluster.scheduler.random.unit())
    this.#planner = new Planner(this.#dice)
    this.#hasCrashes = this.#dice.chance(0.3)
    this.#previous = this.#newRelease()
    this.#fleet = new Fleet(cluster, this.#previous, referee)
    this.#audit = new Audit(this.#fleet, referee)
  }

  async live(): Promise<void> {
    const fleet = this.#fleet
    await fleet.open()
    for (let day = 1; day <= WORKDAYS; day++) {
      this.#referee.note(`day ${day}`)
      this.#referee.releases = [fleet.release]
      this.#referee.repairedUpTo = this.#planner.lastId
      await Promise.all([...this.#customers(day), this.#operate(), this.#retryFailed()])
      await this.#audit.evening()
    }
    await fleet.roll({ ...this.#newRelease(), hasBug: false, isThrottled: false })
    for (const key of this.#awaitWeekend)
      await this.#ask('order', key, async ({ ask }) => (await ask.status()).status === 'new' || ask.signal('weekend'))
    this.#audit.isWeekend = true
    await this.#audit.evening()
  }

  // ── customers ─────────────────────────────────────────────────────────────────────────────────────────────────

  #customers(day: number): Promise<void>[] {
    const dice = this.#dice
    return [
      ...dice.list(2, 4, n => this.#customer('order', `${day}.${n}`, this.#planner.order(day))),
      ...dice.list(1, 3, n => this.#customer('job', `${day}.${n}`, this.#planner.job())),
      ...dice.list(0, 1, () => this.#start('digest', `${day}`, [])),
      ...(dice.chance(0.04) ? [this.#start('batch', `${day}`, this.#planner.job())] : []),
    ]
  }

  async #customer(group: Group, key: string, plan: Plan): Promise<void> {
    const dice = this.#dice
    if (plan.some(({ kind }) => kind === 'weekend')) this.#awaitWeekend.push(key)
    await this.#wait(10_000)
    await this.#start(group, key, plan)
    const signals = dice.list(0, group === 'order' ? 3 : 0, () => this.#signal(key))
    await Promise.all([...signals, ...(dice.chance(0.25) ? [this.#cancel(group, key)] : [])])
  }

  async #start(group: Group, key: string, plan: Plan): Promise<void> {
    const at = this.#fleet.clock.now()
    this.#referee.note(`start ${group}/${key}: ${JSON.stringify(plan)}`)
    if (await this.#ask(group, key, run => run.ask.start({ plan })))
      this.#audit.started.set(`${group}/${key}`, { at, plan })
  }

  async #signal(key: string): Promise<void> {
    await this.#wait(30_000)
    const signal = ++this.#signals
    const send = (run: Ref<Planned>) => run.with({ idempotencyKey: `${signal}` }).ask.signal('note', signal)
    if (await this.#ask('order', key, send)) this.#audit.confirmed.set(signal, `order/${key}`)
    this.#referee.note(`signal ${signal} to order/${key}`)
  }

  async #cancel(group: Group, key: string): Promise<void> {
    await this.#wait(20_000)
    if (await this.#ask(group, key, run => run.ask.cancel())) this.#audit.cancelled.add(`${group}/${key}`)
    this.#referee.note(`cancel ${group}/${key}`)
  }

  async #ask(group: Group, key: string, ask: (run: Ref<Planned>) => Promise<boolean>): Promise<boolean> {
    try {
      return await this.#fleet.call(({ groups }: Application) => ask(groups[group].at(key)))
    } catch (error) {
      this.#referee.fault('a run cannot be called', `${group}/${key}: ${String(error)}`)
      return false
    }
  }

  // ── the operator ──────────────────────────────────────────────────────────────────────────────────────────────

  async #operate(): Promise<void> {
    const [dice, fleet] = [this.#dice, this.#fleet]
    do {
      await this.#wait(15_000)
      const event = dice.pick('scale', 'scale', 'deploy', 'deploy', 'roll back', 'night', 'pause')
      this.#referee.note(event)
      if (event === 'scale') await this.#scale()
      else if (event === 'pause') await this.#pauseJobs()
      else if (event === 'night') await fleet.restart(fleet.release, 8 * HOUR_MS)
      else await this.#deploy(event === 'deploy' ? this.#newRelease() : this.#previous)
    } while (dice.chance(0.3))
  }

  async #retryFailed(): Promise<void> {
    for (const { group, key, run } of this.#audit.failed.splice(0).filter(() => this.#dice.chance(0.5))) {
      await this.#wait(5_000)
      this.#referee.note(`retry ${run}`)
      this.#audit.reopen(run)
      await this.#ask(group, key, ({ ask }) => ask.retry())
    }
  }

  /** Jobs that come during a pause wait through a change of the cluster, and then run by priority. */
  async #pauseJobs(): Promise<void> {
    const [dice, fleet, referee] = [this.#dice, this.#fleet, this.#referee]
    await fleet.call(({ groups }) => queueOf(groups.job).pause())
    await fleet.call(({ groups }) => queueOf(groups.job).setLimit({ concurrency: 1 }))
    const jobs = dice.list(3, 3, () => ({ step: this.#planner.plainStep(), priority: dice.pick(1, 2) }))
    for (const { step, priority } of jobs)
      await this.#ask('job', `urgent ${step.id}`, ({ ask }) => ask.start({ plan: [step], priority }))
    await (dice.chance(0.5) ? this.#scale() : this.#deploy(this.#newRelease()))
    await fleet.clock.sleep(6_000)
    const expected = jobs.toSorted((a, b) => b.priority - a.priority).map(({ step }) => step.id)
    const done = (): string => [...referee.effects.keys()].filter(id => expected.includes(id)).join()
    if (done() !== '') referee.fault('a paused queue starts a job', `steps ${done()}`)
    await fleet.call(({ groups }) => queueOf(groups.job).resume())
    for (let second = 0; second < 300 && done().length < expected.join().length; second++)
      await fleet.clock.sleep(1_000)
    if (done() !== expected.join()) referee.fault('jobs run out of order', `steps ${done()}, not ${expected.join()}`)
    await fleet.call(({ groups }) => queueOf(groups.job).setLimit(undefined))
  }

  async #scale(): Promise<void> {
    const [dice, fleet] = [this.#dice, this.#fleet]
    if (fleet.nodes.length < dice.pick(2, 3)) return await fleet.join()
    const node = dice.pick(...fleet.nodes)
    const how = this.#hasCrashes ? 'crash' : dice.pick('leave', 'close')
    this.#referee.closesAlone = how === 'close'
    await fleet.stop(node, how)
    this.#referee.closesAlone = false
  }

  async #deploy(release: Release): Promise<void> {
    const fleet = this.#fleet
    this.#previous = fleet.release
    await (this.#dice.chance(0.6) ? fleet.roll(release) : fleet.restart(release, 2_000))
  }

  #newRelease(): Release {
    const dice = this.#dice
    return {
      version: (this.#newestVersion += dice.pick(0, 1)),
      keep: dice.pick(4, 720) * HOUR_MS,
      jobsAtOnce: dice.pick(1, 2, 4),
      stepsAtOnce: dice.pick(1, 2),
      isThrottled: dice.chance(0.4),
      hasBug: dice.chance(0.2),
    }
  }

  #wait(longestMs: number): Promise<void> {
    return this.#fleet.clock.sleep(this.#dice.ms(longestMs))
  }
}
