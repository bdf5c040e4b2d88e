// Random programs keep the promises of checks.ts. SEEDS says how many run; main.ts explains single seeds.
import { expect, test } from 'vitest'
import { execute } from './execute.ts'
import { generate } from './generate.ts'
import { explain, rulesBrokenIn } from './search.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 300)
/** Seeds that have shown faults, such as those in README.md. They always run. */
const KNOWN_SEEDS = [95, 130, 150, 229, 232, 298, 379, 386, 391, 477, 553, 624, 925, 972, 1_645, 2_214]

const seeds = new Set([...KNOWN_SEEDS, ...Array.from({ length: SEEDS }, (_, index) => index + 1)])

test.for([...seeds])('the program of seed %i keeps the rules of lifetimes', async seed => {
  const program = generate(seed)
  const [rule] = rulesBrokenIn(await execute(program))
  if (rule !== undefined) expect.fail(await explain(program, rule))
})
