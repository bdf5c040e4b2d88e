// Runs a subject: every round runs each contender of each work once, each in a process of its own.
//
// Invariants:
// - one process runs one contender on one work: no contender's types reach another's compiled code, and a work's figure
//   does not depend on what ran before it;
// - contenders of one work run next to each other in time and the order turns by one each round, so that a slow spell
//   of the machine falls on all of them;
// - a trial that fails leaves no row, is told in `failures`, and never looks like a slow result.

import { fork } from 'node:child_process'
import { ensureBuilt } from './built.ts'
import type { Figures, Plan } from './measure.ts'
import { geometricMean, median, ratio, spread, type Better } from './statistics.ts'
import { unsteadyKey } from './steady.ts'

/** What a figure should reach: of itself, or as a ratio to a peer's in the same run. */
export type Goal =
  /** `of`: another contender of ours, whose goal it is. */
  | { readonly kind: 'ratio'; readonly against: string; readonly atLeast: number; readonly of?: string }
  | { readonly kind: 'atLeast'; readonly value: number }
  | { readonly kind: 'atMost'; readonly value: number }

/** One line of the table: which figure of the trial, how it is called and read. */
export interface Figure {
  readonly key: string
  readonly work: string
  readonly unit: string
  readonly better: Better
  readonly goals?: readonly Goal[]
}

/** One thing to do, by all who can. Ours is always 'troupe'. */
export interface Work {
  readonly id: string
  readonly figures: readonly Figure[]
  readonly contenders: readonly string[]
  /** At most so many rounds, for works that take very long. */
  readonly rounds?: number
  /** ms that a trial may take, for works that take long. */
  readonly limit?: number
  readonly nodeFlags?: readonly string[]
}

/** A row for each contender with the geometric mean of its figures in several works. It needs all of them. */
export interface Mean {
  readonly figure: Figure
  /** The ids of the works. Each trial of them has a figure with that key. */
  readonly of: readonly string[]
}

export interface Subject {
  readonly name: string
  readonly works: readonly Work[]
  readonly means?: readonly Mean[]
  /** What a reader of the table should know about this run, such as a contender that this machine cannot run. */
  readonly notes?: readonly string[]
  /** By contender: what its rows give and do not, in a few words. */
  readonly gives?: Readonly<Record<string, string>>
  /** Runs before the first trial. It starts or installs what the trials of these works share. */
  readonly prepare?: (works: readonly Work[], plan: Plan) => Promise<Prepared>
}

/** What the trials of a subject share, such as a database server. */
export interface Prepared {
  /** Environment variables that tell each trial where to find it. */
  readonly env: Readonly<Record<string, string>>
  /** The works without the contenders that this machine cannot run. `notes` says why. */
  readonly works: readonly Work[]
  readonly notes: readonly string[]
  close(): void
}

export interface Row {
  readonly work: string
  readonly name: string
  readonly unit: string
  readonly median: number
  /** The middle half's width as a share of the median. */
  readonly spread: number
  /** Ours over this one, above 1 is better; 1 for ours itself; null when there is none of ours to compare. */
  readonly ratio: number | null
  /** In how many rounds the figure did not become steady. */
  readonly unsteady: number
}

export interface Verdict {
  readonly work: string
  readonly unit: string
  readonly goal: Goal
  /** Null when the rows that it needs are missing. */
  readonly reached: boolean | null
}

export interface Report {
  readonly subject: string
  readonly rounds: number
  /** Rounds of the work that has the fewest. */
  readonly fewest: number
  readonly rows: readonly Row[]
  readonly verdicts: readonly Verdict[]
  readonly notes: readonly string[]
  readonly gives?: Readonly<Record<string, string>>
  readonly failures: readonly string[]
}

export interface RunOptions {
  readonly rounds: number
  readonly plan: Plan
  /** Called before each trial, for a line of progress. */
  readonly progress?: (text: string) => void
}

export const OURS = 'troupe'
export const ROUNDS = 5
const TRIAL = new URL('./trial.ts', import.meta.url)
const TRIAL_LIMIT = 90_000

/**
 * What shows that all runs: of works that differ in a size only the first one, as of `move-1kB` and `move-10MB`; ours
 * in each, others where they come first.
 */
