// Makes a failing program short enough to read.
import { execute } from './execute.ts'
import type { Program } from './program.ts'

/** Removes each step that the program breaks `rule` without. Sleeps and joins stay, as later steps rely on them. */
export async function shrink(program: Program, rule: string): Promise<Program> {
  let shortest = program
  for (const step of program.steps.toReversed()) {
    if (step.do === 'sleep' || step.do === 'join') continue
    const shorter = { ...shortest, steps: shortest.steps.filter(other => other !== step) }
    if ((await execute(shorter)).some(violation => violation.rule === rule)) shortest = shorter
  }
  return shortest
}
