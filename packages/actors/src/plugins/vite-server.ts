// Connects threads to Vite's development server, from which they fetch their modules.
//
// Invariant: a project keeps one name for its server, so threads that outlive a restart of Vite reach the new one.
import { pathToFileURL } from 'node:url'
import { pathOf, isInstalled } from '../runtime/modules/application-files.ts'
import { resolveImport } from '../runtime/modules/import-graph.ts'
import { type FetchResult, serveModules, viteRequest } from '../runtime/modules/module-server.ts'
import { shareToolSettings } from '../runtime/modules/tool-settings.ts'
import { seemsToDeclare, seemsToDefine } from './defining-source.ts'

export interface ViteConfig {
  readonly root: string
  readonly plugins: readonly { readonly name: string }[]
  readonly resolve: { readonly alias: readonly { readonly find: string | RegExp; readonly replacement: string }[] }
}
export interface ViteServer {
  readonly config: ViteConfig
  readonly watcher: { on(event: 'change', listener: (file: string) => void): void }
  /** Since Vite 6. Older versions have only the two members below. */
  readonly environments?: Readonly<Record<string, Environment>>
  readonly moduleGraph: ModuleGraph & { getModuleByUrl(url: string, isSsr: true): Promise<{ readonly id: string }> }
  transformRequest(url: string, options: { ssr: true }): Promise<{ readonly code: string; readonly map: object | null }>
}
export interface ModuleNode {
  readonly file: string | null
  readonly importers: Iterable<ModuleNode>
  readonly lastInvalidationTimestamp: number
  readonly lastHMRTimestamp: number
  transformResult: { readonly map: object | null } | null
}
interface ModuleGraph {
  getModulesByFile(file: string): Iterable<ModuleNode> | undefined
  getModuleById(id: string): ModuleNode | undefined
}
interface Environment {
  readonly config: { readonly consumer: string }
  readonly moduleGraph: ModuleGraph
  fetchModule(
    specifier: string,
    importer: string | undefined,
    options: { inlineSourceMap: false },
  ): Promise<FetchResult & { readonly invalidate?: boolean }>
}
interface Project {
  readonly name: string
  server?: ViteServer
}

const projects = new Map<string, Project>()
/** The files that define something, and those that threads have fetched. An edit of them or their imports is a revision. */
const watched = new Set<string>()
/** The latest source map of each module. Threads may fetch together, and the first can clear Vite's own. */
const maps = new WeakMap<ModuleNode, object | null>()
let revision = 0
const withSlashes = (path: string): string => path.replaceAll('\\', '/')

/** Call it before the server exists, as a framework may then start the worker in which it runs the application. */
export function announceServer({ root, resolve }: ViteConfig): Project {
  const project: Project = projects.get(root) ?? {
    name: serveModules((specifier, importer) => fetchFrom(project, specifier, importer)),
  }
  projects.set(root, project)
  // The aliases are for the main thread, which follows imports to find edits and mocks.
  const aliases = resolve.alias.flatMap(({ find, replacement }) =>
    typeof find === 'string' ? [[find, replacement] as const] : [],
  )
  shareToolSettings({ root, aliases, server: { name: project.name, pid: process.pid }, revision: ++revision })
  return project
}

export function connectServer(server: ViteServer): void {
  // Vitest decides by itself what it leaves to Node.js, so threads ask its worker (test-runners.ts).
  if (server.config.plugins.some(({ name }) => name.startsWith('vitest'))) return
  const project = announceServer(server.config)
  project.server = server
  server.watcher.on('change', file => reachesWatched(server, withSlashes(file)) && announceServer(server.config))
}

/** Call it with the modules that Vite reloads for a new or deleted file, such as those whose `import.meta.glob` fits it. */
export function noteReloaded({ config }: ViteServer, modules: readonly ModuleNode[]): void {
  const server = projects.get(config.root)?.server
  if (server !== undefined && modules.some(({ file }) => reachesWatched(server, file ?? '')))
    announceServer(server.config)
}

/** Call it for each module that the development server compiles. */
export function watchIfDefining(code: string, id: string): void {
  if (seemsToDefine(code) || seemsToDeclare(code)) watch(id)
}
const watch = (id: string): unknown => watched.add(id.replace(/\?.*/, ''))

/** True if the file is watched, or a watched one imports it, directly or not. */
function reachesWatched(server: ViteServer, file: string): boolean {
  const owners = server.environments === undefined ? [server] : Object.values(server.environments).filter(isOfServer)
  const modules = new Set(owners.flatMap(({ moduleGraph }) => [...(moduleGraph.getModulesByFile(file) ?? [])]))
  for (const { importers } of modules) for (const importer of importers) modules.add(importer)
  return [...modules].some(module => watched.has(module.file ?? ''))
}
const isOfServer = (environment?: Environment): boolean => environment?.config.consumer === 'server'

async function fetchFrom({ server }: Project, specifier: string, importer?: string): Promise<FetchResult> {
  if (server === undefined) return { externalize: specifier }
  const result = await (server.environments ? fetchFromEnvironment : fetchFromVite5)(server, specifier, importer)
  if ('id' in result) watch(result.id)
  return result
}

async function fetchFromEnvironment(server: ViteServer, specifier: string, importer?: string): Promise<FetchResult> {
  const file = importer ?? pathOf(specifier)!
  const { ssr, ...others } = server.environments!
  const owner = [ssr, ...Object.values(others)].find(
    one => isOfServer(one) && one!.moduleGraph.getModulesByFile(withSlashes(file)),
  )
  const environment = owner ?? ssr
  // Vite compiles any file that it is asked for by URL, even one of a package that it leaves to Node.js.
  if (environment === undefined || (importer === undefined && owner === undefined && isInstalled(file)))
    return { externalize: specifier }
  const request = importer === undefined ? viteRequest(specifier) : specifier
  const result = await environment.fetchModule(request, importer, { inlineSourceMap: false })
  if ('externalize' in result) return result
  const { id, code } = result
  // A map that the code already has is shifted by the lines that Vite's own runner puts in front.
  const module = environment.moduleGraph.getModuleById(id)
  if (module?.transformResult) maps.set(module, module.transformResult.map)
  const map = module && maps.get(module)
  // Vite's own runner evaluates an edited module again only if it is the one that has it compiled again.
  const isEdited = module !== undefined && module.lastInvalidationTimestamp + module.lastHMRTimestamp > 0
  if (isEdited && result.invalidate) module.transformResult = null
  return { id, code, map: map ? JSON.stringify(map) : undefined }
}

async function fetchFromVite5(server: ViteServer, specifier: string, importer?: string): Promise<FetchResult> {
  const file = importer ?? pathOf(specifier)!
  // Vite's output keeps the name of a package that it leaves to Node.js.
  const isExternal = importer
    ? !/^(\/|file:)/.test(specifier)
    : isInstalled(file) && !server.moduleGraph.getModulesByFile(withSlashes(file))
  if (isExternal) return { externalize: resolveImport(specifier, pathToFileURL(file).href) ?? specifier }
  const request = viteRequest(specifier)
  const { code, map } = await server.transformRequest(request, { ssr: true })
  const { id } = await server.moduleGraph.getModuleByUrl(request, true)
  return { id, code, map: map ? JSON.stringify(map) : undefined }
}
