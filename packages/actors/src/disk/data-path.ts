// Resolves the path of a `dataDir`, a store or a backup, so that no build deletes it.
//
// A relative path starts at the working directory. If that lies in a framework's output, as the standalone server of
// Next.js arranges, the path starts at the project instead, as it does in development.
//
// Invariants:
// - No returned path lies in an output that its build is known to delete, unless a link or a volume leads out of it.
// - Data that a server has written into such an output is never passed over: the call fails, and says where to move it.
// - In any other `build` or `dist`, such as that of `tsc`, a path keeps its meaning, and gets one warning.
import { existsSync, globSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { InvalidCall } from '../core/errors.ts'
import { isOfLibrary, isWithin, type Output, outputAround, selfAndAbove, standaloneOutput } from './build-outputs.ts'

/** Resolves a path as `dataDir` does, so that no build deletes it. `what` names the option in an error. Throws InvalidCall. */
export function dataPath(what: string, path: string): string {
  const literal = resolve(path)
  const output = outputAround(literal) ?? outputAround(process.cwd())
  if (output === undefined) {
    if (!isAbsolute(path)) warnIfInMovedOutput(what, literal)
    return literal
  }
  const { folder, project, isDeleted } = output
  const isInside = isWithin(folder, literal)
  if (isInside && leadsOutOf(folder, literal)) return literal
  const target = isDeleted && isWithin(folder, process.cwd()) ? resolve(project, path) : literal
  if (isWithin(folder, target)) reportInside(output, what, target)
  if (target === literal || !hasData(literal)) return target
  // A path such as '../../data' leaves the output, and so was safe all along.
  if (!isInside) return literal
  if (hasData(target) && isCopyOfBuild(literal, folder)) return target
  const remedy = hasData(target) ? `${target} has data too. Keep one of the two there` : 'Move it there'
  throw new InvalidCall(
    `${what} '${path}' means ${target}, but there is data in ${literal}, which the next build deletes. ${remedy}, or give an absolute path`,
  )
}

/**
 * Throws or warns if `path` is not where it is in development: it is in the output of the built `module`, or it is a new,
 * empty place, as the server was started outside its project. The program itself may be the framework's command.
 * `root` is the project's folder, if a plugin has named it. Under `next start`, `module` is a source and in no output.
 */
export function checkSameInDevelopment(what: string, path: string, module: string, root: string | undefined): void {
  const output = outputAround(module, module)
  const actual = dataPath(what, path)
  if (output !== undefined && isWithin(output.folder, actual) && !leadsOutOf(output.folder, actual))
    return reportInside(output, what, actual)
  const own = output !== undefined && !isOfLibrary(output) ? output : undefined
  const project = own?.project ?? root
  if (project === undefined) return
  const expected = resolve(project, path)
  // On Windows, the working directory keeps a junction or another case.
  if (realpathSync.native('.') === realpathSync.native(project)) return
  // An empty folder may be a new volume.
  if (actual === expected || hasData(actual) || (existsSync(actual) && !hasData(expected))) return
  report(
    own ?? { folder: project, isDeleted: true },
    `${what} '${path}' means ${expected} in the project, but ${actual} here. Start the server in ${project}, or give an absolute path`,
  )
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

function report({ folder, isDeleted }: Omit<Output, 'project'>, text: string): void {
  if (isDeleted) throw new InvalidCall(text)
  if (!warned.has(folder)) process.emitWarning(text, 'TroupeWarning')
  warned.add(folder)
}

function leadsOutOf(output: string, path: string): boolean {
  if (!existsSync(output)) return false
  const real = realpathSync(selfAndAbove(path).find(existsSync)!)
  const folder = statSync(real).isDirectory() ? real : dirname(real)
  return !isWithin(realpathSync(output), real) || statSync(folder).dev !== statSync(output).dev
}

/** In a `dataDir`: the store, and the locks of a node's votes, its replicas and its available copies. */
const DATA_FILES = ['store.sqlite', 'votes-*.lock', '*/lock', '*/*/lock']

/** True for a store's file, and for a folder with data of Troupe. The application may keep other files in that folder. */
function hasData(path: string): boolean {
  if (!existsSync(path)) return false
  if (statSync(path).isFile()) return true
  return globSync(DATA_FILES, { cwd: path }).length > 0
}

/** Next.js copies a folder that a route reads into its output: after it has written BUILD_ID, and before the server. */
function isCopyOfBuild(path: string, output: string): boolean {
  const writtenAt = (file: string): number => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? NaN
  const files = statSync(path).isFile()
    ? [path, `${path}-wal`].filter(existsSync)
    : readdirSync(path, { recursive: true, withFileTypes: true })
        .filter(entry => entry.isFile())
        .map(({ parentPath, name }) => join(parentPath, name))
  const [from, to] = [writtenAt(join(output, 'BUILD_ID')), writtenAt(process.argv[1] ?? '')]
  // A copy keeps the time at which its original was written.
  return files
    .map(file => statSync(file))
    .every(one => from <= Math.max(one.ctimeMs, one.birthtimeMs) && one.mtimeMs <= to)
}
