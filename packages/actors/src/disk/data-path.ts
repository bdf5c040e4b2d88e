// Resolves the path of a `dataDir`, a store or a backup, so that no build deletes it.
//
// A relative path starts at the working directory. If that lies in a build's output, as the standalone server of
// Next.js arranges, the path starts at the project instead, as it does in development.
//
// Invariants:
// - No returned path lies in a build's output, unless a link or a mounted volume leads out of it.
// - Data that is in the output already is never passed over: the call fails, and says where to move it.
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { InvalidCall } from '../core/errors.ts'

/** Folders that only a framework creates. */
const FRAMEWORK_OUTPUTS = ['.next', '.nuxt', '.output', '.svelte-kit']
/** Folders that count as an output only if the program runs from them. */
const COMMON_OUTPUTS = ['build', 'dist']

/** Returns the absolute path. `what` names the option in an error. Throws InvalidCall. */
export function dataPath(what: string, path: string): string {
  const literal = resolve(path)
  const output = outputAround(literal) ?? (literal === path ? undefined : outputAround(process.cwd()))
  if (output === undefined || (isWithin(output, literal) && leadsOutOf(output, literal))) return literal
  const project = dirname(output)
  const target = isWithin(output, process.cwd()) ? resolve(project, path) : literal
  if (outputAround(target) !== undefined)
    throw new InvalidCall(
      `${what} ${target} is in ${output}, which the next build deletes. Name a path outside it, and move any data there`,
    )
  if (target === literal || !hasData(literal)) return target
  // A path such as '../../data' leaves the output, and so was safe all along.
  if (!isWithin(output, literal)) return literal
  throw new InvalidCall(
    `${what} '${path}' means ${target}, but there is data in ${literal}, which the next build deletes. Move it there, or give an absolute path`,
  )
}

/** Throws InvalidCall if a built `module` was started outside its project, so that `path` would be a new, empty place. */
export function assertSameInDevelopment(what: string, path: string, module: string): void {
  const output = outputAround(module, module)
  if (output === undefined) return
  const [actual, expected] = [dataPath(what, path), resolve(dirname(output), path)]
  if (actual === expected || existsSync(actual)) return
  throw new InvalidCall(
    `${what} '${path}' means ${expected} in the project, but ${actual} here. Start the server in ${dirname(output)}, or give an absolute path`,
  )
}

/** Returns the outermost output of a build that contains the path. */
function outputAround(path: string, program: string = resolve(process.argv[1] ?? '')): string | undefined {
  // `next build` deletes the folder that holds `standalone`, whatever `distDir` calls it.
  const isNextStandalone = process.env['__NEXT_PRIVATE_STANDALONE_CONFIG'] !== undefined
  return selfAndAbove(path).findLast(folder => {
    if (FRAMEWORK_OUTPUTS.includes(basename(folder))) return true
    if (isNextStandalone && isWithin(join(folder, 'standalone'), program)) return existsSync(join(folder, 'BUILD_ID'))
    if (!COMMON_OUTPUTS.includes(basename(folder)) || !isWithin(folder, program)) return false
    // A project that is checked out below a folder called `build` has a package.json of its own.
    const owner = selfAndAbove(program).find(above => above !== folder && existsSync(join(above, 'package.json')))
    return owner === dirname(folder) && !owner.includes(`${sep}node_modules${sep}`)
  })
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
