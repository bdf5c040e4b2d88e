// Lists what threads load of an application, for Next.js, which deploys only the files that it knows of.
//
// Invariant: of an installed package, the list has the files that the tracer of Next.js finds. Troupe's own packages
// load files by computed names, so it has those whole.
import { existsSync, globSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, parse, resolve, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import {
  applicationFile,
  foldersAbove,
  isFileOfTroupe,
  isInstalled,
  manifestIn,
  MONOREPO_NAME,
  pathOf,
  SCRIPT,
  TROUPE_PACKAGES,
} from '../runtime/modules/application-files.ts'
import { assetsOf, withComputedImports } from '../runtime/modules/computed-imports.ts'
import { importGraph, resolveImport } from '../runtime/modules/import-graph.ts'
import { toolSettingsFor } from '../runtime/modules/tool-settings.ts'
import { tsconfigFiles } from '../runtime/modules/tsconfig-files.ts'
import { seemsToDefine } from './defining-source.ts'
import { hiddenPeers } from './hidden-peers.ts'

type Tracer = (files: string[], options: object) => Promise<{ fileList: Set<string> }>

const NOT_DEPLOYED = /^(node_modules|__tests__)$|\.(test|spec|config|d)\.\w+$/
const NEVER_LOADED = /\.(map|md|d\.[cm]?ts)$/
const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/

/** Absolute paths. */
export interface Folders {
  readonly root: string
  /** The output of the previous build, which has copies of the sources. */
  readonly distDir: string
  /** What contains all that Next.js ships, if the configuration names it. */
  readonly top?: string | undefined
}

/** Returns the paths of the files that may define something for threads, and of all that the sources among them import. */
export function importsOfThreads({ root, distDir, top = workspaceOf(root) }: Folders): string[] {
  const project = globSync('**/*.{ts,tsx,mts,js,jsx,mjs}', {
    cwd: root,
    withFileTypes: true,
    exclude: ({ parentPath, name }) => NOT_DEPLOYED.test(name) || resolve(root, parentPath, name) === distDir,
  })
  // The project's imports lead to the behaviors in other packages.
  const roots = project
    .filter(({ name }) => !NOT_DEPLOYED.test(name))
    .map(file => resolve(root, file.parentPath, file.name))
  const defining = pathsOf(importGraph(urlsOf(roots))).filter(mayDefine)
  const reach = { workspace: top, intoInstalled: true }
  const loaded = withComputedImports(urlsOf(defining), reach)
  // An asset may be a script, such as that of a worker.
  for (const url of loaded) {
    const path = applicationFile(url)
    const assets = path === undefined ? [] : assetsOf(path).filter(asset => !loaded.has(asset))
    for (const found of withComputedImports(assets, reach)) loaded.add(found)
  }
  return pathsOf(loaded)
}

/**
 * Returns sources, their configuration, the files of packages, and the symbolic links by which packages are found.
 * `outside` has the sources and their configuration that Next.js cannot ship.
 */
export async function filesOfThreads(project: Folders): Promise<{ files: string[]; outside: string[] }> {
  const { root, top = workspaceOf(root) } = project
  const loaded = importsOfThreads(project)
  const tsconfig = toolSettingsFor(root)?.tsconfig
  const sources = [...loaded, ...(tsconfig === undefined ? [] : tsconfigFiles(tsconfig).keys())]
  const files = [...sources, ...(await filesOfPackages(loaded.filter(isInstalled), root))]
  const above = new Set(files.flatMap(foldersAbove))
  const folders = new Set([...above].filter(folder => existsSync(join(folder, 'package.json'))))
  const links = [...folders]
    .flatMap(folder => dependenciesOf(folder))
    .filter(link => !folders.has(link) && folders.has(realpathSync(link)))
  // For a link itself, Turbopack would ship all that is below it, such as a workspace package's node_modules.
  const named = shipsLinksToFiles(root) ? links.map(link => join(link, 'package.json')) : links
  const all = [...files, ...Array.from(folders, folder => join(folder, 'package.json')), ...named]
  const isShipped = (path: string): boolean => path.startsWith(join(top, sep))
  const outside = sources.filter(path => !isShipped(path) && !isInstalled(path) && !isFileOfTroupe(path))
  return { files: [...new Set(all)].filter(isShipped), outside }
}

/** Whether Next.js ships the links that lead to a listed file. Turbopack does, at least since 16.5.3. */
function shipsLinksToFiles(root: string): boolean {
  const url = resolveImport('next/package.json', pathToFileURL(join(root, 'package.json')).href)
  if (url === undefined || !process.env['TURBOPACK']) return false
  const { version } = JSON.parse(readFileSync(new URL(url), 'utf8')) as { version: string }
  return version.localeCompare('16.5.3', 'en', { numeric: true }) >= 0
}

async function filesOfPackages(imported: readonly string[], root: string): Promise<string[]> {
  const trace = tracerOf(root)
  const packages = [...new Set(imported.map(path => PACKAGE_FOLDER.exec(path)![0]))]
  const ofTroupe = packages.filter(folder =>
    [...TROUPE_PACKAGES, MONOREPO_NAME].includes(manifestIn(folder)?.name ?? ''),
  )
  const whole = new Set(trace === undefined ? packages : ofTroupe)
  for (const folder of whole) for (const link of dependenciesOf(folder, 'required')) whole.add(realpathSync(link))
  // Troupe loads an optional peer, such as pg, when a feature needs it.
  const peers = ofTroupe.flatMap(folder =>
    Object.keys(manifestIn(folder)!.peerDependencies ?? {}).flatMap(
      name => resolveImport(name, pathToFileURL(join(folder, 'package.json')).href) ?? [],
    ),
  )
  const entries = [...imported, ...peers.map(url => fileURLToPath(url)), ...hiddenPeers(root)]
  const base = parse(root).root
  const traced = await trace?.(
    entries.filter(path => !whole.has(PACKAGE_FOLDER.exec(path)?.[0] ?? '')),
    { base, processCwd: root, mixedModules: true },
  )
  return [
    ...Array.from(traced?.fileList ?? [], path => join(base, path)).filter(isInstalled),
    ...[...whole]
      .flatMap(cwd => globSync('**/*', { cwd }).map(path => join(cwd, path)))
      .filter(path => !NEVER_LOADED.test(path) && isFile(path)),
  ]
}

/** Next.js does not document this copy of `@vercel/nft`. Without it, the list has whole packages. */
function tracerOf(root: string): Tracer | undefined {
  try {
    return (createRequire(root + sep)('next/dist/compiled/@vercel/nft') as { nodeFileTrace?: Tracer }).nodeFileTrace
  } catch {
    return undefined
  }
}

const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() === true

const urlsOf = (paths: readonly string[]): string[] => paths.map(path => pathToFileURL(path).href)
const pathsOf = (urls: Iterable<string>): string[] => [...urls].flatMap(url => pathOf(url) ?? []).filter(isFile)

function mayDefine(path: string): boolean {
  const folder = PACKAGE_FOLDER.exec(path)?.[0]
  if (folder === undefined) return SCRIPT.test(path) && seemsToDefine(readFileSync(path, 'utf8'))
  const { name, dependencies, peerDependencies } = manifestIn(folder) ?? {}
  return name === '@troupe/actors' || '@troupe/actors' in { ...dependencies, ...peerDependencies }
}

/** Returns the paths at which a package finds those of its dependencies that are installed. */
function dependenciesOf(folder: string, which: 'all' | 'required' = 'all'): string[] {
  const manifest = manifestIn(folder) ?? {}
  const { dependencies, optionalDependencies, peerDependencies = {}, peerDependenciesMeta, devDependencies } = manifest
  const names = [
    ...Object.keys({ ...dependencies, ...optionalDependencies, ...(!isInstalled(folder) && devDependencies) }),
    ...Object.keys(peerDependencies).filter(name => which === 'all' || !peerDependenciesMeta?.[name]?.optional),
  ]
  const above = [folder, ...foldersAbove(folder)]
  return names.flatMap(name => above.map(one => join(one, 'node_modules', name)).find(existsSync) ?? [])
}

/** Returns the folder of the nearest lock file. A package.json above it belongs to something else. */
function workspaceOf(root: string): string {
  const locks = ['package-lock.json', 'pnpm-lock.yaml', 'yarn.lock', 'bun.lock', 'bun.lockb', 'npm-shrinkwrap.json']
  return [root, ...foldersAbove(root)].find(folder => locks.some(lock => existsSync(join(folder, lock)))) ?? root
}
