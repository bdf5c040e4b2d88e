// What Node.js must be told to read this package out of an archive, where Yarn's Plug'n'Play keeps it
// (`process.versions.pnp`).
//
// Host threads have the program's own options. The threads that load nothing of the program's get none but these.
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'

/** For the `execArgv` of a worker; empty where the package lies in a folder. */
export function archiveOptions(): string[] {
  if (process.versions['pnp'] === undefined) return []
  const reader = createRequire(import.meta.url).resolve('pnpapi')
  const loader = join(dirname(reader), '.pnp.loader.mjs')
  const forImports = existsSync(loader) ? ['--no-warnings', '--experimental-loader', pathToFileURL(loader).href] : []
  return ['--require', reader, ...forImports]
}
