// Gives threads the settings that Next.js compiles into a route: variables, aliases, and the tsconfig file.
//
// Invariant: in production, threads get the values of the build, whatever the server's environment has. The build saves
// them in the `env` of its configuration, which Next.js keeps in its output.
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, dirname, join, resolve } from 'node:path'
import { markBuild } from '../runtime/modules/build-mark.ts'
import { tsconfigThatDefines } from '../runtime/modules/class-fields.ts'
import { SETTINGS_VARIABLE, shareToolSettings, type ToolSettings } from '../runtime/modules/tool-settings.ts'
import { warnOfEditedSources } from './next-sources.ts'

export interface NextSettings {
  readonly distDir?: string
  readonly env?: Readonly<Record<string, string | undefined>>
  readonly compiler?: { readonly define?: object; readonly defineServer?: object }
  readonly turbopack?: { readonly resolveAlias?: Readonly<Record<string, Alias>> }
  readonly typescript?: { readonly tsconfigPath?: string }
  readonly experimental?: { readonly runtimeServerDeploymentId?: boolean }
}
/** Its paths start from the project's folder, because the output may be moved. */
type Settings = Omit<ToolSettings, 'root'>
type Alias = string | readonly string[] | { readonly default?: Alias }

const ENV_FILES = ['.env', '.env.local', '.env.development', '.env.development.local']

/** Shares the settings for this phase of Next.js. Returns what to add to the configuration. */
export function shareNextSettings(config: NextSettings, phase: string, root: string): NextSettings {
  if (phase === 'phase-production-server') {
    const file = resolve(root, config.distDir ?? '.next', 'required-server-files.json')
    const built = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as { config: NextSettings }).config : {}
    warnOfEditedSources(root, dirname(file))
    const settings = JSON.parse(built.env?.[SETTINGS_VARIABLE] ?? '{}') as Settings
    const kept = settings.tsconfig && join(folderInOutput(config), basename(settings.tsconfig))
    // Next.js before 15.4 has no hook in which the build could keep that file.
    const isKept = kept && existsSync(resolve(root, kept))
    if (!isKept) tsconfigOf(config, root)
    share(isKept ? { ...settings, tsconfig: kept } : settings, root)
  } else if (phase === 'phase-development-server') {
    share({ ...settingsOf(config, root, {}), envFiles: ENV_FILES, reloadsLazyFilesAlone: true }, root)
    keepAcrossEnvReloads(root)
  } else if (phase === 'phase-production-build') {
    markBuild()
    const inlined = Object.entries(process.env).filter(([name]) => name.startsWith('NEXT_PUBLIC_'))
    const settings = settingsOf(config, root, Object.fromEntries(inlined))
    share(settings, root)
    if (config.experimental?.runtimeServerDeploymentId) {
      const text = `with runtimeServerDeploymentId, handlers lack NEXT_PUBLIC_… of the build, and the env and aliases of next.config. Turn that option off`
      process.emitWarning(text, 'TroupeWarning')
    }
    return { env: { ...config.env, [SETTINGS_VARIABLE]: JSON.stringify(settings) } }
  }
  return {}
}

/** Call it when the build has emptied its output. The packages of `next start` may be installed again, and read-only. */
export function keepTsconfigInOutput(config: NextSettings, root: string): void {
  tsconfigOf(config, root, folderInOutput(config))
}
const folderInOutput = ({ distDir = '.next' }: NextSettings): string => join(distDir, 'troupe')

function share(settings: Settings, root: string): void {
  shareToolSettings({ ...settings, root, ...(settings.tsconfig && { tsconfig: resolve(root, settings.tsconfig) }) })
}

function settingsOf(config: NextSettings, root: string, inlined: object): Settings {
  const env = Object.entries({ ...inlined, ...config.env, NEXT_RUNTIME: 'nodejs' })
  const variables = Object.fromEntries(env.map(([name, value]) => [`process.env.${name}`, value ?? undefined]))
  const aliases = Object.entries((process.env['TURBOPACK'] && config.turbopack?.resolveAlias) || {})
  const tsconfig = tsconfigOf(config, root)
  return {
    constants: { ...variables, ...config.compiler?.define, ...config.compiler?.defineServer },
    aliases: aliases.flatMap(([name, alias]) =>
      targetsOf(alias).map(target => [folderOf(name), folderOf(target).replace(/^\.\.?\//, '/$&')]),
    ),
    ...(tsconfig !== undefined && { tsconfig }),
  }
}

/** Returns the tsconfig file for threads. Next.js ignores its target for class fields. */
function tsconfigOf({ typescript }: NextSettings, root: string, folder?: string): string | undefined {
  const own = [typescript?.tsconfigPath ?? 'tsconfig.json', 'jsconfig.json'].find(file =>
    existsSync(resolve(root, file)),
  )
  if (own === undefined) return undefined
  return tsconfigThatDefines(process.env['TURBOPACK'] ? 'always' : 'on-request', root, own, folder)
}

const folderOf = (pattern: string): string => pattern.replace(/\/\*$/, '')
/** An alias for the condition `browser` alone has no target on the server. */
const targetsOf = (alias: Alias = []): readonly string[] =>
  typeof alias === 'string' ? [alias] : 'length' in alias ? alias : targetsOf(alias.default)

/** When it reloads the .env files, Next.js deletes each variable that it has not been told of. */
function keepAcrossEnvReloads(root: string): void {
  let env: { updateInitialEnv(variables: object): void }
  try {
    env = createRequire(createRequire(join(root, 'package.json')).resolve('next'))('@next/env') as typeof env
  } catch {
    return // Something other than Next.js has loaded the configuration.
  }
  env.updateInitialEnv({ [SETTINGS_VARIABLE]: process.env[SETTINGS_VARIABLE] })
}