export function kindsOf(subject: Subject): Subject {
  const kinds = new Map<string, Work>()
  const seen = new Set<string>()
  for (const work of subject.works) {
    const kind = work.id.replace(/-\d+\w*$/, '')
    if (kinds.has(kind)) continue
    kinds.set(kind, { ...work, contenders: work.contenders.filter(name => name === OURS || !seen.has(name)) })
    for (const name of work.contenders) seen.add(name)
  }
  return { ...subject, works: [...kinds.values()] }
}

export async function runSubject(subject: Subject, options: RunOptions): Promise<Report> {
  const built = ensureBuilt()
  if (subject.prepare === undefined || subject.works.length === 0) return await runRounds(subject, options, built)
  options.progress?.(`${subject.name}: preparing`)
  const prepared = await subject.prepare(subject.works, options.plan)
  try {
    const notes = [...(subject.notes ?? []), ...prepared.notes]
    return await runRounds({ ...subject, works: prepared.works, notes }, options, { ...built, ...prepared.env })
  } finally {
    prepared.close()
  }
}

async function runRounds(subject: Subject, options: RunOptions, env: Prepared['env']): Promise<Report> {
  const results = new Results()
  const failures = new Map<string, string[]>()
  for (let round = 0; round < options.rounds; round++) {
    for (const work of subject.works) {
      if (round >= (work.rounds ?? Infinity)) continue
      for (const name of turned(work.contenders, round)) {
        if (results.failed(work.id, name)) continue
        options.progress?.(`${subject.name}: round ${round + 1} of ${options.rounds}, ${work.id}, ${name}`)
        const outcome = await runTrial(work, name, options.plan, env)
        results.add(work.id, name, outcome)
        if (outcome instanceof Error) tally(failures, `${name}: ${outcome.message}`, work.id)
      }
    }
  }
  const rows = subject.works.flatMap(work => rowsOf(work, results))
  const verdicts = subject.works.flatMap(work => verdictsOf(work.figures, rows))
  for (const mean of subject.means ?? []) {
    const means = meanRows(mean, subject.works, results)
    rows.push(...means)
    if (means.length > 0) verdicts.push(...verdictsOf([mean.figure], means))
  }
  const told = [...failures].map(([why, works]) => `${works.join(', ')}, ${why}`)
  const { notes = [], gives = {} } = subject
  const rounds = Math.min(options.rounds, Math.max(1, ...subject.works.map(work => work.rounds ?? Infinity)))
  const fewest = Math.min(rounds, ...subject.works.map(work => work.rounds ?? rounds))
  return { subject: subject.name, rounds, fewest, rows, verdicts, notes, gives, failures: told }
}

function tally<T>(lists: Map<string, T[]>, key: string, entry: T): void {
  const list = lists.get(key)
  if (list) list.push(entry)
  else lists.set(key, [entry])
}

