// Adapts the webpack of Next.js to behaviors, and warns of the application's settings for webpack that threads lack.
import { readFileSync } from 'node:fs'
import { basename, dirname, join, relative, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { isInstalled, SCRIPT } from '../runtime/modules/application-files.ts'
import { resolveImport } from '../runtime/modules/import-graph.ts'
import { type Folders, importsOfThreads } from './thread-files.ts'

export type WebpackHook = (config: WebpackConfig, context: WebpackContext) => WebpackConfig
interface WebpackConfig {
  readonly plugins: Plugin[]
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

/** The members of `DefinePlugin` and `EnvironmentPlugin`. */
interface Plugin {
  readonly definitions?: Readonly<Record<string, unknown>>
  readonly defaultValues?: Readonly<Record<string, unknown>>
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
    const [aliases, constants] = [{ ...config.resolve?.alias }, constantsOf(config)]
    const customized = customize?.(config, context) ?? config
    for (const [alias, target] of Object.entries(customized.resolve?.alias ?? {}))
      if (target !== aliases[alias]) warnIfImported(alias.replace(/\$$/, ''), String(target), project)
    warnIfUsed([...constantsOf(customized).difference(constants)], project)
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

/** Returns the names that plugins replace in the code. A variable that the environment has is there for threads too. */
function constantsOf({ plugins }: WebpackConfig): Set<string> {
  const namesOf = ({ definitions = {}, defaultValues = {} }: Plugin): string[] => [
    ...Object.keys(definitions).filter(name => name !== 'process.env'),
    ...[
      ...Object.keys(definitions['process.env'] ?? {}),
      ...Object.keys(defaultValues).filter(name => !(name in process.env)),
    ].map(name => `process.env.${name}`),
  ]
  return new Set(plugins.filter(Boolean).flatMap(namesOf))
}

function warnIfUsed(constants: readonly string[], project: Folders): void {
  if (constants.length === 0) return
  for (const path of importsOfThreads(project).filter(one => SCRIPT.test(one) && !isInstalled(one))) {
    const names = readFileSync(path, 'utf8').match(/[\w$]+(\.[\w$]+)*/g) ?? []
    const used = constants.find(constant => names.some(name => `${name}.`.startsWith(`${constant}.`)))
    if (used === undefined) continue
    const text = `handlers lack ${used}, which ${relative(project.root, path)} uses, as threads run no plugin of webpack. Set it in compiler.defineServer or env of next.config`
    return process.emitWarning(text, 'TroupeWarning')
  }
}
