// Recognizes the output of a framework's build: by its name, or by files that only that build writes.
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'

export interface Output {
  readonly folder: string
  readonly project: string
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
/** The tools whose output may have any name: how a package.json names each, and what its output looks like. */
const LAYOUTS: readonly (readonly [dependency: RegExp, fits: (folder: string) => boolean])[] = [
  [/"@sveltejs\/adapter-node"\s*:/, folder => hasAll(folder, 'handler.js', 'client', 'server/chunks')],
  [/"@react-router\/dev"\s*:/, folder => hasAll(folder, 'server', 'client/assets') && hasRouteManifest(folder)],
  [/"@adonisjs\/core"\s*:/, folder => hasAll(folder, 'ace.js', 'adonisrc.js')],
  [/"(nuxt|nitro|nitropack)"\s*:/, folder => hasAll(folder, 'nitro.json')],
]

/** Returns the outermost output that contains the path, and prefers one that is certain to be deleted. */
export function outputAround(path: string, program: string = resolve(process.argv[1] ?? '')): Output | undefined {
  const outputs = selfAndAbove(path).flatMap(folder => outputByLayout(folder) ?? outputByName(folder, program) ?? [])
  return outputs.findLast(({ isDeleted }) => isDeleted) ?? outputs.at(-1)
}

/** Returns the output that the program runs from, also if a deployment has copied it away from its project. */
export function standaloneOutput(): string | undefined {
  if (process.env['__NEXT_PRIVATE_STANDALONE_CONFIG'] !== undefined) return process.cwd() // its server changes to it
  return selfAndAbove(resolve(process.argv[1] ?? '')).find(folder => LAYOUTS.some(([, fits]) => fits(folder)))
}

function outputByLayout(folder: string): Output | undefined {
  const [dependency] = LAYOUTS.find(([, fits]) => fits(folder)) ?? []
  const project = dependency && selfAndAbove(dirname(folder)).find(above => hasAll(above, 'package.json'))
  if (project === undefined || !matches(join(project, 'package.json'), dependency!)) return undefined
  return { folder, project, isDeleted: true }
}

function outputByName(folder: string, program: string): Output | undefined {
  const project = dirname(folder)
  // `next build` deletes the folder that holds `standalone`, whatever `distDir` calls it.
  const isOfNext = isWithin(join(folder, 'standalone'), program) && hasAll(folder, 'BUILD_ID')
  if (isOfNext) return { folder, project: projectOfNext(folder), isDeleted: true }
  if (FRAMEWORK_OUTPUTS.includes(basename(folder))) return { folder, project, isDeleted: true }
  const tool = COMMON_OUTPUTS.get(basename(folder))
  if (tool === undefined || !isWithin(folder, program)) return undefined
  // A project that is checked out below a folder called `build` has a package.json of its own.
  const nearest = selfAndAbove(program).find(above => above !== folder && hasAll(above, 'package.json'))
  if (nearest !== project || project.includes(`${sep}node_modules${sep}`)) return undefined
  return { folder, project, isDeleted: matches(join(project, tool[0]), tool[1]) }
}

/** `distDir` may be a path of several folders. */
function projectOfNext(output: string): string {
  const { config } = readJson(join(output, 'required-server-files.json')) as { config?: { distDir?: string } }
  const isProject = (above: string): boolean => join(above, config?.distDir ?? '') === output
  return selfAndAbove(dirname(output)).find(isProject) ?? dirname(output)
}

/** True for the output of a package that a program elsewhere imports, as in a workspace. */
export function isOfLibrary({ project, isDeleted }: Output): boolean {
  const program = resolve(process.argv[1] ?? '')
  if (isWithin(project, existsSync(program) ? realpathSync(program) : program)) return false
  // A framework's own command, such as react-router-serve, is also outside the project.
  return !isDeleted || isDependency(project)
}

function isDependency(project: string): boolean {
  const user = selfAndAbove(process.cwd()).find(folder => hasAll(folder, 'package.json'))
  if (user === undefined) return false
  const { dependencies, devDependencies } = readJson(join(user, 'package.json')) as Record<string, object>
  const { name = '' } = readJson(join(project, 'package.json')) as { name?: string }
  return Object.hasOwn({ ...dependencies, ...devDependencies }, name)
}

function readJson(file: string): object {
  try {
    return JSON.parse(readFileSync(file, 'utf8').trim()) as object // `trim` removes a byte order mark
  } catch {
    return {}
  }
}

const hasAll = (folder: string, ...paths: string[]): boolean =>
  ifReadable(() => paths.every(path => existsSync(join(folder, path))))
const hasRouteManifest = (folder: string): boolean =>
  ifReadable(() => readdirSync(join(folder, 'client/assets')).some(name => /^manifest-[\da-f]{8}\.js$/.test(name)))
const matches = (file: string, pattern: RegExp): boolean => ifReadable(() => pattern.test(readFileSync(file, 'utf8')))

/** The folders above a program may be closed to it. Under `node --permission`, even `existsSync` throws there. */
function ifReadable(check: () => boolean): boolean {
  try {
    return check()
  } catch {
    return false
  }
}

export const isWithin = (folder: string, path: string): boolean => selfAndAbove(path).includes(folder)
export const selfAndAbove = (path: string): string[] =>
  dirname(path) === path ? [path] : [path, ...selfAndAbove(dirname(path))]
