// Recognizes a bundle that holds more of the application than its behaviors need. Each thread would run all of it.
//
// Bundlers leave no common mark, so this goes by their comments, source maps and long lines. It only ever warns.
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

/** The comment that esbuild, Rolldown and Bun put above each module. */
const MODULE_COMMENT = /^\/\/(?:#region)? (\S+\.[cm]?[jt]sx?)$/m
const DEFINITION = /\(\s*(import\.meta|import_meta\d*)\s*,|\{\s*url:.*(__filename|import\.meta)/
/** A call at the top level whose result is unused, or that starts a timer or a server. */
const SIDE_EFFECT =
  /^(await |void |new )?[a-zA-Z][\w$.]*\(|^(const|let|var) \S+ = (set(Interval|Timeout)|\S+\.(listen|schedule))\(/m
const STARTS_SYSTEM = /\b(createSystem|sharedSystem)\b/
const MIN_MINIFIED_LINE_LENGTH = 200

/** Returns a warning if threads would repeat other parts of the application when they load this file. */
export function bundleWarning(path: string): string | undefined {
  if (!/\.[cm]?js$/.test(path)) return undefined
  const code = readFileSync(path, 'utf8')
  const isEntry = path === entryFile()
  const isWebpack = code.includes('__webpack_require__')
  const modules = modulesIn(code)
  const repeated = repeatedModules(modules, isEntry)
  const isOpaque = modules.length < 2 && (isWebpack || isMinified(code) || sourceCount(path) > 1)
  if (repeated.length === 0 && !(isOpaque && (isEntry || STARTS_SYSTEM.test(code)))) return undefined
  const parts = repeated.length > 0 ? repeated.slice(0, 3).join(', ') : 'all its modules'
  const remedy = isWebpack
    ? "Build without webpack, by 'nest build' or 'tsc'"
    : "Give each file with behaviors a chunk of its own: with Vite, Rollup or Rolldown add the plugin troupe() of @troupe/actors/vite, with Nuxt that of @troupe/actors/nitro; with others make it an entry, as in 'tsup src/index.ts src/actors --format esm'"
  return `each thread runs the bundle ${path} again, and repeats the side effects of ${parts}. ${remedy}`
}

interface BundledModule {
  readonly name: string
  readonly code: string
}
function modulesIn(code: string): BundledModule[] {
  const [, ...parts] = code.split(MODULE_COMMENT)
  const modules = parts.flatMap((name, at) => (at % 2 === 0 ? [{ name, code: parts[at + 1]! }] : []))
  return modules.filter(({ name }) => !name.includes('node_modules'))
}

/** A module follows its imports. So a chunk that ends with a definition holds only what that one needs. */
function repeatedModules(modules: readonly BundledModule[], isEntry: boolean): string[] {
  const defines = ({ code }: BundledModule): boolean => DEFINITION.test(code.replaceAll('sharedSystem(', ''))
  if (modules.length < 2) return []
  if (defines(modules.at(-1)!) && !(isEntry && modules.slice(0, -1).some(defines))) return []
  const others = modules.filter(module => !defines(module))
  const active = others.filter(({ code }) => SIDE_EFFECT.test(code))
  return (active.length === 0 && isEntry ? others : active).map(({ name }) => name)
}

function isMinified(code: string): boolean {
  const lines = code.split('\n').filter(line => line !== '' && !line.startsWith('//'))
  return lines.join('').length / lines.length > MIN_MINIFIED_LINE_LENGTH
}

function sourceCount(path: string): number {
  const map = `${path}.map`
  return existsSync(map) ? (JSON.parse(readFileSync(map, 'utf8')) as { sources: string[] }).sources.length : 1
}

function entryFile(): string | undefined {
  try {
    return createRequire(import.meta.url).resolve(process.argv[1]!)
  } catch {
    return undefined // The program was not started from a file.
  }
}
