// `@troupe/actors/next`: keeps Troupe out of the bundles of Next.js, and ships the files that threads load.
//
// Invariant: it uses only documented options of Next.js, and keeps what the application has set in them.
import { relative, sep } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MONOREPO_NAME, TROUPE_PACKAGES } from '../runtime/modules/application-files.ts'
import { filesOfThreads } from './thread-files.ts'

interface NextConfig {
  readonly serverExternalPackages?: readonly string[]
  readonly outputFileTracingIncludes?: Readonly<Record<string, readonly string[]>>
  readonly webpack?: ((config: WebpackConfig, context: WebpackContext) => WebpackConfig) | null
}
interface WebpackConfig {
  readonly plugins: object[]
}
interface WebpackContext {
  readonly isServer: boolean
  readonly webpack: {
    readonly DefinePlugin: (new (definitions: object) => object) & {
      runtimeValue(value: (context: { module: { resource: string } }) => string, dependencies: string[]): object
    }
  }
}

const ALL_ROUTES = '/**'

/**
 * Wraps the configuration in next.config.ts: `export default withTroupe(config)`. It marks Troupe as external, and adds
 * the sources and packages that threads load to the standalone output. Put it around any other wrapper.
 */
export function withTroupe<Config extends object>(
  config: Config | PromiseLike<Config> | ((phase: string, context: never) => Config | PromiseLike<Config>),
): (phase: string, context?: unknown) => Promise<Config> {
  return async (phase, context) => {
    const given = (await (typeof config === 'function' ? config(phase, context as never) : config)) as Config &
      NextConfig
    return {
      ...given,
      serverExternalPackages: [...(given.serverExternalPackages ?? []), ...TROUPE_PACKAGES, MONOREPO_NAME],
      ...(phase === 'phase-production-build' && includingThreadFiles(given)),
      // Turbopack refuses a configuration for webpack.
      ...(!process.env['TURBOPACK'] && keepingImportMeta(given)),
    }
  }
}

function includingThreadFiles({ outputFileTracingIncludes: given = {} }: NextConfig): NextConfig {
  const root = process.cwd()
  // Routes have folders such as `[id]` and `(shop)`. A `?` matches those characters in each dialect of globs.
  const globOf = (path: string): string =>
    relative(root, path)
      .replaceAll(sep, '/')
      .replaceAll(/[[\](){}]/g, '?')
  const { files, packages } = filesOfThreads(root)
  const globs = [...files.map(globOf), ...packages.map(folder => `${globOf(folder)}/**/*`)]
  const anchored = globs.map(glob => (glob.startsWith('../') ? glob : `./${glob}`))
  return { outputFileTracingIncludes: { ...given, [ALL_ROUTES]: [...(given[ALL_ROUTES] ?? []), ...anchored] } }
}

/** webpack turns a whole `import.meta` into an empty object. Paths are relative, because the output may be moved. */
function keepingImportMeta({ webpack: customize }: NextConfig): NextConfig {
  const folderOfServer = `process.getBuiltinModule('node:url').pathToFileURL('./')`
  const metaOf = ({ module }: { module: { resource: string } }): string => {
    const path = relative(pathToFileURL('./').pathname, pathToFileURL(module.resource).pathname)
    return `({ url: new URL(${JSON.stringify(path)}, ${folderOfServer}).href })`
  }
  return {
    webpack(config, context) {
      const { DefinePlugin } = context.webpack
      if (context.isServer)
        config.plugins.push(new DefinePlugin({ 'import.meta': DefinePlugin.runtimeValue(metaOf, []) }))
      return customize?.(config, context) ?? config
    },
  }
}
