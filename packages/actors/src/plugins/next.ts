// `@troupe/actors/next`: keeps Troupe out of the bundles of Next.js, and ships the files that threads load.
//
// Invariant: it sets only documented options of Next.js, and keeps what the application has set in them.
import { basename, dirname, relative, resolve, sep } from 'node:path'
import { getCallSites } from 'node:util'
import { MONOREPO_NAME, pathOf, TROUPE_PACKAGES } from '../runtime/modules/application-files.ts'
import { assertNoDataIn, filesOfStores } from './next-data.ts'
import { keepTsconfigInOutput, type NextSettings, shareNextSettings } from './next-settings.ts'
import { recordSources } from './next-sources.ts'
import { adaptWebpack, type WebpackHook } from './next-webpack.ts'
import { filesOfThreads, type Folders } from './thread-files.ts'

/** By route. */
type TracingGlobs = Readonly<Record<string, readonly string[]>>
interface NextConfig extends NextSettings {
  readonly output?: string
  readonly outputFileTracingRoot?: string
  readonly turbopack?: NextSettings['turbopack'] & { readonly root?: string }
  readonly serverExternalPackages?: readonly string[]
  readonly outputFileTracingIncludes?: TracingGlobs
  readonly outputFileTracingExcludes?: TracingGlobs
  readonly compiler?: NextSettings['compiler'] & {
    readonly runAfterProductionCompile?: (build: { projectDir: string }) => Promise<void>
  }
  readonly webpack?: WebpackHook | null
}

const ALL_ROUTES = '/**'

/**
 * Wraps the configuration in next.config.ts: `export default withTroupe(config)`. It marks Troupe as external, gives
 * handlers the variables and aliases that routes have, and adds the files that threads load to the standalone output.
 * Put it around any other wrapper.
 */
export function withTroupe<Config extends object>(
  config: Config | PromiseLike<Config> | ((phase: string, context: never) => Config | PromiseLike<Config>),
): (phase: string, context?: unknown) => Promise<Config> {
  const root = folderOfConfig() ?? process.cwd()
  return async (phase, context) => {
    const given = (await (typeof config === 'function' ? config(phase, context as never) : config)) as Config &
      NextConfig
    const top = given.outputFileTracingRoot ?? given.turbopack?.root
    const project = { root, distDir: resolve(root, given.distDir ?? '.next'), top: top && resolve(top) }
    return {
      ...given,
      serverExternalPackages: [...(given.serverExternalPackages ?? []), ...TROUPE_PACKAGES, MONOREPO_NAME],
      ...shareNextSettings(given, phase, root),
      ...(phase === 'phase-production-build' && (await includingThreadFiles(given, project))),
      // Turbopack refuses a configuration for webpack.
      ...(!process.env['TURBOPACK'] && { webpack: adaptWebpack(given.webpack, project) }),
    }
  }
}

/** `next build apps/web` keeps the working directory, and tells the configuration nothing of the project's folder. */
function folderOfConfig(): string | undefined {
  const callers = getCallSites().map(({ scriptName }) => pathOf(scriptName) ?? scriptName)
  const file = callers.findLast(path => basename(path).startsWith('next.config.'))
  return file && dirname(file)
}

async function includingThreadFiles(given: NextConfig, project: Folders): Promise<NextConfig> {
  const { compiler } = given
  const { root, distDir } = project
  assertNoDataIn(distDir)
  const { files, outside } = await filesOfThreads(project)
  if (given.output === 'standalone' && outside.length > 0) {
    const text = `the standalone output will lack ${outside[0]}, which threads load. Set outputFileTracingRoot to a folder that contains it and the project`
    process.emitWarning(text, 'TroupeWarning')
  }
  const runAfterProductionCompile = async (build: { projectDir: string }): Promise<void> => {
    if (relative(root, build.projectDir) !== '')
      throw new Error(`withTroupe has taken ${root} for the project. Call it in the next.config of ${build.projectDir}`)
    recordSources(root, distDir, files)
    keepTsconfigInOutput(given, root)
    await compiler?.runAfterProductionCompile?.(build)
  }
  return {
    outputFileTracingIncludes: withPaths(given.outputFileTracingIncludes, root, files),
    outputFileTracingExcludes: withPaths(given.outputFileTracingExcludes, root, filesOfStores(root)),
    compiler: { ...compiler, runAfterProductionCompile },
  }
}

/** Adds paths to what the configuration lists for all routes. */
function withPaths(given: TracingGlobs = {}, root: string, paths: readonly string[]): TracingGlobs {
  // Routes have folders such as `[id]` and `(shop)`. A `?` matches those characters in each dialect of globs.
  const globs = paths.map(path =>
    relative(root, path)
      .replaceAll(sep, '/')
      .replaceAll(/[[\](){}]/g, '?'),
  )
  const anchored = globs.map(glob => (glob.startsWith('../') ? glob : `./${glob}`))
  return { ...given, [ALL_ROUTES]: [...(given[ALL_ROUTES] ?? []), ...anchored] }
}
