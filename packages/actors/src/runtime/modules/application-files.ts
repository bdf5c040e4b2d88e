// Tells the application's own files from those of installed packages, and from Troupe's.
//
// Invariant: Troupe's files never count as the application's, even if they are linked from a checkout. A second
// instance of them would have registries of its own.
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

export const TROUPE_PACKAGES: readonly string[] = ['@troupe/actors', '@troupe/ring', '@troupe/paxos', '@troupe/lock']
/** The package that contains all of Troupe, when it is installed from git. */
export const MONOREPO_NAME = 'troupe'
export const SCRIPT: RegExp = /\.([cm]?[jt]s|[jt]sx)$/
export const NEEDS_COMPILER: RegExp = /\.([cm]?ts|[jt]sx)$/

export interface Manifest {
  readonly name?: string
  readonly version?: string
  readonly dependencies?: object
  readonly devDependencies?: object
  readonly optionalDependencies?: object
  readonly peerDependencies?: object
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>
}

export function manifestIn(folder: string): Manifest | undefined {
  const file = join(folder, 'package.json')
  // `trim` removes a byte order mark.
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8').trim()) as Manifest) : undefined
}

/** Returns the folders that contain a path, the nearest first. */
export function foldersAbove(path: string): string[] {
  const parent = dirname(path)
  return parent === path ? [] : [parent, ...foldersAbove(parent)]
}

/** Returns undefined for a URL that names no file on this platform. */
export function pathOf(url: string): string | undefined {
  try {
    return fileURLToPath(url)
  } catch {
    return undefined
  }
}

export const isInstalled = (path: string): boolean => path.includes(`${sep}node_modules${sep}`)

/** Returns the path of a script of the application or of an installed package, unless it is Troupe's. */
export function scriptFile(url: string): string | undefined {
  const path = pathOf(url)
  return path === undefined || !SCRIPT.test(path) || isOfTroupe(dirname(path)) ? undefined : path
}

/** Returns the path of a script of the application. A package that ships TypeScript counts, as only tools load it. */
export function applicationFile(url: string): string | undefined {
  const path = pathOf(url)
  return path !== undefined && isInstalled(path) && !NEEDS_COMPILER.test(path) ? undefined : scriptFile(url)
}

export const isFileOfTroupe = (path: string): boolean => isOfTroupe(dirname(path))

const verdicts = new Map<string, boolean>()
function isOfTroupe(folder: string): boolean {
  let verdict = verdicts.get(folder)
  if (verdict !== undefined) return verdict
  const manifest = manifestIn(folder)
  if (manifest === undefined) verdict = dirname(folder) !== folder && isOfTroupe(dirname(folder))
  else if (manifest.name === MONOREPO_NAME)
    verdict = import.meta.url.startsWith(`${pathToFileURL(folder).href}/packages/`)
  else verdict = TROUPE_PACKAGES.includes(manifest.name!)
  verdicts.set(folder, verdict)
  return verdict
}

/** Returns a module's URL as messages show it. */
export function displayPath(url: string): string {
  if (!url.startsWith('file:')) return url
  // A file URL has a slash in front of a Windows drive letter.
  return decodeURIComponent(new URL(url).pathname).replace(/^\/(?=[A-Za-z]:\/)/, '')
}
