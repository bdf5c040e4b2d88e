// The evening's look at all runs, through the calls that an operator has. Each run has ended cleanly, or has a reason.
import { keysOf, type RunInfo } from '@troupe/actors/persistent'
import { BUG, type Group, GROUPS } from './application.ts'
import type { Fleet } from './fleet.ts'
import type { Plan } from './plans.ts'
import type { Referee } from './referee.ts'

/** How long runs get to end, or to be reported, after the day's last event. */
const SETTLE_MS = 900_000

interface Listed {
  readonly group: Group
  readonly key: string
  /** The group and the key. */
  readonly run: string
  readonly version: number
  readonly status: string | undefined
}

const hasEnded = ({ status }: Listed): boolean => status === 'done' || status === 'failed' || status === 'cancelled'

export class Audit {
  /** By run: when its start was sent, and with which plan. */
  readonly started = new Map<string, { readonly at: number; readonly plan: Plan }>()
  /** By signal: the run that has confirmed it. */
  readonly confirmed = new Map<number, string>()
  readonly cancelled = new Set<string>()
  /** The runs that have failed, and whose fate the operator has yet to decide. */
  readonly failed: Listed[] = []
  isWeekend = false
  readonly #checked = new Set<string>()
  readonly #fleet: Fleet
  readonly #referee: Referee

  constructor(fleet: Fleet, referee: Referee) {
    this.#fleet = fleet
    this.#referee = referee
  }

