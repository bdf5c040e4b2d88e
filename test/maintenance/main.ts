// Runs the search without Vitest, whose module loader slows it down. README.md lists the environment variables.
import { execute } from './execute.ts'
import { planOf } from './plan.ts'

const print = process.env['TRACE'] ? console.log : undefined
const first = Number(process.env['FIRST_SEED'] ?? 1)
const last = first + Number(process.env['SEEDS'] ?? (print ? 1 : 100)) - 1

const failed: number[] = []
const usageAtStart = process.cpuUsage()
for (let seed = first; seed <= last; seed++) {
  const failure = await execute(planOf(seed), print)
  if (failure === undefined) continue
  failed.push(seed)
  console.log(failure)
}
const { user, system } = process.cpuUsage(usageAtStart)
const result = failed.length === 0 ? 'all passed' : `${failed.length} failed (${failed.join(', ')})`
console.log(`seeds ${first} to ${last}, ${((user + system) / 1e6).toFixed(1)} s of CPU: ${result}`)
process.exitCode = failed.length === 0 ? 0 : 1
