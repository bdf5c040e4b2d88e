// Lists what threads load of an application, for a framework that deploys only the files that it knows of.
//
// Invariant: the list errs on the side of too much. It has each imported package as a whole, with its dependencies.
import { existsSync, globSync, readFileSync, realpathSync } from 'node:fs'
import { basename, join, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { foldersAbove, isInstalled, manifestIn, SCRIPT } from '../runtime/modules/application-files.ts'
import { importGraph, resolveImport } from '../runtime/modules/import-graph.ts'
import { seemsToDefine } from './defining-source.ts'

export interface ThreadFiles {
  /** Sources, their configuration, and the symbolic links by which packages are found. */
  readonly files: string[]
  /** The folders of installed packages. */
  readonly packages: string[]
}

const NOT_DEPLOYED = /^(node_modules|__tests__)$|\.(test|spec|config|d)\.\w+$/
const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/

export function filesOfThreads(root: string): ThreadFiles {
  const project = globSync('**/*.{ts,tsx,mts,js,jsx,mjs}', {
    cwd: root,
    exclude: path => NOT_DEPLOYED.test(basename(path)),
  })
  // The project's imports lead to the behaviors in other packages.
  const roots = project.filter(file => !NOT_DEPLOYED.test(basename(file))).map(file => join(root, file))
  const loaded = withImports(withImports(roots).filter(mayDefine))
  const sources = loaded.filter(path => !isInstalled(path))
  const packages = new Set(loaded.flatMap(path => PACKAGE_FOLDER.exec(path)?.[0] ?? []))
  for (const folder of packages) for (const link of dependenciesOf(folder)) packages.add(realpathSync(link))
  const files = [...sources, ...configurationOf(sources)]
  const manifests = new Set(files.flatMap(foldersAbove).filter(folder => manifestIn(folder) !== undefined))
  const folders = new Set([...manifests, ...packages])
  const links = [...folders]
    .flatMap(dependenciesOf)
    .filter(link => !folders.has(link) && folders.has(realpathSync(link)))
  const all = [...files, ...Array.from(manifests, folder => join(folder, 'package.json')), ...links]
  const top = workspaceOf(root) + sep
  return { files: [...new Set(all)].filter(path => path.startsWith(top)), packages: [...packages] }
}

function withImports(paths: readonly string[]): string[] {
  const urls = importGraph(paths.map(path => pathToFileURL(path).href))
  return [...urls].filter(url => url.startsWith('file:')).map(url => fileURLToPath(url))
}

function mayDefine(path: string): boolean {
  const folder = PACKAGE_FOLDER.exec(path)?.[0]
  if (folder === undefined) return SCRIPT.test(path) && seemsToDefine(readFileSync(path, 'utf8'))
  const { name, dependencies, peerDependencies } = manifestIn(folder) ?? {}
  return name === '@troupe/actors' || '@troupe/actors' in { ...dependencies, ...peerDependencies }
}

/** Returns the paths at which a package finds those of its dependencies that are installed. */
function dependenciesOf(folder: string): string[] {
  const { dependencies, optionalDependencies, peerDependencies, devDependencies } = manifestIn(folder) ?? {}
  const all = {
    ...dependencies,
    ...optionalDependencies,
    ...peerDependencies,
    ...(!isInstalled(folder) && devDependencies),
  }
  const above = [folder, ...foldersAbove(folder)]
  return Object.keys(all).flatMap(name => above.map(one => join(one, 'node_modules', name)).find(existsSync) ?? [])
}

/** Returns the tsconfig files above the sources, and those that they extend or refer to. */
function configurationOf(sources: readonly string[]): Set<string> {
  const folders = [...new Set(sources.flatMap(foldersAbove))]
  const files = new Set(
    folders.flatMap(cwd => ['tsconfig.json', 'jsconfig.json'].map(name => join(cwd, name))).filter(existsSync),
  )
  for (const file of files) {
    // These files may have comments, so they are not JSON.
    const values = readFileSync(file, 'utf8').matchAll(/"(?:extends|path)"\s*:\s*(\[[^\]]*\]|"[^"]*")/g)
    for (const [, name] of [...values].flatMap(([, value]) => [...value!.matchAll(/"([^"]+)"/g)])) {
      const found = [name!, `${name}.json`, `${name}/tsconfig.json`]
        .map(candidate => resolveImport(candidate, pathToFileURL(file).href))
        .find(url => url?.endsWith('.json'))
      if (found !== undefined) files.add(fileURLToPath(found))
    }
  }
  return files
}

/** Returns the folder of the nearest lock file. A package.json above it belongs to something else. */
function workspaceOf(root: string): string {
  const locks = ['package-lock.json', 'pnpm-lock.yaml', 'yarn.lock', 'bun.lock']
  return [root, ...foldersAbove(root)].find(folder => locks.some(lock => existsSync(join(folder, lock)))) ?? root
}
