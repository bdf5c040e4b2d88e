// Runs the demo's command on the packages as they are published. A thread starts several times as fast on those few
// files as on the sources, and a cluster has a dozen threads.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { join } from 'node:path'

/** The conditions in the packages' `exports` that lead to their `dist` folders. */
const CONDITIONS = ['--conditions=troupe-built-actors', '--conditions=troupe-built']

export const isBundled = (): boolean => import.meta.resolve('@troupe/actors').endsWith('.js')

/** Builds the packages, runs this command again on them, and returns its exit code. */
export async function runBundled(): Promise<number> {
  process.stdout.write('Building the packages …\n')
  const built = await run([join(import.meta.dirname, '../../../build.ts'), '--no-declarations'], 'ignore')
  return built === 0 ? await run([...process.execArgv, ...CONDITIONS, ...process.argv.slice(1)], 'inherit') : built
}

async function run(args: readonly string[], stdout: 'ignore' | 'inherit'): Promise<number> {
  const child = spawn(process.execPath, args, { stdio: ['ignore', stdout, 'inherit'] })
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal))
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals]
  return code ?? 128 + constants.signals[signal]
}
