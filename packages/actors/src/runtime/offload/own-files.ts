// Detects whether this package has been bundled into the program. Each of its threads starts from one of the package's
// files, so bundled code cannot start a thread and would wait for it forever.
//
// Invariant: the check reads the package.json above a thread's entry file. A file with the entry's name proves nothing:
// it may be the program's own, or the lone copy that some bundlers make of a file named by `new URL`.
import { fileURLToPath } from 'node:url'
import { TroupeError } from '../../core/errors.ts'
import { foldersAbove, manifestIn, MONOREPO_NAME } from '../modules/application-files.ts'

const NAME = '@troupe/actors'

/**
 * True if a loader has converted this package to CommonJS, as tsx does for a CommonJS program. A required module is
 * then a different instance than an imported one, so threads must use `require`, as the program does. Otherwise they
 * use import().
 */
// Not `typeof require`: bundlers inject a `require` into modules.
export const isRequired = typeof __filename === 'string'

/** True if this package is part of the program's bundle, and so can start no thread. */
export function isBundled(): boolean {
  // A CommonJS bundle has no import.meta.
  const name = typeof import.meta.url === 'string' ? packageAbove(workerEntryUrl()) : undefined
  return name !== NAME && name !== MONOREPO_NAME
}

/** Throws a TroupeError with the code `bundled` if no thread can be started. `call` names the API that needs one. */
export function assertNotBundled(call: string): void {
  if (!isBundled()) return
  throw new TroupeError(
    'bundled',
    `${call}: ${NAME} is bundled into the program, and cannot start threads without files of its own: mark ${NAME} as external in your bundler, and install it where the program runs. In Next.js, use withTroupe of ${NAME}/next. (createSystem({ threads: 0 }) works without.)`,
  )
}

function workerEntryUrl(): URL {
  return new URL(`./offload-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
}

function packageAbove(url: URL): string | undefined {
  if (url.protocol !== 'file:') return undefined
  for (const folder of foldersAbove(fileURLToPath(url))) {
    const name = manifestIn(folder)?.name
    if (name !== undefined) return name // A package.json without a name only sets the module type of its folder.
  }
  return undefined
}
