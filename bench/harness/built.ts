// Trials run on the packages as they are published, and so does every process that they start.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'

/** Lead to what is built, as `exports` in each package.json has it. */
const CONDITIONS = '--conditions=troupe-built-actors --conditions=troupe-built'
/** Tests set this, too. */
const IS_BUILT = 'TROUPE_BUILT'

/** Builds the packages once, and returns the environment variables of a process that runs on them. */
export function ensureBuilt(): Record<string, string> {
  if (process.env[IS_BUILT] === undefined) {
    const script = join(import.meta.dirname, '../../build.ts')
    execFileSync(process.execPath, [script, '--no-declarations'], { stdio: ['ignore', 'ignore', 'inherit'] })
    process.env[IS_BUILT] = 'yes'
  }
  return { NODE_OPTIONS: `${CONDITIONS} ${process.env['NODE_OPTIONS'] ?? ''}` }
}
