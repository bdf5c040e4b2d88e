// Random programs keep the promises of checks.ts. SEEDS says how many run; main.ts explains single seeds.
import { expect, test } from 'vitest'
import { execute } from './execute.ts'
import { generate } from './generate.ts'
import { explain, rulesBrokenIn } from './search.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 300)
/** The seeds of the table in README.md, which always run. */
const KNOWN_SEEDS = [95, 386, 229, 391, 477, 553, 624, 298]

const seeds = new Set([...KNOWN_SEEDS, ...Array.from({ length: SEEDS }, (_, index) => index + 1)])

test.for([...seeds])('the program of seed %i keeps the rules of lifetimes', async seed => {
  const program = generate(seed)
  const [rule] = rulesBrokenIn(await execute(program))
  if (rule !== undefined) expect.fail(await explain(program, rule))
})
