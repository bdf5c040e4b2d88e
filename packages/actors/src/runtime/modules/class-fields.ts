// Makes threads treat class fields as the application's tool does. A field without a value is either defined as undefined,
// or left out, and tools decide that differently.
//
// The threads' compiler takes options only from a file, so this writes one that extends the project's own.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { tsconfigFiles } from './tsconfig-files.ts'

const FOLDER = 'node_modules/.cache/troupe'
const SHARED_TSCONFIG = 'troupe.tsconfig'

/**
 * Returns the path from `root` of a tsconfig file like `base`, for a tool that ignores the target. That tool always defines
 * fields, or does so only on request, by `useDefineForClassFields`.
 */
export function tsconfigThatDefines(
  when: 'always' | 'on-request',
  root: string,
  base: string,
  folder = FOLDER,
): string {
  const project = relative(join(root, folder), resolve(root, base)).replaceAll('\\', '/')
  const files = {
    'always.json': { extends: project, compilerOptions: { useDefineForClassFields: true } },
    'defaults.json': { compilerOptions: { useDefineForClassFields: false } },
    'on-request.json': { extends: ['./defaults.json', project] },
  }
  for (const [name, content] of Object.entries(files)) writeIfChanged(join(root, folder, name), JSON.stringify(content))
  return `${folder}/${when}.json`
}

/** The server's disk may be read-only, and another process of the tool may be reading the file. */
function writeIfChanged(file: string, text: string): void {
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(`${file}.${process.pid}`, text)
  renameSync(`${file}.${process.pid}`, file)
}

/** Call it before a thread starts. Without a target, ts-jest and ts-node take an old one, and the threads' compiler the newest. */
export function shareDefaultTarget(): void {
  const hasOldDefault = 'JEST_WORKER_ID' in process.env || Symbol.for('ts-node.register.instance') in process
  if (!hasOldDefault || sharedTsconfig() !== undefined || !existsSync('tsconfig.json')) return
  const configs = [...tsconfigFiles('tsconfig.json').values()]
  // The written file would not inherit references.
  if (configs[0]!.references !== undefined || configs.some(({ compilerOptions }) => compilerOptions?.target)) return
  try {
    setEnvironmentData(SHARED_TSCONFIG, resolve(tsconfigThatDefines('on-request', process.cwd(), 'tsconfig.json')))
  } catch (error) {
    const text = `name a target in tsconfig.json, or class fields behave differently on other threads (${String(error)})`
    process.emitWarning(text, 'TroupeWarning')
    setEnvironmentData(SHARED_TSCONFIG, resolve('tsconfig.json'))
  }
}

export const sharedTsconfig = (): string | undefined => getEnvironmentData(SHARED_TSCONFIG) as string | undefined
