// Passes to threads what only a tool's own configuration says, and tsconfig.json does not. The environment carries it,
// because it also reaches the processes in which a tool runs the application.
import { readFileSync, statSync } from 'node:fs'
import { resolve, sep } from 'node:path'
import { parseEnv } from 'node:util'

export const SETTINGS_VARIABLE = 'TROUPE_TOOL_SETTINGS'

export interface ToolSettings {
  /** The project's folder. One process may serve several projects. */
  readonly root: string
  readonly aliases?: readonly (readonly [name: string, replacement: string])[]
  /** The JSON values that the tool inlines, by names such as `__VERSION__` or `process.env.RELEASE`. */
  readonly constants?: Readonly<Record<string, unknown>>
  /** The one tsconfig file for all sources. By default, each follows the nearest. */
  readonly tsconfig?: string
  /** Where threads fetch compiled modules (module-server.ts). Only threads of that process can. */
  readonly server?: { readonly name: string; readonly pid: number }
  /** The files from which the tool fills `process.env`. A new value of their variables restarts a shared system. */
  readonly envFiles?: readonly string[]
  /** True if the tool reloads a file behind `import()` without the modules that import it. */
  readonly reloadsLazyFilesAlone?: boolean
  /** A new value restarts a shared system, as any change of the settings does. */
  readonly revision?: number
}

/** Replaces the settings of one project. */
export function shareToolSettings(settings: ToolSettings): void {
  const others = allToolSettings().filter(({ root }) => root !== settings.root)
  process.env[SETTINGS_VARIABLE] = JSON.stringify([...others, settings])
}

export function allToolSettings(): ToolSettings[] {
  const json = process.env[SETTINGS_VARIABLE] ?? standaloneEnv()?.[SETTINGS_VARIABLE] ?? '[]'
  const parsed = JSON.parse(json) as ToolSettings[] | Omit<ToolSettings, 'root'>
  return Array.isArray(parsed) ? parsed : [{ ...parsed, root: process.cwd() }]
}

/** The standalone server of Next.js runs no plugin. It has the settings of the build here, and may copy them to `process.env`. */
function standaloneEnv(): NodeJS.ProcessEnv | undefined {
  return (JSON.parse(process.env['__NEXT_PRIVATE_STANDALONE_CONFIG'] ?? '{}') as { env?: NodeJS.ProcessEnv }).env
}

/** A name stays here when an edit removes it, because the tool deletes the variable only later. */
const envNames = new Set<string>()

/** Returns a text that changes when the tool has loaded an edited .env file into `process.env`. */
export function envVersion(): string {
  const files = allToolSettings().flatMap(({ root, envFiles = [] }) => envFiles.map(file => resolve(root, file)))
  // A secret manager may have put a pipe there, whose reader would wait.
  for (const file of files.filter(path => statSync(path, { throwIfNoEntry: false })?.isFile()))
    for (const name of Object.keys(parseEnv(readFileSync(file, 'utf8')))) envNames.add(name)
  return JSON.stringify(process.env, [...envNames])
}

/** Returns the settings of the innermost project that contains a path, or else those that were shared last. */
export function toolSettingsFor(path: string, all: ToolSettings[] = allToolSettings()): ToolSettings | undefined {
  const containing = all.filter(({ root }) => (path + sep).startsWith(resolve(root) + sep))
  return containing.sort((a, b) => resolve(a.root).length - resolve(b.root).length).at(-1) ?? all.at(-1)
}

const assignedRoots = new Set<string>()

/** Gives this thread the constants of a project, once. They become globals, or variables of its own `process.env`. */
export function assignConstants({ root, constants = {} }: ToolSettings): void {
  if (assignedRoots.has(root)) return
  assignedRoots.add(root)
  for (const [name, value] of Object.entries(constants)) {
    const keys = name.split('.')
    let owner = globalThis as Record<string, unknown>
    for (const key of keys.slice(0, -1)) owner = (owner[key] ??= {}) as typeof owner
    owner[keys.at(-1)!] = value
  }
}

/** Returns `import.meta.env` for a module whose tool has not inlined it. `isComplete`: the tool has no other entries. */
export function importMetaEnv(isComplete: boolean): object {
  const mode = process.env['NODE_ENV'] ?? 'development'
  const isProduction = mode === 'production'
  const env = { MODE: mode, BASE_URL: '/', ...process.env, DEV: !isProduction, PROD: isProduction, SSR: true }
  return isComplete ? env : new Proxy(env, { get: warnOfMissingEntry })
}

let hasWarned = false
function warnOfMissingEntry(env: object, name: string | symbol): unknown {
  if (hasWarned || name in env || typeof name !== 'string' || !/^[A-Z]/.test(name)) return Reflect.get(env, name)
  hasWarned = true
  const remedy = 'Add the plugin troupe() of @troupe/actors/vite, or set the variable in the environment'
  process.emitWarning(`threads cannot ask your tool for import.meta.env.${name}. ${remedy}`, 'TroupeWarning')
  return undefined
}
