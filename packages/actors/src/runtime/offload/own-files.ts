// Whether this package still lies in files of its own. Each of its threads begins with one of them, so code that a
// bundler has put into a program's file can start none, and would wait for them for ever.
//
// Invariant: what tells is the package.json above the file that a thread would begin with. That there is one of the
// right name says nothing: it may be the program's own, or the copy of a single file that some bundlers make of
// whatever `new URL` names.
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { TroupeError } from '../../core/errors.ts'

const NAME = '@troupe/actors'
/** That of the package with all of Troupe's in it, as it comes from git. */
const WHOLE = 'troupe'

/**
 * Whether a loader has made CommonJS of this package for the program, as tsx does for one in CommonJS. There what is
 * required is another instance than what is imported, and the program's modules require: so must its threads. Otherwise
 * they import().
 */
export const isRequired = typeof __filename === 'string' // bundlers write a `require` of their own into modules

/** Throws a TroupeError with the code `bundled` where no thread can be started. `call`: what needs one. */
export function checkOwnFiles(call: string): void {
  // a bundle in CommonJS has no import.meta
  const name = typeof import.meta.url === 'string' ? packageAbove(aThreadsFile()) : undefined
  if (name === NAME || name === WHOLE) return
  throw new TroupeError(
    'bundled',
    `${call}: ${NAME} is bundled into the program, and cannot start threads without files of its own: mark ${NAME} as external in your bundler, and install it where the program runs. (createSystem({ threads: 0 }) works without.)`,
  )
}

function aThreadsFile(): URL {
  return new URL(`./offload-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
}

function packageAbove(url: URL): string | undefined {
  if (url.protocol !== 'file:') return undefined
  for (let folder = new URL('.', url); ; folder = new URL('..', folder)) {
    const file = fileURLToPath(new URL('package.json', folder))
    const name = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as { name?: string }).name : undefined
    if (name !== undefined) return name // one without a name only says how the files below it are loaded
    if (folder.pathname === new URL('..', folder).pathname) return undefined
  }
}