/** What the trials found, by work and contender, one entry a round. */
class Results {
  readonly #found = new Map<string, (Figures | Error)[]>()
  add(work: string, name: string, outcome: Figures | Error): void {
    tally(this.#found, `${work}\n${name}`, outcome)
  }
  failed(work: string, name: string): boolean {
    return this.#found.get(`${work}\n${name}`)?.some(outcome => outcome instanceof Error) ?? false
  }
  /** One figure over all rounds; empty if any trial failed, or if this contender does not have the figure. */
  sample(work: string, name: string, key: string): number[] {
    if (this.failed(work, name)) return []
    const found = (this.#found.get(`${work}\n${name}`) ?? []) as Figures[]
    return found.map(figures => figures[key]).filter(value => value !== undefined)
  }
  unsteadyRounds(work: string, name: string, key: string): number {
    return this.sample(work, name, unsteadyKey(key)).length
  }
}

function rowsOf(work: Work, results: Results): Row[] {
  return work.figures.flatMap(figure => {
    const ours = results.sample(work.id, OURS, figure.key)
    return work.contenders.flatMap((name): Row[] => {
      const sample = results.sample(work.id, name, figure.key)
      if (sample.length === 0) return []
      const against = name === OURS ? 1 : ratio(ours, sample, figure.better)
      return [
        {
          work: figure.work,
          name,
          unit: figure.unit,
          median: median(sample),
          spread: spread(sample),
          // Nothing of ours, or nothing measurable on one side: no ratio. JSON has neither NaN nor Infinity.
          ratio: Number.isFinite(against) ? against : null,
          unsteady: results.unsteadyRounds(work.id, name, figure.key),
        },
      ]
    })
  })
}

function meanRows({ figure, of }: Mean, works: readonly Work[], results: Results): Row[] {
  const ours = meansByRound(of.map(id => results.sample(id, OURS, figure.key)))
  const names = works.find(({ id }) => id === of[0])?.contenders ?? []
  return names.flatMap((name): Row[] => {
    const sample = meansByRound(of.map(id => results.sample(id, name, figure.key)))
    if (sample.length === 0 || ours.length === 0) return []
    const { work, unit, better } = figure
    const unsteady = Math.max(...of.map(id => results.unsteadyRounds(id, name, figure.key)))
    return [
      {
        work,
        name,
        unit,
        median: median(sample),
        spread: spread(sample),
        ratio: ratio(ours, sample, better),
        unsteady,
      },
    ]
  })
}
/** Of each round that all samples have. */
function meansByRound(samples: readonly (readonly number[])[]): number[] {
  const length = Math.min(...samples.map(sample => sample.length))
  return Array.from({ length }, (_, round) => geometricMean(samples.map(sample => sample[round]!)))
}

function verdictsOf(figures: readonly Figure[], rows: readonly Row[]): Verdict[] {
  return figures.flatMap(figure =>
    (figure.goals ?? []).map((goal): Verdict => {
      const name = goal.kind === 'ratio' ? goal.against : OURS
      const rowOf = (one: string): Row | undefined => rows.find(row => row.work === figure.work && row.name === one)
      const row = rowOf(name)
      const behind = goal.kind === 'ratio' && goal.of !== undefined ? rowOf(goal.of)?.ratio : 1
      return { work: figure.work, unit: figure.unit, goal, reached: row && behind ? reaches(row, goal, behind) : null }
    }),
  )
}

/** Ratios compare 'troupe' with each other row. `behind`: that of the row whose goal it is; 1 for 'troupe' itself. */
function reaches(row: Row, goal: Goal, behind: number): boolean | null {
  switch (goal.kind) {
    case 'ratio':
      return row.ratio === null ? null : row.ratio / behind >= goal.atLeast
    case 'atLeast':
      return row.median >= goal.value
    case 'atMost':
      return row.median <= goal.value
    default:
      return goal satisfies never
  }
}

function turned<T>(list: readonly T[], by: number): T[] {
  const at = by % list.length
  return [...list.slice(at), ...list.slice(0, at)]
}

/** One trial in a fresh process: its figures, or why there are none. */
function runTrial(work: Work, name: string, plan: Plan, env: Prepared['env']): Promise<Figures | Error> {
  return new Promise(resolve => {
    const child = fork(TRIAL, [work.id, name, JSON.stringify(plan)], {
      execArgv: [...(work.nodeFlags ?? [])],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      env: { ...process.env, ...env },
    })
    const said: string[] = []
    let figures: Figures | undefined
    const most = work.limit ?? TRIAL_LIMIT
    const limit = setTimeout(() => {
      said.push(`no result within ${most / 1000} s`)
      child.kill('SIGKILL')
      child.stderr?.destroy() // a process that the trial has started may hold it open
    }, most)
    child.stderr?.setEncoding('utf8').on('data', (text: string) => said.push(text))
    child.on('message', message => {
      figures = message as Figures
    })
    child.on('error', error => said.push(error.message))
    child.on('close', (code, signal) => {
      clearTimeout(limit)
      resolve(figures ?? new Error(reason(said.join('')) || `ended with ${signal ?? code} and without a result`))
    })
  })
}

/** Of what a failed process said, the line that names the error; `node bench/harness/trial.ts` shows the rest. */
function reason(said: string): string {
  return /^\w*(Error|Exception)\b.*$/m.exec(said)?.[0] ?? said.trim()
}
