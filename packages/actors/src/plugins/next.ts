// `@troupe/actors/next`: keeps Troupe out of the bundles of Next.js, and ships the files that threads load.
//
// Invariant: it sets only documented options of Next.js, and keeps what the application has set in them.
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { getCallSites } from 'node:util'
import { MONOREPO_NAME, pathOf, TROUPE_PACKAGES } from '../runtime/modules/application-files.ts'
import { resolveImport } from '../runtime/modules/import-graph.ts'
import { assertNoDataIn } from './next-data.ts'
import { type NextSettings, shareNextSettings } from './next-settings.ts'
import { recordSources } from './next-sources.ts'
import { filesOfThreads, importsOfThreads } from './thread-files.ts'

interface NextConfig extends NextSettings {
  readonly serverExternalPackages?: readonly string[]
  readonly outputFileTracingIncludes?: Readonly<Record<string, readonly string[]>>
  readonly compiler?: NextSettings['compiler'] & {
    readonly runAfterProductionCompile?: (build: { projectDir: string }) => Promise<void>
  }
  readonly webpack?: ((config: WebpackConfig, context: WebpackContext) => WebpackConfig) | null
}
interface WebpackConfig {
  readonly plugins: object[]
  readonly resolve?: { readonly alias?: Readonly<Record<string, unknown>> }
}
interface WebpackContext {
  readonly nextRuntime?: string
  readonly webpack: {
    readonly DefinePlugin: (new (definitions: object) => object) & {
      runtimeValue(value: (context: { module: { resource: string } }) => string, dependencies: string[]): object
    }
  }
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
    return {
      ...given,
      serverExternalPackages: [...(given.serverExternalPackages ?? []), ...TROUPE_PACKAGES, MONOREPO_NAME],
      ...shareNextSettings(given, phase, root),
      ...(phase === 'phase-production-build' && (await includingThreadFiles(given, root))),
      // Turbopack refuses a configuration for webpack.
      ...(!process.env['TURBOPACK'] && adaptingWebpack(given, root)),
    }
  }
}

/** `next build apps/web` keeps the working directory, and tells the configuration nothing of the project's folder. */
function folderOfConfig(): string | undefined {
  const callers = getCallSites().map(({ scriptName }) => pathOf(scriptName) ?? scriptName)
  const file = callers.findLast(path => basename(path).startsWith('next.config.'))
  return file && dirname(file)
}

async function includingThreadFiles(given: NextConfig, root: string): Promise<NextConfig> {
  const { outputFileTracingIncludes: includes = {}, compiler } = given
  const distDir = resolve(root, given.distDir ?? '.next')
  assertNoDataIn(distDir)
  const files = await filesOfThreads(root)
  // Routes have folders such as `[id]` and `(shop)`. A `?` matches those characters in each dialect of globs.
  const globs = files.map(path =>
    relative(root, path)
      .replaceAll(sep, '/')
      .replaceAll(/[[\](){}]/g, '?'),
  )
  const anchored = globs.map(glob => (glob.startsWith('../') ? glob : `./${glob}`))
  const runAfterProductionCompile = async (build: { projectDir: string }): Promise<void> => {
    if (relative(root, build.projectDir) !== '')
      throw new Error(`withTroupe has taken ${root} for the project. Call it in the next.config of ${build.projectDir}`)
    recordSources(root, distDir, files)
    await compiler?.runAfterProductionCompile?.(build)
  }
  return {
    outputFileTracingIncludes: { ...includes, [ALL_ROUTES]: [...(includes[ALL_ROUTES] ?? []), ...anchored] },
    compiler: { ...compiler, runAfterProductionCompile },
  }
}

/** webpack turns a whole `import.meta` into an empty object. URLs start from the chunk, as the output may be moved. */
function adaptingWebpack({ webpack: customize, distDir = '.next' }: NextConfig, root: string): NextConfig {
  const output = pathToFileURL(resolve(root, distDir)).pathname
  const name = JSON.stringify(`/${basename(output)}/`)
  const chunk = `process.getBuiltinModule('node:url').pathToFileURL(__filename).href`
  const metaOf = ({ module }: { module: { resource: string } }): string => {
    const path = `./${relative(dirname(output), pathToFileURL(module.resource).pathname)}`
    return `({ url: new URL(${JSON.stringify(path)}, ${chunk}.split(${name}).slice(0, -1).join(${name}) + '/').href })`
  }
  return {
    webpack(config, context) {
      if (context.nextRuntime !== 'nodejs') return customize?.(config, context) ?? config
      const { DefinePlugin } = context.webpack
      config.plugins.push(new DefinePlugin({ 'import.meta': DefinePlugin.runtimeValue(metaOf, []) }))
      const before = { ...config.resolve?.alias }
      const customized = customize?.(config, context) ?? config
      for (const [alias, target] of Object.entries(customized.resolve?.alias ?? {}))
        if (target !== before[alias]) warnIfImported(alias.replace(/\$$/, ''), String(target), root)
      return customized
    },
  }
}

/** Threads fail to load an unknown name, which says enough. But they would take an installed package of that name. */
function warnIfImported(alias: string, target: string, root: string): void {
  if (target.replaceAll(sep, '/').includes(`node_modules/${alias}`)) return
  const url = resolveImport(alias, pathToFileURL(join(root, 'package.json')).href)
  if (!url?.includes(`/node_modules/${alias}/`) || !importsOfThreads(root).includes(fileURLToPath(url))) return
  const text = `threads load the package '${alias}', and not what webpack's alias of that name means. Add the alias to "paths" in tsconfig.json`
  process.emitWarning(text, 'TroupeWarning')
}
