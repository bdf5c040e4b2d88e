// Connects threads to Vite's development server, from which they fetch their modules.
//
// Invariant: a project keeps one name for its server, so threads that outlive a restart of Vite reach the new one.
import { pathOf, isInstalled } from '../runtime/modules/application-files.ts'
import { type FetchResult, serveModules } from '../runtime/modules/module-server.ts'
import { shareToolSettings } from '../runtime/modules/tool-settings.ts'

export interface ViteConfig {
  readonly root: string
  readonly plugins: readonly { readonly name: string }[]
  readonly resolve: { readonly alias: readonly { readonly find: string | RegExp; readonly replacement: string }[] }
}
export interface ViteServer {
  readonly config: ViteConfig
  readonly watcher: { on(event: 'change', listener: (file: string) => void): void }
  /** Since Vite 6. */
  readonly environments?: Readonly<Record<string, Environment>>
}
interface Environment {
  readonly config: { readonly consumer: string }
  readonly moduleGraph: {
    getModulesByFile(file: string): object | undefined
    getModuleById(id: string): { readonly transformResult: { readonly map: object | null } | null } | undefined
  }
  fetchModule(
    specifier: string,
    importer: string | undefined,
    options: { inlineSourceMap: false },
  ): Promise<FetchResult>
}
interface Project {
  readonly name: string
  /** The files that threads have fetched. */
  readonly files: Set<string>
  server?: ViteServer
}

const projects = new Map<string, Project>()
let revision = 0
const withSlashes = (path: string): string => path.replaceAll('\\', '/')

/** Call it before the server exists, as a framework may then start the worker in which it runs the application. */
export function announceServer({ root, resolve }: ViteConfig): Project {
  const project: Project = projects.get(root) ?? {
    name: serveModules((specifier, importer) => fetchFrom(project, specifier, importer)),
    files: new Set(),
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
  server.watcher.on('change', file => project.files.has(withSlashes(file)) && announceServer(server.config))
}

async function fetchFrom({ server, files }: Project, specifier: string, importer?: string): Promise<FetchResult> {
  const file = importer ?? pathOf(specifier)!
  const { ssr, ...others } = server?.environments ?? {}
  const owner = [ssr, ...Object.values(others)].find(
    one => one?.config.consumer === 'server' && one.moduleGraph.getModulesByFile(withSlashes(file)),
  )
  const environment = owner ?? ssr
  // Vite compiles any file that it is asked for by URL, even one of a package that it leaves to Node.js.
  if (environment === undefined || (importer === undefined && owner === undefined && isInstalled(file)))
    return { externalize: specifier }
  const request =
    importer === undefined ? `/@fs/${withSlashes(file).replace(/^\//, '')}${new URL(specifier).search}` : specifier
  const result = await environment.fetchModule(request, importer, { inlineSourceMap: false })
  if ('externalize' in result) return result
  const { id, code } = result
  files.add(id.replace(/\?.*/, ''))
  // A map that the code already has is shifted by the lines that Vite's own runner puts in front.
  const map = environment.moduleGraph.getModuleById(id)?.transformResult?.map
  return { id, code, map: map ? JSON.stringify(map) : undefined }
}
