// Subject "programs": whole programs on Troupe, on Piscina and on one thread, including their start and their close.
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type Plan, scaled } from '../harness/measure.ts'
import { type Figure, OURS, type Prepared, type Subject, type Work } from '../harness/runner.ts'
import { writeInput } from '../workloads/program-input.ts'
import { FOLDER_VARIABLE, LOG_LINES, PROGRAMS, recordResult } from '../workloads/programs.ts'

const SOURCES = join(import.meta.dirname, '../programs')

function figures(label: string): Figure[] {
  const figure = (key: string, work: string, unit: string, timesPiscina: number): Figure => {
    return {
      key,
      work,
      unit,
      better: 'less',
      goals: [{ kind: 'ratio', against: 'piscina', atLeast: 1 / timesPiscina }],
    }
  }
  return [figure('ms', label, 'ms', 1), figure('megabytes', `${label}, peak memory`, 'MB', 1.2)]
}

/** Writes all programs as JavaScript into a new folder, and returns its path. */
export async function compilePrograms(): Promise<string> {
  const { transformSync } = await import('rolldown/utils')
  // The folder is inside the workspace, so that the programs find their packages.
  const folder = mkdtempSync(join(SOURCES, '../.programs-'))
  for (const name of globSync('**/*.ts', { cwd: SOURCES })) {
    mkdirSync(join(folder, dirname(name)), { recursive: true })
    const source = readFileSync(join(SOURCES, name), 'utf8').replaceAll(".ts'", ".js'")
    writeFileSync(join(folder, name.replace(/ts$/, 'js')), transformSync(name, source).code)
  }
  return folder
}

async function prepare(works: readonly Work[], plan: Plan): Promise<Prepared> {
  const folder = await compilePrograms()
  writeInput(folder, scaled(plan, LOG_LINES))
  for (const { id } of works) await recordResult(folder, id, plan)
  return { env: { [FOLDER_VARIABLE]: folder }, works, notes: [], close: () => rmSync(folder, { recursive: true }) }
}

export const programs: Subject = {
  name: 'programs',
  works: Object.entries(PROGRAMS).map(([id, { label }]) => ({
    id,
    contenders: [OURS, 'piscina', 'one thread'],
    figures: figures(label),
  })),
  means: figures('geometric mean').map(figure => ({ figure, of: Object.keys(PROGRAMS) })),
  prepare,
}
