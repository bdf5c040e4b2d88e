// Tells a build from a server. A build runs the server's start hooks when it prerenders pages, often in other processes.
import { rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'

export const BUILD_VARIABLE = 'TROUPE_BUILD'

/** A plugin calls this when its tool builds. Returns the path for the build's temporary files, which end with it. */
export function markBuild(): string {
  const known = process.env[BUILD_VARIABLE]
  if (known !== undefined) return known
  const folder = join(tmpdir(), `troupe-build-${crypto.randomUUID()}`)
  process.once('exit', () => {
    try {
      rmSync(folder, { recursive: true, force: true })
    } catch {
      // Windows keeps a file that is still open.
    }
  })
  return (process.env[BUILD_VARIABLE] = folder)
}

export const isBuild = (): boolean =>
  process.env[BUILD_VARIABLE] !== undefined || process.env['NEXT_PHASE'] === 'phase-production-build'

/** An event of the process, as the plugin and the prerendered code may have different copies of Troupe. */
const PRERENDERED = Symbol.for('troupe.prerendered')
const events: NodeJS.EventEmitter = process

/** A plugin calls this if its tool prerenders in its own process, which an open system would keep alive. */
export const endPrerendering = (): void => void events.emit(PRERENDERED)
export const afterPrerendering = (listener: () => void): void => void events.once(PRERENDERED, listener)

/** Makes the systems that this thread starts from now on leave stored work alone, on all their threads. */
export const skipStoredWork = (): void => setEnvironmentData(BUILD_VARIABLE, true)
export const skipsStoredWork = (): boolean => getEnvironmentData(BUILD_VARIABLE) === true
