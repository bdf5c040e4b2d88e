// Finds the installed package that a function belongs to. A fingerprint ends there, with its name and version.
//
// Invariant: a package that is linked from a checkout lies outside node_modules, and so counts as the application.
import { type Internals, urlOfScript } from './internals.ts'

const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/

export interface Package {
  /** Such as `moment@2.30.1`, or `node` for the modules of Node.js. */
  readonly id: string
  /** How many scopes its file has around what it exports. A function with more was made by a call, as by `memoize`. */
  readonly moduleScopes: number
}

const packages = new Map<string, Package | undefined>()

/** Returns undefined for the application's code, which includes the package of the function `home`. */
export function packageOf(code: object, home: unknown, internals: Internals): Package | undefined {
  const script = internals.scriptOf(code)
  const homeScript = typeof home === 'function' ? internals.scriptOf(home) : undefined
  if (script === homeScript) return undefined
  const [found, own] = [script, homeScript].map(id => {
    if (id !== undefined && !packages.has(id)) packages.set(id, findPackage(id, internals))
    return packages.get(id!)
  })
  return found?.id === own?.id ? undefined : found
}

function findPackage(script: string, internals: Internals): Package | undefined {
  const url = urlOfScript(script)
  if (url.startsWith('node:')) return { id: 'node', moduleScopes: Infinity }
  if (!PACKAGE_FOLDER.test(url)) return undefined
  const path = url.startsWith('file:') ? process.getBuiltinModule('node:url').fileURLToPath(url) : url
  const manifest = `${PACKAGE_FOLDER.exec(path)![0]}/package.json`
  const { existsSync, readFileSync } = process.getBuiltinModule('node:fs')
  if (!existsSync(manifest)) return undefined // Tools keep their builds of the application in node_modules.
  const { name, version } = JSON.parse(readFileSync(manifest, 'utf8').trim()) as Record<string, string>
  // A CommonJS file may wrap its code in functions.
  const exports: unknown = process.getBuiltinModule('node:module').createRequire(path).cache[path]?.exports
  const parts = Object.values(Object.getOwnPropertyDescriptors(exports ?? {})).map(({ get, value }) => get ?? value)
  const depths = (typeof exports === 'function' ? [exports] : parts)
    .filter(part => typeof part === 'function' && internals.scriptOf(part) === script)
    .map(part => internals.scopesOf(part).length)
  return { id: `${name}@${version}`, moduleScopes: depths.length === 0 ? 1 : Math.min(...depths) }
}
