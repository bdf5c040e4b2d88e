// The Node.js options needed to load this package from a Yarn Plug'n'Play archive (`process.versions.pnp`).
//
// Host threads inherit the program's options. Threads that load no user code get only these options.
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'

/** Returns the `execArgv` for a worker. Empty if Plug'n'Play is not in use. */
export function archiveOptions(): string[] {
  if (process.versions['pnp'] === undefined) return []
  const reader = createRequire(import.meta.url).resolve('pnpapi')
  const loader = join(dirname(reader), '.pnp.loader.mjs')
  const forImports = existsSync(loader) ? ['--no-warnings', '--experimental-loader', pathToFileURL(loader).href] : []
  return ['--require', reader, ...forImports]
}
