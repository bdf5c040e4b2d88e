// The cluster rows as works of the subject "scale", at the sizes that docs/reference/limits.md gives.
import { scaled, type Trial, type Trials } from '../harness/measure.ts'
import { type Figure, OURS, type Work } from '../harness/runner.ts'
import { runPhases } from './run.ts'
import { isRecipe, needsPostgres, RECIPE_TITLES, type RecipeName, ROW_TITLES, type Settings } from './settings.ts'

const RUNS: readonly Settings[] = [
  { row: 'replicated', size: 600, restart: true },
  { row: 'replicated', size: 3_000 },
  ...(['available', 'locks', 'singletons', 'channels'] as const).flatMap(row =>
    [100, 1_000, 10_000].map(size => ({ row, size })),
  ),
  ...(Object.keys(RECIPE_TITLES) as RecipeName[]).map(row => ({ row, size: 100_000 })),
]

/** Sizes read 100, 1k and 10k, so that no id contains another one, and `--only` can choose each. */
function idOf({ row, size }: Settings): string {
  if (isRecipe(row)) return `scale-sharding-${row}${needsPostgres(row) ? '-postgresql' : ''}`
  return `scale-cluster-${row}-${size < 1_000 ? size : `${size / 1_000}k`}`
}

function workOf(settings: Settings): Work {
  const title = `${settings.size.toLocaleString('en')} ${ROW_TITLES[settings.row]} on three nodes`
  const figure = (key: string, text: string, unit: string): Figure => ({
    key,
    work: `${title}: ${text}`,
    unit,
    better: 'less',
  })
  const phases = isRecipe(settings.row)
    ? ['create', 'calls', 'leave', 'join']
    : ['create', 'burst', 'kill', 'return', ...(settings.restart ? ['restart'] : [])]
  return {
    id: idOf(settings),
    rounds: 1,
    limit: 900_000,
    contenders: [OURS],
    figures: [
      ...phases.map(phase => figure(phase, phase, 'ms')),
      figure('unrelated', 'longest call to an unrelated actor', 'ms'),
      figure('cpu', 'processor time', 'ms'),
      ...(isRecipe(settings.row) ? [figure('idleCpu', 'CPU at rest', 'ms/s')] : []),
      figure('memory', 'resident memory', 'MB'),
    ],
  }
}

function trialOf(settings: Settings): Trial {
  return async plan => {
    const phases = await Array.fromAsync(runPhases({ ...settings, size: scaled(plan, settings.size, 4) }))
    const rest = phases.find(({ name }) => name === 'rest')!
    return {
      ...Object.fromEntries(phases.map(({ name, ms }) => [name, ms])),
      unrelated: Math.max(...phases.map(phase => phase.unrelatedMs)),
      cpu: phases.reduce((sum, phase) => sum + phase.cpuMs, 0),
      idleCpu: (1_000 * rest.cpuMs) / rest.ms,
      memory: Math.max(...phases.map(phase => phase.residentBytes)) / 1e6,
    }
  }
}

export const clusterWorks: readonly Work[] = RUNS.map(workOf)
export const trials: Trials = Object.fromEntries(RUNS.map(settings => [idOf(settings), trialOf(settings)]))
