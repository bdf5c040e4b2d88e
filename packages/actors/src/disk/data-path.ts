// Resolves the path of a `dataDir`, a store or a backup, so that no build deletes it.
//
// A relative path starts at the working directory. If that lies in a framework's output, as the standalone server of
// Next.js arranges, the path starts at the project instead, as it does in development.
//
// Invariants:
// - No returned path lies in an output that its build is known to delete, unless a link or a volume leads out of it.
// - Data that is in such an output already is never passed over: the call fails, and says where to move it.
// - In any other `build` or `dist`, such as that of `tsc`, a path keeps its meaning, and gets one warning.
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path'
import { InvalidCall } from '../core/errors.ts'

interface Output {
  readonly folder: string
  /** True if it is certain that the next build deletes the folder. */
  readonly isDeleted: boolean
}

/** Folders that only a framework creates. */
const FRAMEWORK_OUTPUTS = ['.next', '.nuxt', '.output', '.svelte-kit']
/** Folders that are an output if the program runs from them, and the file of the project that shows a deleting tool. */
const COMMON_OUTPUTS = new Map<string, readonly [file: string, shows: RegExp]>([
  ['build', ['package.json', /"(@adonisjs\/core|@react-router\/dev|@sveltejs\/adapter-node)"\s*:/]],
  ['dist', ['nest-cli.json', /"deleteOutDir"\s*:\s*true/]],
])

/** Resolves a path as `dataDir` does, so that no build deletes it. `what` names the option in an error. Throws InvalidCall. */
export function dataPath(what: string, path: string): string {
  const literal = resolve(path)
  const output = outputAround(literal) ?? outputAround(process.cwd())
  if (output === undefined) {
    if (!isAbsolute(path)) warnIfInMovedOutput(what, literal)
    return literal
  }
  const { folder, isDeleted } = output
  const isInside = isWithin(folder, literal)
  if (isInside && leadsOutOf(folder, literal)) return literal
  const target = isDeleted && isWithin(folder, process.cwd()) ? resolve(dirname(folder), path) : literal
  if (isWithin(folder, target)) reportInside(output, what, target)
  if (target === literal || !hasData(literal)) return target
  // A path such as '../../data' leaves the output, and so was safe all along.
  if (!isInside) return literal
  throw new InvalidCall(
    `${what} '${path}' means ${target}, but there is data in ${literal}, which the next build deletes. Move it there, or give an absolute path`,
  )
}

/**
 * Throws or warns if `path` is not where it is in development: it is in the output of the built `module`, or it is a new,
 * empty place, as the server was started outside its project. The program itself may be the framework's command.
 */
export function checkSameInDevelopment(what: string, path: string, module: string): void {
  const output = outputAround(module, module)
  if (output === undefined) return
  const project = dirname(output.folder)
  const [actual, expected] = [dataPath(what, path), resolve(project, path)]
  if (isWithin(output.folder, actual) && !leadsOutOf(output.folder, actual)) return reportInside(output, what, actual)
  if (actual === expected || existsSync(actual)) return
  report(
    output,
    `${what} '${path}' means ${expected} in the project, but ${actual} here. Start the server in ${project}, or give an absolute path`,
  )
}

/** Returns the output that the program runs from, if it needs no project. A deployment may have given it any name. */
function standaloneOutput(): string | undefined {
  if (process.env['__NEXT_PRIVATE_STANDALONE_CONFIG'] !== undefined) return process.cwd() // its server changes to it
  const aboveServer = resolve(process.argv[1] ?? '', '../..')
  return existsSync(join(aboveServer, 'nitro.json')) ? aboveServer : undefined
}

function warnIfInMovedOutput(what: string, path: string): void {
  const folder = standaloneOutput()
  if (folder === undefined || !isWithin(folder, path) || leadsOutOf(folder, path)) return
  const text = `${what} ${path} is in the build's output, so the next deployment starts without it. Give an absolute path that outlives it`
  report({ folder, isDeleted: false }, text)
}

function reportInside(output: Output, what: string, path: string): void {
  const where = `${output.folder}, which the next build ${output.isDeleted ? 'deletes' : 'may delete'}`
  report(output, `${what} ${path} is in ${where}. Name a path outside it, and move any data there`)
}

/** The outputs that have had their warning. */
const warned = new Set<string>()

function report({ folder, isDeleted }: Output, text: string): void {
  if (isDeleted) throw new InvalidCall(text)
  if (!warned.has(folder)) process.emitWarning(text, 'TroupeWarning')
  warned.add(folder)
}

/** Returns the outermost output of a build that contains the path. */
function outputAround(path: string, program: string = resolve(process.argv[1] ?? '')): Output | undefined {
  const outputs = selfAndAbove(path).map(folder => asOutput(folder, program))
  return outputs.findLast(output => output !== undefined)
}

function asOutput(folder: string, program: string): Output | undefined {
  // `next build` deletes the folder that holds `standalone`, whatever `distDir` calls it.
  const isOfNext = isWithin(join(folder, 'standalone'), program) && existsSync(join(folder, 'BUILD_ID'))
  if (isOfNext || FRAMEWORK_OUTPUTS.includes(basename(folder))) return { folder, isDeleted: true }
  const tool = COMMON_OUTPUTS.get(basename(folder))
  if (tool === undefined || !isWithin(folder, program)) return undefined
  // A project that is checked out below a folder called `build` has a package.json of its own.
  const project = selfAndAbove(program).find(above => above !== folder && existsSync(join(above, 'package.json')))
  if (project !== dirname(folder) || project.includes(`${sep}node_modules${sep}`)) return undefined
  const file = join(project, tool[0])
  return { folder, isDeleted: existsSync(file) && tool[1].test(readFileSync(file, 'utf8')) }
}

function leadsOutOf(output: string, path: string): boolean {
  if (!existsSync(output)) return false
  const real = realpathSync(selfAndAbove(path).find(existsSync)!)
  const folder = statSync(real).isDirectory() ? real : dirname(real)
  return !isWithin(realpathSync(output), real) || statSync(folder).dev !== statSync(output).dev
}

const hasData = (path: string): boolean => existsSync(path) && (statSync(path).isFile() || readdirSync(path).length > 0)
const isWithin = (folder: string, path: string): boolean => selfAndAbove(path).includes(folder)
const selfAndAbove = (path: string): string[] =>
  dirname(path) === path ? [path] : [path, ...selfAndAbove(dirname(path))]