  async evening(): Promise<void> {
    const { clock } = this.#fleet
    const until = clock.now() + SETTLE_MS
    for (let pause = 20_000; ; pause *= 2) {
      await clock.sleep(pause)
      const runs = await this.#list()
      const complaints = await Promise.all(runs.filter(run => !hasEnded(run)).map(run => this.#complaintOf(run)))
      if (complaints.some(Boolean) && clock.now() < until) continue
      for (const complaint of complaints) if (complaint !== undefined) this.#referee.fault(...complaint)
      await Promise.all(runs.filter(hasEnded).map(run => this.#checkEnded(run)))
      return this.#checkKept(runs)
    }
  }

  /** Makes the next evening look at a run again. */
  reopen(run: string): void {
    this.#checked.delete(run)
  }

  async #list(): Promise<Listed[]> {
    const lists = GROUPS.map(async group => {
      const keys = await this.#fleet.call(({ groups }) => Array.fromAsync(keysOf(groups[group])))
      return keys.map(stored => ({ ...stored, group, run: `${group}/${stored.key}` }))
    })
    return (await Promise.all(lists)).flat()
  }

  async #statusOf({ group, key }: Pick<Listed, 'group' | 'key'>): Promise<RunInfo | undefined> {
    return await this.#fleet.call(({ groups }) =>
      groups[group]
        .at(key)
        .ask.status()
        .catch(() => undefined),
    )
  }

  /** Returns what is wrong with a run that has not ended. */
  async #complaintOf(listed: Listed): Promise<[kind: string, example: string] | undefined> {
    const { group, run, version } = listed
    const { release } = this.#fleet
    const info = await this.#statusOf(listed)
    if (info === undefined) return ['a run cannot be seen', run]
    const example = `${run}: ${JSON.stringify(info)}`
    // a signal that has come after its run was deleted waits for another start
    if (info.status === 'new') return undefined
    if (info.status === 'stuck') {
      // in a cancelled run, a bug shows as code that does not fit
      const hasCause = version > release.version || (release.hasBug && (info.isCancelled || info.why!.includes(BUG)))
      // a plan's branches are async functions, so the loser of their race takes a signal
      const hasLostSignal = info.why!.includes('has taken a signal after')
      return hasCause || hasLostSignal || group === 'batch' ? undefined : ['a sound run is stuck', example]
    }
    if (group === 'digest') return release.isThrottled ? undefined : ['a backlog keeps an old limit', example]
    if (group === 'batch') {
      const isReported = this.#referee.problems.keys().some(other => other.startsWith('batch/'))
      return isReported || info.status === 'queued' || info.why ? undefined : ['a deadlock is silent', example]
    }
    return (await this.#waitsForCause(listed, info)) ? undefined : ['a run hangs in silence', example]
  }

  async #waitsForCause({ group, key }: Listed, { steps, isCancelled }: RunInfo): Promise<boolean> {
    if (steps.some(({ name }) => name === 'weekend')) return !this.isWeekend && !isCancelled
    if (steps.length === 0 || steps.some(({ kind }) => kind !== 'child' && kind !== 'receive')) return false
    const timeline = await this.#fleet.call(({ groups }) => groups[group].at(key).ask.timeline())
    const children = timeline.flatMap(({ child, endedAt }) => (endedAt === undefined && child) || [])
    const infos = await Promise.all(children.map(child => this.#statusOf({ ...child, group: 'job' })))
    return infos.some(info => info?.status === 'stuck')
  }

  async #checkEnded(listed: Listed): Promise<void> {
    const { run } = listed
    const referee = this.#referee
    const info = this.#checked.has(run) ? undefined : await this.#statusOf(listed)
    if (info?.endedAt === undefined) return
    this.#checked.add(run)
    referee.note(`${run} has ended: ${JSON.stringify(info)}`)
    const { status, why = '', signals = 0, continued = 0 } = info
    const isReported = (text: RegExp): boolean =>
      referee.hasSeenCrash || referee.problems.get(run)?.some(one => text.test(one)) === true

    const lost = [...this.confirmed].filter(([signal, to]) => to === run && !referee.received.has(signal))
    if (lost.length > signals || (lost.length > 0 && !isReported(/signal/)))
      referee.fault('a signal is lost in silence', lost.join(' '))
    if (this.cancelled.has(run) && status !== 'cancelled') referee.fault('a cancel is ignored', run)
    if (/its child .* was cancelled/.test(why)) referee.fault('a cancel spreads through a shared child', run)
    if (run.startsWith('order/') && why.includes('the service is down') && !isReported(/the service is down/))
      referee.fault('a failure is silent', run)
    if (status === 'failed' && this.started.has(run)) this.failed.push(listed)
    // A shared child that was done, and deleted after its `keep`, starts anew. The effects of its first run stay.
    if (!this.started.has(run) && (referee.finished.get(run) ?? Infinity) < info.startedAt!) return
    await (status === 'done' ? this.#checkDone(run) : this.#checkUndone(run, continued))
  }

  /** Branches may lose, but all else of the plan is in effect, also if it was undone before a retry. */
  async #checkDone(run: string): Promise<void> {
    const plan = this.started.get(run)?.plan
    if (plan === undefined) return
    for (const action of plan)
      if (action.kind === 'step' && !this.#referee.effects.has(action.id))
        this.#referee.fault('a run is done without a step', `step ${action.id} of ${run}`)
    const surplus = (await this.#balanceOf(run, 0)) - plan.filter(({ kind }) => kind === 'book').length
    if (surplus < 0 || (surplus > 0 && !plan.some(action => 'branches' in action)))
      this.#referee.fault('a call does not take effect once', `${run} is off by ${surplus}`)
  }

  async #checkUndone(run: string, part: number): Promise<void> {
    for (const [id, effect] of this.#referee.effects)
      if (effect.run === run && effect.part === part)
        this.#referee.fault('a step is not undone', `step ${id} of ${run}`)
    const balance = await this.#balanceOf(run, part)
    if (balance !== 0) this.#referee.fault('an undo breaks a balance', `${run} leaves ${balance}`)
  }

  #balanceOf(run: string, part: number): Promise<number> {
    return this.#fleet.call(({ accounts }) => accounts.at(`${run} ${part}`).ask.add(0))
  }

  /** A run may be gone only if some release has seen it older than its own `keep`. */
  #checkKept(runs: readonly Listed[]): void {
    const { history, clock } = this.#fleet
    const stored = new Set(runs.map(({ run }) => run))
    for (const [run, { at }] of this.started) {
      const mayBeGone = history.entries().some(([{ keep }, until]) => at + keep <= Math.min(until, clock.now()))
      if (!stored.has(run) && !mayBeGone) this.#referee.fault('a run is deleted too early', run)
    }
  }
}
