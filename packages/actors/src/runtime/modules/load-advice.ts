// Builds advice for a module that loads on the first thread but fails on a worker thread. That thread lacks the
// plugins of the bundler or test runner that started the program, and perhaps a compiler.
//
// Invariant: the advice consists of whole sentences, and names the change to make as far as the error reveals it.
import { existsSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import { fileURLToPath } from 'node:url'
import { pathOf } from './application-files.ts'
import { COMPILER_PACKAGE, isCompilerMissing } from './compiler.ts'

const EXTENSIONS = ['.ts', '.js', '.mts', '.mjs', '.cts', '.cjs', '.tsx', '.jsx']

/** Returns advice on a failed import. `otherwise` is the remedy to suggest if the error is not recognized. */
export function adviceOn(error: unknown, otherwise: string): string {
  const advice = remedyFor(error, otherwise)
  if (!isCompilerMissing()) return advice
  return `${advice} Threads follow tsconfig.json only with the binary of ${COMPILER_PACKAGE}, which is missing: install the packages on this platform, with optional dependencies.`
}

/** Returns advice if the module's own file does not exist. */
export function adviceOnMissingFile(url: string): string | undefined {
  const path = pathOf(url)
  if (path === undefined || existsSync(path)) return undefined
  return 'That file does not exist here. Threads load it when they first need it: deploy it, and keep the files of a build until its process has ended.'
}

function remedyFor(error: unknown, otherwise: string): string {
  const { code, url, message = '' } = (error ?? {}) as { code?: unknown; url?: unknown; message?: string }
  switch (code) {
    case 'MODULE_NOT_FOUND':
    case 'ERR_MODULE_NOT_FOUND':
    case 'ERR_PACKAGE_IMPORT_NOT_DEFINED':
    case 'ERR_UNSUPPORTED_DIR_IMPORT': {
      const intended =
        typeof url === 'string' && url.startsWith('file:') ? findIntendedFile(fileURLToPath(url)) : undefined
      if (intended !== undefined)
        return `Write the import with the name of the file, '…/${intended}': Node.js adds no extension.`
      const name = /^(?:Cannot find (?:package|module) '|Package import specifier ")(?![./]|\w:)(.+?)['"]/.exec(
        message,
      )?.[1]
      if (name === undefined) break
      return `If '${name}' is an alias, import the file by its relative path and extension, or add it to "paths" in tsconfig.json. With Vite, add the plugin of @troupe/actors/vite, which also passes on generated modules. If another tool generates that module, pass its values to the actor.`
    }
    case 'EADDRINUSE':
      return 'Each thread runs that file and its imports, so they must not start a server. Move the definition into a file of its own, which in a bundle needs a chunk of its own.'
    case 'ERR_UNKNOWN_FILE_EXTENSION':
      if (!EXTENSIONS.some(extension => message.includes(`"${extension}"`)))
        return 'Only a bundler can import such a file: read it with node:fs, or import it in a module that the behavior does not use.'
      return 'Node.js loads TypeScript from 22.18 on, but no .tsx or .jsx: compile the file, or start the program with `node --import tsx`.'
    case 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX':
      return 'Node.js only removes types: compile the file, or start the program with `node --import tsx`.'
  }
  if (error instanceof SyntaxError && /import statement outside|Unexpected token 'export'/.test(message)) {
    return 'Other threads have only the compiler that Node.js itself was told of: start the program with `node --import tsx`, or `node --require ts-node/register`.'
  }
  return `Each thread runs that file and its imports, without the globals of a test runner or framework. If it needs those: ${otherwise}.`
}

/**
 * Returns the file that a bundler would resolve `path` to: with an extension added or replaced, or a folder's index.
 */
function findIntendedFile(path: string): string | undefined {
  const bare = path.replace(/\.[cm]?jsx?$/, '')
  const beside = EXTENSIONS.find(extension => isFile(bare + extension))
  if (beside !== undefined) return basename(bare) + beside
  const index = EXTENSIONS.find(extension => isFile(`${path}/index${extension}`))
  return index === undefined ? undefined : `${basename(path)}/index${index}`
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile()
}
