// Adapts the webpack of Next.js to behaviors, and warns of the application's settings for webpack that threads lack.
import { readFileSync } from 'node:fs'
import { basename, dirname, join, relative, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { isInstalled, SCRIPT } from '../runtime/modules/application-files.ts'
import { resolveImport } from '../runtime/modules/import-graph.ts'
import { toolSettingsFor } from '../runtime/modules/tool-settings.ts'
import { type Folders, importsOfThreads } from './thread-files.ts'

export type WebpackHook = (config: WebpackConfig, context: WebpackContext) => WebpackConfig
interface WebpackConfig {
  readonly plugins: object[]
  readonly resolve?: { readonly alias?: Readonly<Record<string, unknown>> }
}
interface WebpackContext {
  readonly dev: boolean
  readonly nextRuntime?: string
  readonly webpack: {
    readonly DefinePlugin: (new (definitions: object) => { readonly definitions?: Record<string, unknown> }) & {
      runtimeValue(value: (context: { module: { resource: string } }) => string, dependencies: string[]): object
    }
    readonly EnvironmentPlugin?: new () => { readonly keys: readonly string[] }
  }
}

/** webpack turns a whole `import.meta` into an empty object. URLs start from the chunk, as the output may be moved. */
export function adaptWebpack(customize: WebpackHook | null | undefined, project: Folders): WebpackHook {
  const output = pathToFileURL(project.distDir).pathname
  const name = JSON.stringify(`/${basename(output)}/`)
  const chunk = `process.getBuiltinModule('node:url').pathToFileURL(__filename).href`
  const metaOf = ({ module }: { module: { resource: string } }): string => {
    const path = `./${relative(dirname(output), pathToFileURL(module.resource).pathname)}`
    return `({ url: new URL(${JSON.stringify(path)}, ${chunk}.split(${name}).slice(0, -1).join(${name}) + '/').href })`
  }
  return (config, context) => {
    if (context.nextRuntime !== 'nodejs') return customize?.(config, context) ?? config
    const { DefinePlugin } = context.webpack
    config.plugins.push(new DefinePlugin({ 'import.meta': DefinePlugin.runtimeValue(metaOf, []) }))
    const [aliases, constants] = [{ ...config.resolve?.alias }, constantsOf(config, context)]
    const customized = customize?.(config, context) ?? config
    for (const [alias, target] of Object.entries(customized.resolve?.alias ?? {}))
      if (target !== aliases[alias]) warnIfImported(alias.replace(/\$$/, ''), String(target), project)
    const added = [...constantsOf(customized, context).difference(constants)]
    warnIfUsed(
      added.filter(name => !isKnownToThreads(name, context, project.root)),
      project,
    )
    return customized
  }
}

/** Threads fail to load an unknown name, which says enough. But they would take an installed package of that name. */
function warnIfImported(alias: string, target: string, project: Folders): void {
  if (target.replaceAll(sep, '/').includes(`node_modules/${alias}`)) return
  const url = resolveImport(alias, pathToFileURL(join(project.root, 'package.json')).href)
  if (!url?.includes(`/node_modules/${alias}/`) || !importsOfThreads(project).includes(fileURLToPath(url))) return
  const text = `threads load the package '${alias}', and not what webpack's alias of that name means. Add the alias to "paths" in tsconfig.json`
  process.emitWarning(text, 'TroupeWarning')
}

/** Returns the names that plugins replace in the code, such as `process.env.RELEASE`. */
function constantsOf({ plugins }: WebpackConfig, { webpack }: WebpackContext): Set<string> {
  const variables = (names: readonly string[]): string[] => names.map(name => `process.env.${name}`)
  const namesOf = (plugin: object): string[] => {
    if (!(plugin instanceof webpack.DefinePlugin))
      return webpack.EnvironmentPlugin && plugin instanceof webpack.EnvironmentPlugin ? variables(plugin.keys) : []
    const { 'process.env': env = {}, ...others } = plugin.definitions ?? {}
    return [...Object.keys(others), ...variables(keysOf(env))]
  }
  return new Set(plugins.flatMap(namesOf))
}

/** A definition is an object, or code, which is mostly JSON. */
function keysOf(definition: unknown): string[] {
  try {
    return Object.keys((typeof definition === 'string' ? JSON.parse(definition) : definition) as object)
  } catch {
    return []
  }
}

/** A development server has the same environment as its threads. That of a build may be another than the server's. */
function isKnownToThreads(constant: string, { dev }: WebpackContext, root: string): boolean {
  const isInEnvironment = constant.startsWith('process.env.') && constant.slice('process.env.'.length) in process.env
  return (dev && isInEnvironment) || constant in (toolSettingsFor(root)?.constants ?? {})
}

function warnIfUsed(constants: readonly string[], project: Folders): void {
  if (constants.length === 0) return
  for (const path of importsOfThreads(project).filter(one => SCRIPT.test(one) && !isInstalled(one))) {
    const names = readFileSync(path, 'utf8').match(/[\w$]+(\.[\w$]+)*/g) ?? []
    const used = constants.find(constant => names.some(name => `${name}.`.startsWith(`${constant}.`)))
    if (used === undefined) continue
    const text = `a plugin of webpack sets ${used}, which ${relative(project.root, path)} uses, but threads run no plugins. Set it in compiler.defineServer or env of next.config`
    return process.emitWarning(text, 'TroupeWarning')
  }
}
